//! The findings and the table of finished reports.

use yew::prelude::*;
use zebu_core::explore::{Apache, ApacheRun, Finding, Line, Report, SharedLine, side_by_side};
use zebu_lab_model::explore::report::cells::{self, MEASURES, ReportCell};
use zebu_lab_model::explore::report::folding::{Folded, fold};
use zebu_lab_model::explore::report::wording;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::{Key, Texts, deployments};

const COLUMNS: usize = MEASURES.len() + 1;

/// The most rows of a folded table, and how many lines each click shows.
const FOLDED_ROWS: usize = 40;
const MORE_LINES: usize = 100;

/// Reports side by side.
pub struct Table<'a> {
    pub texts: &'a Texts,
    pub reports: &'a [&'a Report],
    /// How often more lines were asked for. Until then, the table is folded.
    pub expanded: usize,
    /// The name of the line whose run was opened last.
    pub opened: &'a str,
    pub expand: Callback<MouseEvent>,
    pub open: &'a dyn Fn(String) -> Callback<MouseEvent>,
}

impl Table<'_> {
    pub fn view(&self) -> Html {
        let lines = side_by_side(self.reports);
        let mut shown = match self.expanded {
            0 => fold(&lines),
            _ => Folded { rows: lines.iter().map(|line| vec![line]).collect(), harmless: Vec::new() },
        };
        shown.rows.truncate(FOLDED_ROWS.max(MORE_LINES * self.expanded));

        let sides = self.reports.len().to_string();
        let marks = Vec::from_iter(shown.rows.iter().map(|row| common_mark(row)));
        html! {
            <>
                <div class="report-conclusions">{ self.each_side(&|_, report| self.findings(report)) }</div>
                <div class="report-frame" data-sides={sides.clone()}>
                    <table class="report-table" data-sides={sides}>{ self.head() }{ self.body(&shown, &marks, lines.len()) }</table>
                </div>
                { self.notes(&marks) }
            </>
        }
    }

    fn notes(&self, marks: &[Mark]) -> Html {
        let t = self.texts;
        let mut notes = Vec::from_iter(
            marks.iter().any(|mark| mark.apache == Apache::Same).then(|| format!("= {}", t.t(Key::ReportApacheSame))),
        );
        notes.extend((1..).zip(differences(marks)).map(|(n, runs)| format!("≠{n} {}", wording::difference(t, runs))));
        notes.extend([Key::ReportHoldsFor, Key::ReportHowToRead, Key::ReportNoteClients].map(|key| t.t(key)));
        html! { <ul class="report-notes">{ for notes.into_iter().map(|note| html! { <li>{ note }</li> }) }</ul> }
    }

    fn each_side(&self, view: &dyn Fn(usize, &Report) -> Html) -> Html {
        self.reports.iter().enumerate().map(|(side, report)| view(side, report)).collect()
    }

    fn findings(&self, report: &Report) -> Html {
        let sentence = |finding: &Finding<'_>| {
            let tone = match finding {
                _ if finding.is_good() => "good",
                _ if finding.is_bad() => "bad",
                _ => "plain",
            };
            html! { <li data-tone={tone}>{ wording::finding(self.texts, finding) }</li> }
        };
        let runs = report.runs_per_row();
        let method = match report.deployment.leader {
            Some(leader) => self.texts.fill(Key::ReportMethodOneLeader, &[("n", &runs), ("id", &leader)]),
            None => self.texts.fill(Key::ReportMethodEachLeader, &[("n", &runs)]),
        };

        html! {
            <div>
                <h3>{ deployments::name(self.texts, &report.deployment) }</h3>
                <ul>{ for report.findings().iter().map(sentence) }</ul>
                if let Some(assumed) = deployments::assumed(self.texts, &report.deployment) {
                    <p class="design-remarks">{ assumed }</p>
                }
                <p class="quiet small">{ method }</p>
            </div>
        }
    }

    fn head(&self) -> Html {
        let names = self.each_side(&|side, report| {
            let name = deployments::name(self.texts, &report.deployment);
            html! { <th colspan={COLUMNS.to_string()} data-side={side.to_string()}>{ name }</th> }
        });
        let columns = self.each_side(&|side, _| {
            let heading = |(column, text): (&'static str, String)| {
                html! { <th scope="col" data-side={side.to_string()} data-column={column}>{ text }</th> }
            };
            let measures = MEASURES.map(|measure| (measure.name(), wording::column(self.texts, measure)));
            [("writes", self.texts.t(Key::ReportColumnWrites))].into_iter().chain(measures).map(heading).collect()
        });
        html! { <thead><tr class="report-names"><td/>{ names }</tr><tr><td/>{ columns }</tr></thead> }
    }

    fn body(&self, Folded { rows, harmless }: &Folded<'_>, marks: &[Mark], all: usize) -> Html {
        let (t, width) = (self.texts, (1 + COLUMNS * self.reports.len()).to_string());
        let more = match self.expanded {
            0 if all <= MORE_LINES => t.fill(Key::ReportUnfold, &[("n", &all)]),
            _ => t.fill(Key::ReportMore, &[("n", &(all - rows.len()).min(MORE_LINES))]),
        };
        html! {
            <tbody>
                { for rows.iter().map(|row| self.row(row, marks)) }
                if all > rows.len() {
                    <tr><td class="report-more" colspan={width}>
                        if !harmless.is_empty() {
                            <p>{ t.fill(Key::ReportHarmless, &[("n", &harmless.len())]) }</p>
                            <small>{ wording::names(t, harmless) }</small>
                        }
                        <button type="button" class="btn" onclick={self.expand.clone()}>{ more }</button>
                    </td></tr>
                }
            </tbody>
        }
    }

    fn row(&self, lines: &[&SharedLine<'_>], marks: &[Mark]) -> Html {
        let (shared, alike, own) = (lines[0], &lines[1..], common_mark(lines));
        let first = self.reports.iter().zip(&shared.sides).find_map(|(report, line)| Some((report, (*line)?)));
        let link = first.map(|(report, line)| address(report, line, line.outcomes().worst_run()));
        let cells = self.each_side(&|side, report| match shared.sides[side] {
            Some(line) => self.cells(side, report, line),
            None => cell(&cells::not_tried(self.texts), side, None, false),
        });

        let name = wording::line(self.texts, shared.first);
        let current = (name == self.opened).then_some("true");
        html! {
            <tr class="report-line" aria-current={current} onclick={(self.open)(name.clone())}>
                <th scope="row">
                    <a href={link} tabindex="-1">
                        { name }<sup data-apache={own.apache.name()}>{ sign(own, marks) }</sup>
                    </a>
                    if !alike.is_empty() {
                        <small>{ self.texts.fill(Key::ReportAlike, &[("list", &wording::names(self.texts, alike))]) }</small>
                    }
                </th>
                { cells }
            </tr>
        }
    }

    /// Each figure leads to the run that it is from. The keyboard stops once for each run.
    fn cells(&self, side: usize, report: &Report, line: &Line) -> Html {
        let cells = cells::of(self.texts, &report.deployment, line);
        let view = |(index, own): (usize, &ReportCell)| {
            let link = own.run.map(|run| address(report, line, run));
            cell(own, side, link, cells[..index].iter().all(|earlier| earlier.run != own.run))
        };
        cells.iter().enumerate().map(view).collect()
    }
}

/// What was measured with Apache's servers for a row.
#[derive(Clone, Copy, PartialEq)]
struct Mark {
    apache: Apache,
    runs: &'static [ApacheRun],
}

/// A folded row has a mark only if it holds for all of its lines.
fn common_mark(lines: &[&SharedLine<'_>]) -> Mark {
    let of = |line: &SharedLine<'_>| Mark { apache: line.apache, runs: line.apache_runs };
    let is_common = lines.iter().all(|line| of(line) == of(lines[0]));
    if is_common { of(lines[0]) } else { Mark { apache: Apache::NotCompared, runs: &[] } }
}

fn differences(marks: &[Mark]) -> impl Iterator<Item = &'static [ApacheRun]> {
    marks.iter().map(|mark| mark.runs).filter(|runs| !runs.is_empty())
}

/// The sign that leads to a footnote about Apache.
fn sign(own: Mark, all: &[Mark]) -> String {
    match differences(all).position(|runs| runs == own.runs) {
        Some(index) => format!("≠{}", index + 1),
        None if own.apache == Apache::Same => "=".into(),
        None => String::new(),
    }
}

fn address(report: &Report, line: &Line, run: usize) -> String {
    Route::experiment(line.experiment(&report.deployment, run)).to_string()
}

fn cell(cell: &ReportCell, side: usize, link: Option<String>, is_tab_stop: bool) -> Html {
    let (side, width) = (side.to_string(), cell.width.to_string());
    html! {
        <td data-side={side} data-column={cell.column} data-tone={cell.tone} colspan={width}>
            <a href={link} tabindex={(!is_tab_stop).then_some("-1")}>{ cell.text.clone() }</a>
            { for cell.details.iter().map(|detail| html! { <small>{ detail }</small> }) }
        </td>
    }
}
