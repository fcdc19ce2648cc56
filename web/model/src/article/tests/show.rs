//! "Show me" has to show, on its way, each thing that its paragraph claims.

use super::pictures::{LAPTOP, words};
use super::run;
use crate::article::film::{MAX_LENGTH, REMARK_LENGTH};
use crate::article::{FIGURES, FigureRun};
use crate::texts::Lang;

/// Parts of the caption and words of the picture that stand in one frame, in the order of the frames. `!` marks what
/// the frame must not have.
const CLAIMS: [(&str, &[&[&str]]); 13] = [
    ("one-server", &[&["A|Ticket", "sold to A"], &["B|“Already sold”"], &["1|stopped", "B|waits…", "no answer"]]),
    (
        "two-copies",
        &[&["carries on alone"], &["1|sold to A", "2|free"], &["A|Ticket", "B|Ticket", "1|sold to A", "2|sold to B"]],
    ),
    (
        "majority",
        &[
            &["B|waits…", "2|free"],
            &["|Copy"],
            &["|Noted", "!Ticket"],
            &["A|Ticket", "1|sold to A", "2|free", "3|sold to A"],
            &["B|“Already sold”", "2|sold to A", "!sold to B"],
        ],
    ),
    (
        "write",
        &[
            &["3|10|20", "1|10|2|10|", "20: waits…"],
            &["|ACK", "1|10|20", "20: waits…"],
            &["|commit"],
            &["20: done", "2|10|3|10|20"],
            &["30: waits…", "no majority"],
            &["30: no answer", "not carried out"],
            &["20: done", "the only copy"],
            &["3|stopped", "without the 20. It is lost"],
        ],
    ),
    (
        "disks",
        &[
            &["20|only in memory", "20: waits…", "!|ACK"],
            &["|ACK", "!3|10|20|only"],
            &["30|gone", "30: no answer"],
            &["|ACK", "only in memory"],
            &["20: done", "20|lost"],
        ],
    ),
    (
        "failures",
        &[&["1|stopped", "20: done"], &["2|stopped", "30: done"], &["3|stopped", "40: waits…", "no majority"]],
    ),
    (
        "election",
        &[
            &["2|votes for 2", "no majority"],
            &["1|votes for 1", "2|votes for 2", "|for 1"],
            &["2|votes for 1", "20|newer"],
            &["2|10|20", "newer log"],
            &["higher number has won"],
        ],
    ),
    (
        "epochs",
        &[
            &["1|epoch 2|2|epoch 2|3|paused|epoch 1", "still believes"],
            &["3|epoch 1", "3|10|20|no ACK", "waits for an ACK"],
            &["gives up"],
            &["3|10|20|removed", "never to follow epoch 1"],
            &["gone back to epoch 1", "20: done", "2|10|a leader without it!|3|10|20"],
        ],
    ),
    (
        "partition-1",
        &[
            &["4 of 5: a majority", "20: done", "30: waits…"],
            &["2 of 5|3 of 5: a majority", "30: done"],
            &["40: waits…"],
        ],
    ),
    (
        "catching-up",
        &[
            &["2|10|20|30", "30: no answer", "is committed"],
            &["1|10|20", "had missed"],
            &["|snapshot"],
            &["|remove"],
            &["3|10|20|30|removed"],
        ],
    ),
    (
        "watch",
        &[
            &["A watches it"],
            &["|changed!"],
            &["price|30", "no watch", "10: out of date"],
            &["shows 30", "A watches it"],
        ],
    ),
    (
        "lock",
        &[
            &["owner: A", "B|waits…"],
            &["|delete"],
            &["B|crashed", "owner: B", "expires in 4 s"],
            &["expires in 1 s", "A|waits…"],
            &["owner: A", "has expired"],
        ],
    ),
    (
        "paused-owner",
        &[
            &["A|paused · 1:3", "owner: A"],
            &["A|token 1:3", "B|token 1:6", "owner: B"],
            &["A is refused: 1:3 is below 1:6", "B's work"],
            &["plan: A's work"],
        ],
    ),
];

/// Ten for each second.
fn frames(run: &mut FigureRun) -> Vec<String> {
    let mut frames = Vec::new();
    let mut moving = 0.0;
    run.show_me().unwrap();

    loop {
        assert!(!run.caption().text.is_empty());
        frames.push(format!("{}|{}", words(run, LAPTOP), run.caption().text));
        if !run.is_showing() && !run.is_moving() {
            return frames;
        }

        moving = if run.is_moving() { moving + 0.1 } else { 0.0 };
        assert!(moving < MAX_LENGTH + REMARK_LENGTH + 0.3);
        run.frame(0.1).unwrap();
    }
}

#[test]
fn each_show_has_what_its_paragraph_claims() {
    let mut missing = Vec::new();
    for (figure, (name, claims)) in FIGURES.iter().zip(CLAIMS) {
        assert_eq!(figure.name, name);
        let frames = frames(&mut run(figure, true, Lang::En));
        assert!(frames.len() < 750, "{name} takes {} tenths of a second", frames.len());

        let mut position = 0;
        for claim in claims {
            let has = |frame: &str, part: &str| {
                part.strip_prefix('!').map_or(frame.contains(part), |not| !frame.contains(not))
            };
            match frames[position..].iter().position(|frame| claim.iter().all(|part| has(frame, part))) {
                Some(later) => position += later,
                None => missing.push(format!("{name}: {claim:?}")),
            }
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}
