//! Whether each picture can be read and pressed, and has only what the text has explained.

use super::{CHINESE, ENGLISH, follow, random_move, run, settings};
use crate::article::{Control, FigureRun};
use crate::drawing::{Drawing, check, text};
use crate::geometry::Area;
use crate::pictures::SMALL_TYPE;
use crate::pictures::stage::traffic::DrawnMoment;
use crate::texts::{Lang, Texts};
use std::collections::BTreeSet;
use zebu_core::rng::Rng;

pub(super) const LAPTOP: (f64, f64) = (952.0, 365.0);

/// Also a phone, a small phone, and one that is sideways.
const SIZES: [(f64, f64); 4] = [LAPTOP, (372.0, 430.0), (342.0, 385.0), (785.0, 235.0)];

/// The fullest picture has five logs with six prices each.
const MAX_LABELS: usize = 50;
const MAX_LABELS_AT_START: usize = 22;

/// Words that a figure must not use before the text has explained them.
const TERMS: [(&str, &str); 14] = [
    ("majority", "多数派"),
    ("client", "客户端"),
    ("log", "日志"),
    ("leader", "领导者"),
    ("ACK", "ACK"),
    ("committed", "提交"),
    ("election", "选举"),
    ("epoch", "纪元"),
    ("zxid", "zxid"),
    ("snapshot", "快照"),
    ("znode", "znode"),
    ("watch", "监听"),
    ("session", "会话"),
    ("token", "令牌"),
];

/// With those of the messages.
pub(super) fn words(run: &FigureRun, size: (f64, f64)) -> String {
    let picture = run.picture(size);
    let root = picture.traffic.over(&picture.drawing.root, DrawnMoment { now: run.playhead(), is_reduced: false });
    check::words(&Drawing { size, root })
}

/// Each state of "Show me" and of some random attempts, before its film has been played.
fn each_state(lang: Lang, check: &mut dyn FnMut(&mut FigureRun)) {
    for (figure, rule_holds) in settings() {
        let mut run = run(figure, rule_holds, lang);
        check(&mut run);
        for cue in figure.show.iter().filter(|_| rule_holds) {
            follow(&mut run, *cue);
            check(&mut run);
        }

        let mut rng = Rng::new(1);
        for _ in 0..3 {
            run.start_again(rule_holds).unwrap();
            for _ in 0..10 {
                let Some(step) = random_move(&run.attempt, &mut rng) else { break };
                run.press(step).unwrap();
                check(&mut run);
            }
        }
    }
}

fn area_of(control: &Control, size: f64) -> Area {
    match control.diameter {
        // The square inside the circle
        Some(diameter) => Area::around(control.at, diameter * 0.7, diameter * 0.7),
        None => Area::around(control.at, text::width(&control.label, size) + size * 1.8, size * 2.4),
    }
}

fn faults(run: &FigureRun, size: (f64, f64)) -> Vec<String> {
    let picture = run.picture(size);
    let mut faults = check::faults(&picture.drawing, SMALL_TYPE);
    let texts = check::texts(&picture.drawing);
    if texts.len() > MAX_LABELS {
        faults.push(format!("{} labels", texts.len()));
    }

    for (index, control) in picture.controls.iter().enumerate() {
        let area = area_of(control, picture.type_size);
        let others = picture.controls[..index].iter().filter(|other| area_of(other, picture.type_size).meets(&area));
        faults.extend(others.map(|other| format!("{} meets {}", control.label, other.label)));

        let covered = texts.iter().filter(|text| control.diameter.is_none() && text.area.meets(&area));
        faults.extend(covered.map(|text| format!("{} covers {}", control.label, text.text)));
        if area.left < 0.0 || area.top < 0.0 || area.right > size.0 || area.bottom > size.1 {
            faults.push(format!("{} leaves the picture", control.label));
        }
    }
    faults
}

#[test]
fn each_picture_can_be_read_and_pressed_in_both_languages_and_all_sizes() {
    let mut found = BTreeSet::new();
    for lang in [Lang::En, Lang::Zh] {
        each_state(lang, &mut |run| {
            run.stop();
            for size in SIZES {
                found.extend(
                    faults(run, size).into_iter().map(|fault| format!("{} {size:?}: {fault}", run.attempt.figure.name)),
                );
            }
        });
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_figure_begins_with_few_labels() {
    for (figure, rule_holds) in settings() {
        let labels = check::texts(&run(figure, rule_holds, Lang::En).picture(LAPTOP).drawing).len();
        assert!(labels <= MAX_LABELS_AT_START, "{}: {labels}", figure.name);
    }
}

#[test]
fn no_term_appears_before_the_text_has_explained_it_and_no_caption_is_blank() {
    for (lang, article) in [(Lang::En, ENGLISH), (Lang::Zh, CHINESE)] {
        let texts = Texts::load(lang);
        each_state(lang, &mut |run| {
            let figure = run.attempt.figure;
            let mut said: Vec<String> = [Some(figure.goal), Some(figure.usage), figure.rule_name()]
                .into_iter()
                .flatten()
                .map(|key| texts.t(key))
                .collect();
            loop {
                let caption = run.caption();
                assert!(
                    !caption.text.is_empty() && !format!("{caption:?}").contains("{v}"),
                    "{}: {caption:?}",
                    figure.name
                );
                said.extend([caption.text, caption.why, words(run, LAPTOP)]);
                if !run.is_moving() {
                    break;
                }
                run.frame(0.3).unwrap();
            }

            // A term is explained where it is emphasised.
            let (before, _) = article.split_once(&format!("figure-{})", figure.name)).unwrap();
            let said = said.concat();
            for term in TERMS.map(|(english, chinese)| if lang == Lang::En { english } else { chinese }) {
                let is_explained = before.contains(&format!("{term}*"));
                assert!(is_explained || !said.contains(term), "{}: {term} in {said}", figure.name);
            }
        });
    }
}
