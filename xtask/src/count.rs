//! Finds the numbers of passed and failed tests, and the failures, in the output of test runners.

use std::fmt;
use std::ops::Add;

/// Numbers of tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Count {
    pub passed: u64,
    pub failed: u64,
}

impl Count {
    /// A single check, such as a linter run.
    pub fn check(passed: bool) -> Self {
        if passed { Self { passed: 1, failed: 0 } } else { Self { passed: 0, failed: 1 } }
    }

    /// The numbers that a runner printed, checked against its exit status. A run that exits with an error or runs no
    /// test counts as at least one failure.
    pub fn of_run(printed: Self, succeeded: bool) -> Self {
        let nothing_ran = printed == Self::default();
        let failed = if succeeded && !nothing_ran { printed.failed } else { printed.failed.max(1) };
        Self { failed, ..printed }
    }
}

impl Add for Count {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { passed: self.passed + other.passed, failed: self.failed + other.failed }
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed", self.passed)?;
        if self.failed > 0 { write!(f, ", {} FAILED", self.failed) } else { Ok(()) }
    }
}

/// Reads the output of `cargo test`, with one `test result: ok. 5 passed; 0 failed; …` for each binary.
pub fn cargo_test(output: &str) -> Count {
    let results = output.lines().filter_map(|line| line.trim().strip_prefix("test result: "));
    results.fold(Count::default(), |sum, line| {
        let words: Vec<_> = line.split([' ', ';']).filter(|word| !word.is_empty()).collect();
        sum + Count { passed: number_before(&words, "passed"), failed: number_before(&words, "failed") }
    })
}

/// Reads the output of `cargo nextest run`, with
/// `Summary [  0.1s] 12 tests run: 10 passed (1 slow), 1 failed, 1 timed out, 0 skipped`.
pub fn nextest(output: &str) -> Count {
    let Some(line) = output.lines().rev().find(|line| line.trim().starts_with("Summary [")) else {
        return Count::default();
    };
    let words: Vec<_> = line.split([' ', ',', '(', ')', '/']).filter(|word| !word.is_empty()).collect();
    let failed = number_before(&words, "failed") + number_before(&words, "timed") + number_before(&words, "exec");
    Count { passed: number_before(&words, "passed"), failed }
}

/// Reads the output of Python's unittest, with `Ran 12 tests in 3.4s` and `FAILED (failures=1, errors=2, skipped=1)`.
pub fn unittest(output: &str) -> Count {
    let ran =
        output.lines().rev().find_map(|line| line.strip_prefix("Ran ")?.split(' ').next()?.parse().ok()).unwrap_or(0);
    let last = output.lines().rev().find(|line| line.starts_with("OK") || line.starts_with("FAILED")).unwrap_or("");
    let field = |name: &str| -> u64 {
        let parts = last.split(['(', ')', ',', ' ']).filter_map(|part| part.split_once('='));
        parts.filter(|(key, _)| *key == name).filter_map(|(_, value)| value.parse::<u64>().ok()).sum()
    };
    let failed = field("failures") + field("errors") + field("successes");
    Count { passed: u64::saturating_sub(ran, failed + field("skipped")), failed }
}

/// Reads the output of Node's test runner, with `ℹ pass 3` and `ℹ fail 0`. Other formats begin with another sign.
pub fn node_test(output: &str) -> Count {
    let field = |name: &str| -> u64 {
        let lines = output.lines().rev().filter_map(|line| {
            let mut words = line.split_whitespace().skip(1);
            (words.next() == Some(name)).then(|| words.next()?.parse::<u64>().ok()).flatten()
        });
        lines.take(1).sum()
    };
    Count { passed: field("pass"), failed: field("fail") + field("cancelled") }
}

/// Reads a JUnit report. Also returns a line for each skipped test.
pub fn junit(report: &str) -> (Count, String) {
    let attribute = |text: &'_ str, name: &str| -> String {
        let value = text.split_once(&format!(" {name}=\"")).and_then(|(_, rest)| rest.split('"').next());
        value.unwrap_or_default().into()
    };

    let (mut count, mut skipped) = (Count::default(), String::new());
    // XML has no other `<` than those of its tags.
    for case in report.split("<testcase").skip(1) {
        match case.split_once("<skipped") {
            _ if case.contains("<failure") || case.contains("<error") => count.failed += 1,
            Some((_, why)) => {
                skipped += &format!("{} ... skipped '{}'\n", attribute(case, "name"), attribute(why, "message"))
            }
            None => count.passed += 1,
        }
    }
    (count, skipped)
}

/// The end of the output of pytest or Node, where they repeat the failures. CI keeps only a part of a long output.
pub fn failures(output: &str) -> &str {
    let headings = ["= ERRORS =", "= FAILURES =", "failing tests:"];
    &output[headings.iter().filter_map(|heading| output.find(heading)).min().unwrap_or(0)..]
}

/// Reads the output of the project's own scripts, with `3 passed, 1 failed` as the last line.
pub fn summary_line(output: &str) -> Count {
    let last = output.lines().rev().find(|line| line.ends_with(" failed") && line.contains(" passed, "));
    let words: Vec<_> = last.unwrap_or_default().split([' ', ',']).filter(|word| !word.is_empty()).collect();
    Count { passed: number_before(&words, "passed"), failed: number_before(&words, "failed") }
}

/// The number that precedes a word, or the sum if the word occurs more than once.
fn number_before(words: &[&str], word: &str) -> u64 {
    words.windows(2).filter(|pair| pair[1] == word).filter_map(|pair| pair[0].parse::<u64>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_of_each_runner_is_read() {
        let cargo = "test a ... ok\ntest result: ok. 5 passed; 0 failed; 1 ignored; 0 measured\n\
            test result: FAILED. 2 passed; 1 failed; 0 ignored; 0 measured";
        let nextest_output =
            "     Summary [   0.004s] 6 tests run: 3 passed (1 slow), 2 failed, 1 timed out, 4 skipped";
        let nextest_stopped = "     Summary [   0.004s] 3/6 tests run: 2 passed, 1 failed, 4 skipped";
        let python_ok = "Ran 4 tests in 1.5s\n\nOK (skipped=1)";
        let python_failed = "Ran 5 tests in 1.5s\n\nFAILED (failures=1, errors=2)";
        let node = "ℹ tests 4\nℹ suites 1\nℹ pass 3\nℹ fail 1\nℹ cancelled 0";
        type Reader = fn(&str) -> Count;
        let cases: [(Reader, &str, u64, u64); 9] = [
            (cargo_test, cargo, 7, 1),
            (nextest, nextest_output, 3, 3),
            (nextest, nextest_stopped, 2, 1),
            (nextest, "error: could not compile", 0, 0),
            (unittest, python_ok, 3, 0),
            (unittest, python_failed, 2, 3),
            (node_test, node, 3, 1),
            (summary_line, "what differs\n12 passed, 3 failed\n", 12, 3),
            (node_test, "# pass 2\n# fail 0", 2, 0),
        ];
        for (read, output, passed, failed) in cases {
            assert_eq!(read(output), Count { passed, failed }, "{output}");
        }
    }

    #[test]
    fn a_junit_report_has_passed_failed_and_skipped_tests() {
        let report = r#"<testsuite><testcase classname="c" name="a"/><testcase name="b"><failure message="&lt;skipped"/></testcase>
            <testcase classname="c" name="d"><skipped type="x" message="needs root"/></testcase><testcase name="e"><error/></testcase>"#;
        assert_eq!(junit(report), (Count { passed: 1, failed: 2 }, "d ... skipped 'needs root'\n".into()));
    }

    #[test]
    fn a_run_that_fails_or_runs_no_test_has_a_failure() {
        let some = Count { passed: 3, failed: 0 };
        assert_eq!(Count::of_run(some, true), some);
        assert_eq!(Count::of_run(some, false).failed, 1);
        assert_eq!(Count::of_run(Count::default(), true).failed, 1);
        assert_eq!(Count::of_run(Count { passed: 1, failed: 2 }, false).failed, 2);
    }
}
