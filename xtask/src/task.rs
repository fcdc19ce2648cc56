//! Commands that consist of named tasks, such as `cargo xtask test`.

use std::process::ExitCode;
use std::time::Instant;
use std::{panic, thread};

use anyhow::{Result, bail};

use crate::count::Count;
use crate::output::{say, say_error};
use crate::progress::ProgressLine;
use crate::run::Finished;
use crate::setup::Unavailable;

/// One task: the name for `--only`, a description, and the function that runs it.
pub struct Task {
    pub name: &'static str,
    pub about: &'static str,
    pub run: fn(&ProgressLine) -> Result<Outcome>,
}

/// The result of a task.
#[derive(Default)]
pub struct Outcome {
    pub count: Count,
    /// Printed if something failed.
    pub output: String,
}

impl Outcome {
    /// The result of a task that counts as one test, and returns an error if it fails.
    pub fn passed() -> Self {
        Self { count: Count::check(true), output: String::new() }
    }

    /// The result of a tool that counts as one test, such as a linter.
    pub fn check(finished: Finished) -> Self {
        Self { count: Count::check(finished.status.success()), output: finished.output }
    }

    /// The result of a test runner. `read` finds the numbers of tests in its output.
    pub fn counted(finished: Finished, read: fn(&str) -> Count) -> Self {
        let count = Count::of_run(read(&finished.output), finished.status.success());
        Self { count, output: finished.output }
    }

    /// The lines of the output that name a skipped test.
    pub fn skipped(&self) -> impl Iterator<Item = &str> {
        self.output.lines().filter(|line| line.contains("... skipped '") || line.starts_with("skipped '"))
    }

    /// Adds the result of another part of the same task.
    pub fn add(&mut self, other: Self) {
        self.count = self.count + other.count;
        self.output.push_str(&other.output);
    }
}

/// Selects the tasks to run.
#[derive(Debug, clap::Args)]
pub struct TaskArgs {
    /// Run only this task. Can be repeated.
    #[arg(long, value_name = "TASK")]
    only: Vec<String>,
    /// List the tasks and exit.
    #[arg(long)]
    list: bool,
}

impl TaskArgs {
    /// Whether some tasks were named.
    pub fn names_tasks(&self) -> bool {
        !self.only.is_empty()
    }

    fn selects(&self, task: &Task) -> bool {
        self.only.is_empty() || self.only.iter().any(|name| name == task.name)
    }
}

/// Tasks that share the machine. The next group begins when all of them have ended.
#[derive(Clone, Copy)]
pub struct Group<'a> {
    /// They run one after the other. A failure doesn't stop the later ones.
    pub tasks: &'a [Task],
    /// So do these, at the same time as the others.
    pub beside: &'a [Task],
    /// The priority of the tasks in `beside`.
    pub priority: Priority,
}

/// How much of the processor a task gets while others need it too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Only what the others leave idle.
    Low,
    Normal,
}

impl<'a> Group<'a> {
    /// Tasks that have the machine to themselves.
    pub const fn alone(tasks: &'a [Task]) -> Self {
        Group { tasks, beside: &[], priority: Priority::Normal }
    }
}

/// The tasks of a command.
pub struct Plan<'a> {
    /// The words after `cargo xtask`.
    pub command: &'a str,
    pub groups: &'a [Group<'a>],
    /// A task that needs something [`Unavailable`] is listed as skipped and doesn't fail.
    pub may_skip: bool,
}

/// The name of a task with its numbers, or with the reason why it was skipped.
type TaskResult = (&'static str, Result<Count>);

/// Runs the selected tasks of `command` in order.
///
/// # Errors
/// As [`Plan::run`].
pub fn run(command: &str, tasks: &[Task], args: &TaskArgs) -> Result<ExitCode> {
    Plan { command, groups: &[Group::alone(tasks)], may_skip: false }.run(args)
}

impl Plan<'_> {
    /// Runs the selected tasks, and prints a line with the time of each. The last line is `N passed, N failed`.
    ///
    /// # Errors
    /// `--only` names an unknown task.
    pub fn run(&self, args: &TaskArgs) -> Result<ExitCode> {
        let all = || self.groups.iter().flat_map(|group| group.beside.iter().chain(group.tasks));
        if args.list {
            all().for_each(|task| say!("{:<18} {}", task.name, task.about));
            return Ok(ExitCode::SUCCESS);
        }
        if let Some(unknown) = args.only.iter().find(|name| all().all(|task| task.name != name.as_str())) {
            bail!(
                "unknown task {unknown:?}; with this command and these options, choose from {}",
                all().map(|task| task.name).collect::<Vec<_>>().join(", ")
            );
        }

        let began = Instant::now();
        let results = self.groups.iter().flat_map(|group| self.run_group(group, args)).collect();

        say_error!("{:<14} {:>6.1} s", "all stages", began.elapsed().as_secs_f64());
        Ok(self.sum_up(results))
    }

    fn run_group(&self, group: &Group<'_>, args: &TaskArgs) -> Vec<TaskResult> {
        let [tasks, beside] = [group.tasks, group.beside].map(|list| list.iter().filter(|task| args.selects(task)));
        let is_only_line = tasks.clone().next().is_none();

        thread::scope(|scope| {
            let others = scope.spawn(move || {
                if !is_only_line && group.priority == Priority::Low {
                    lower_priority();
                }
                beside.map(|task| self.run_task(task, is_only_line)).collect::<Vec<_>>()
            });

            let own: Vec<_> = tasks.map(|task| self.run_task(task, true)).collect();
            others.join().unwrap_or_else(|cause| panic::resume_unwind(cause)).into_iter().chain(own).collect()
        })
    }

    fn run_task(&self, task: &Task, shows_activity: bool) -> TaskResult {
        let progress = if shows_activity { ProgressLine::start(task.name) } else { ProgressLine::silent(task.name) };
        let outcome = match (task.run)(&progress) {
            Ok(outcome) => outcome,
            Err(error) if self.may_skip && error.is::<Unavailable>() => {
                progress.finish("skipped");
                return (task.name, Err(error));
            }
            Err(error) => Outcome { count: Count::check(false), output: format!("{error:#}") },
        };

        // The lines of two tasks must not mix.
        let _terminal = std::io::stderr().lock();
        progress.finish(&outcome.count.to_string());
        outcome.skipped().for_each(|line| say_error!("  {line}"));
        if outcome.count.failed > 0 {
            say_error!("{}", outcome.output.trim_end());
        }
        (task.name, Ok(outcome.count))
    }

    fn sum_up(&self, results: Vec<TaskResult>) -> ExitCode {
        let (mut total, mut failed) = (Count::default(), Vec::new());
        for (name, result) in results {
            match result {
                Ok(count) => {
                    total = total + count;
                    failed.extend((count.failed > 0).then_some(name));
                }
                Err(reason) => say!("skipped {name}: {reason:#}"),
            }
        }

        if let Some(first) = failed.first() {
            say!("failed stages: {} (to run one: cargo xtask {} --only {first})", failed.join(", "), self.command);
        }
        say!("{} passed, {} failed", total.passed, total.failed);
        if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }
}

/// On Linux a priority belongs to a thread, and the processes that it starts inherit it. Elsewhere it would be that of
/// all tasks.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::nice(19) {
        say_error!("can't lower the priority of some tasks, so they may slow the tests down: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_skipped_only_if_that_is_allowed_and_something_is_unavailable() {
        let args = TaskArgs { only: Vec::new(), list: false };
        let exit_code = |run, may_skip| {
            let tasks = &[Task { name: "meant to fail", about: "", run }];
            let run = |group| Plan { command: "test", groups: &[group], may_skip }.run(&args).unwrap();
            let as_main = run(Group::alone(tasks));
            assert_eq!(run(Group { tasks: &[], beside: tasks, priority: Priority::Low }), as_main);
            as_main
        };
        let unavailable: fn(&ProgressLine) -> Result<Outcome> = |_| Err(Unavailable("no browser".into()).into());

        assert_eq!(exit_code(unavailable, true), ExitCode::SUCCESS);
        assert_eq!(exit_code(unavailable, false), ExitCode::FAILURE);
        assert_eq!(exit_code(|_| bail!("the build failed"), true), ExitCode::FAILURE);
    }
}
