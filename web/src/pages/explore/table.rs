//! The conclusions and the table of finished reports.

use yew::prelude::*;
use zebu_core::explore::{Conclusion, Figure, Report, Row, Scope};
use zebu_lab_model::explore::report::lines::{self, Line};
use zebu_lab_model::explore::report::wording;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::{Key, Texts, deployments};

const COLUMNS: [&str; 6] = ["writes", "median", "worst", "sessions", "latency", "elections"];

/// The lines that a group shows at first, and how many each click adds.
const FIRST_LINES: usize = 6;
const MORE_LINES: usize = 100;

/// Reports side by side.
pub struct Table<'a> {
    pub texts: &'a Texts,
    pub reports: &'a [&'a Report],
    /// A group is listed once for each time that more of it was asked for.
    pub expanded: &'a [Scope],
    /// The name of the line whose run was opened last.
    pub opened: &'a str,
    pub expand: &'a dyn Fn(Scope) -> Callback<MouseEvent>,
    pub open: &'a dyn Fn(String) -> Callback<MouseEvent>,
}

impl Table<'_> {
    pub fn view(&self) -> Html {
        html! {
            <>
                <div class="report-conclusions">{ self.each_side(&|_, report| self.conclusions(report)) }</div>
                <p class="quiet">{ self.texts.t(Key::ReportHowToRead) }</p>
                <table class="report-table" data-sides={self.reports.len().to_string()}>
                    { self.head() }
                    { for Scope::ALL.iter().map(|scope| self.group(*scope)) }
                </table>
            </>
        }
    }

    fn each_side(&self, view: &dyn Fn(usize, &Report) -> Html) -> Html {
        self.reports.iter().enumerate().map(|(side, report)| view(side, report)).collect()
    }

    fn conclusions(&self, report: &Report) -> Html {
        let sentence = |conclusion: &Conclusion| {
            let tone = match conclusion {
                Conclusion::Survives(_) | Conclusion::SurvivesTwoServers => "good",
                _ if conclusion.is_bad() => "bad",
                _ => "plain",
            };
            html! { <li data-tone={tone}>{ wording::conclusion(self.texts, conclusion) }</li> }
        };
        let runs = report.runs_per_row();
        let method = match report.deployment.leader {
            Some(leader) => self.texts.fill(Key::ReportMethodOneLeader, &[("n", &runs), ("id", &leader)]),
            None => self.texts.fill(Key::ReportMethodEachLeader, &[("n", &runs)]),
        };

        html! {
            <div>
                <h3>{ deployments::name(self.texts, &report.deployment) }</h3>
                <ul>{ for report.conclusions().iter().map(sentence) }</ul>
                <p class="quiet small">{ method }</p>
            </div>
        }
    }

    fn head(&self) -> Html {
        let names = self.each_side(&|side, report| {
            let name = deployments::name(self.texts, &report.deployment);
            html! { <th colspan={COLUMNS.len().to_string()} data-side={side.to_string()}>{ name }</th> }
        });
        let columns = self.each_side(&|side, _| {
            let heading = |column: &&'static str| {
                let text = self.texts.named(&format!("report.column.{column}"));
                html! { <th scope="col" data-side={side.to_string()} data-column={*column}>{ text }</th> }
            };
            COLUMNS.iter().map(heading).collect()
        });
        html! { <thead><tr class="report-names"><td/>{ names }</tr><tr><td/>{ columns }</tr></thead> }
    }

    fn group(&self, scope: Scope) -> Html {
        let lines = lines::of(self.texts, self.reports, scope);
        if lines.is_empty() {
            return Html::default();
        }

        let shown = FIRST_LINES + MORE_LINES * self.expanded.iter().filter(|one| **one == scope).count();
        let more = lines.len().saturating_sub(shown).min(MORE_LINES);
        let width = (1 + COLUMNS.len() * self.reports.len()).to_string();
        html! {
            <tbody>
                if scope != Scope::Healthy {
                    <tr><th scope="rowgroup" colspan={width.clone()}>
                        { self.texts.named(&format!("report.group.{}", scope.name())) }
                    </th></tr>
                }
                { for lines.iter().take(shown).map(|line| self.line(line)) }
                if more > 0 {
                    <tr><td class="report-more" colspan={width}>
                        <button type="button" class="btn ghost" onclick={(self.expand)(scope)}>
                            { self.texts.fill(Key::ReportMore, &[("n", &more)]) }
                        </button>
                    </td></tr>
                }
            </tbody>
        }
    }

    fn line(&self, line: &Line<'_>) -> Html {
        let first = self.reports.iter().zip(&line.rows).find_map(|(report, row)| Some((report, (*row)?)));
        let link = first.map(|(report, row)| Route::experiment(report.worst_experiment(row)).to_string());
        let cells = self.each_side(&|side, report| match line.rows[side] {
            Some(row) => self.cells(side, report, row),
            None => {
                let text = self.texts.t(Key::ReportNotTried);
                Cell { column: "writes", width: COLUMNS.len(), tone: "none", text, run: None }.view(side, None, false)
            }
        });

        let current = (line.name == self.opened).then_some("true");
        html! {
            <tr class="report-line" aria-current={current} onclick={(self.open)(line.name.clone())}>
                <th scope="row"><a href={link} tabindex="-1">{ line.name.clone() }</a></th>
                { cells }
            </tr>
        }
    }

    /// Each figure leads to the run that it is from. The keyboard stops once for each run.
    fn cells(&self, side: usize, report: &Report, row: &Row) -> Html {
        let cells = Cell::all(self.texts, row);
        let view = |(index, cell): (usize, &Cell)| {
            let link = cell.run.map(|run| Route::experiment(report.experiment(&row.case, run)).to_string());
            cell.view(side, link, cells[..index].iter().all(|earlier| earlier.run != cell.run))
        };
        cells.iter().enumerate().map(view).collect()
    }
}

struct Cell {
    column: &'static str,
    width: usize,
    tone: &'static str,
    text: String,
    run: Option<usize>,
}

impl Cell {
    fn all(texts: &Texts, row: &Row) -> Vec<Cell> {
        let time = |us| if us == 0 { "0".to_string() } else { texts.duration(us) };
        let count = |column, figure: Figure| Cell::figure(column, figure.worst.to_string(), Some(figure.worst_run));

        let mut cells = vec![Cell::verdict(texts, row)];
        if let Some(outage) = row.outage_us() {
            cells.push(Cell::figure("median", time(outage.median), Some(outage.median_run)));
            cells.push(Cell::figure("worst", time(outage.worst), Some(outage.worst_run)));
        }
        cells.push(count("sessions", row.sessions_lost()));
        cells.push(match row.latency_us() {
            Some(latency) => Cell::figure("latency", time(latency.worst), Some(latency.worst_run)),
            None => Cell::figure("latency", "–".into(), None),
        });
        cells.push(count("elections", row.elections()));
        cells
    }

    /// If writes stop, the reason takes the place of the two times.
    fn verdict(texts: &Texts, row: &Row) -> Cell {
        let (tone, text) = match (row.violation(), row.stop()) {
            (Some(rule), _) => ("bad", texts.fill(Key::BarViolated, &[("rule", &wording::rule(texts, rule))])),
            (None, Some(stop)) => ("bad", texts.fill(Key::ReportNo, &[("why", &wording::stop(texts, stop))])),
            (None, None) => ("good", texts.t(Key::ReportYes)),
        };
        let width = if row.keeps_taking_writes() { 1 } else { 3 };
        Cell { column: "writes", width, tone, text, run: Some(row.worst_run()) }
    }

    fn figure(column: &'static str, text: String, run: Option<usize>) -> Cell {
        Cell { column, width: 1, tone: if text == "0" || run.is_none() { "none" } else { "plain" }, text, run }
    }

    fn view(&self, side: usize, link: Option<String>, is_tab_stop: bool) -> Html {
        let (side, width) = (side.to_string(), self.width.to_string());
        html! {
            <td data-side={side} data-column={self.column} data-tone={self.tone} colspan={width}>
                <a href={link} tabindex={(!is_tab_stop).then_some("-1")}>{ self.text.clone() }</a>
            </td>
        }
    }
}
