//! `cargo xtask test`: runs the tests in two tiers. The first tries every part once; the second has the rest.

mod demo_options;
mod processes;
mod quick;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;

use crate::count::Count;
use crate::progress::ProgressLine;
use crate::task::{self, Group, Outcome, Plan, Priority, Task};
use crate::{compat, layers, lint, package, program, rust_tests, setup, sim};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

/// The most bytes that the first picture of the lab may need with Brotli.
const LAB_BYTES: usize = 1_640_000;

const FORMAT: Task = Task { name: "fmt", about: "formatting of Rust code", run: lint::fmt };
const REFERENCES: Task =
    Task { name: "references", about: "links in documents, and references to files", run: lint::references };
const LAYERS: Task = Task { name: "layers", about: "order of modules and crates; no import cycle", run: layers::check };

const SERVERS: Task = Task {
    name: "servers",
    about: "server processes with kazoo, through kills and restarts",
    run: |p| on_linux(processes::servers, p),
};
const SEEDS: Task =
    Task { name: "seeds", about: "simulations with random faults; detection of injected bugs", run: sim::first_seeds };
const UNIT: Task = Task { name: "unit", about: "unit, scenario and property tests", run: rust_tests::unit };
const DOC: Task =
    Task { name: "doc", about: "examples in the API documentation, and example programs", run: rust_tests::doc };
const DEMO_OPTIONS: Task =
    Task { name: "demo-options", about: "xtask's copy of the demo's options", run: demo_options::compare };
const SLOW: Task = Task { name: "slow", about: "the slow Rust tests", run: rust_tests::slow };
const MORE_SEEDS: Task =
    Task { name: "more-seeds", about: "more simulations with random faults", run: sim::more_seeds };
const CLIPPY_WASM: Task =
    Task { name: "clippy-wasm", about: "lints of core and lab, compiled for the browser", run: lint::clippy_wasm };
const NO_STD: Task = Task { name: "no-std", about: "build of the core without an operating system", run: lint::no_std };

const BUILD: Group<'_> = Group {
    tasks: &[Task { name: "build", about: "build of the program and of all Rust tests", run: rust_tests::build }],
    beside: &[
        Task {
            name: "tools",
            about: "installation of kazoo and the browser's tools",
            run: |p| on_linux(processes::tools, p),
        },
        FORMAT,
        REFERENCES,
        LAYERS,
    ],
    priority: Priority::Low,
};

/// The first tier, in the order in which it runs. It has the demo's lab, which is quicker to build.
const FIRST_TIER: &[Group<'_>] = &[
    BUILD,
    // Cargo runs one build at a time, so `unit` begins when the lab is compiled.
    Group {
        tasks: &[SERVERS, SEEDS, UNIT],
        beside: &[Task { name: "demo-lab", about: "build of the demo's lab", run: demo_lab }],
        priority: Priority::Low,
    },
    Group::alone(&[Task {
        name: "pages",
        about: "each page of that lab in Chromium",
        run: |p| on_linux(processes::pages, p),
    }]),
];

/// The second tier begins with these. The last two use the core that is free while the lab is linked.
const SECOND_TIER: &[Group<'_>] = &[beside_lab(&[DOC, DEMO_OPTIONS, SLOW, MORE_SEEDS, CLIPPY_WASM, NO_STD])];

/// Both tiers together need only one build of the lab.
const BOTH_TIERS: &[Group<'_>] = &[
    BUILD,
    beside_lab(&[SERVERS, SEEDS, UNIT, DOC, DEMO_OPTIONS, SLOW, MORE_SEEDS, CLIPPY_WASM, NO_STD]),
    Group::alone(&[Task {
        name: "pages",
        about: "each page of that lab in Chromium",
        run: |p| on_linux(processes::delivered_pages, p),
    }]),
];

/// The end of the second tier, which needs the lab as it is delivered.
const WITH_LAB: &[Group<'_>] = &[
    Group::alone(&[Task { name: "program", about: "build of the program with that lab", run: program_with_lab }]),
    Group { tasks: PROCESSES, beside: LINTS, priority: Priority::Low },
    Group::alone(&[
        Task {
            name: "kazoo-alone",
            about: "the tests with kazoo that need an idle machine",
            run: |p| on_linux(processes::kazoo_alone, p),
        },
        Task {
            name: "browser-live",
            about: "Live with real servers, in Chromium",
            run: |p| on_linux(processes::browser_live, p),
        },
    ]),
];

const fn beside_lab(tasks: &'static [Task]) -> Group<'static> {
    const LAB: &[Task] = &[Task { name: "lab", about: "build and size of the lab as it is delivered", run: lab }];
    // Most of that build uses one core. If it waited for the tests, the other cores would then be idle.
    Group { tasks, beside: LAB, priority: Priority::Normal }
}

/// These often wait for a timeout.
const PROCESSES: &[Task] = &[
    Task { name: "package", about: "archive and Debian package", run: |p| on_linux(package::test, p) },
    Task { name: "alerts", about: "alert rules and dashboard queries", run: |p| on_linux(processes::alerts, p) },
    Task {
        name: "kazoo",
        about: "the other tests of server processes with kazoo",
        run: |p| on_linux(processes::kazoo, p),
    },
    Task { name: "manual", about: "what the pages of the manual promise", run: |p| on_linux(processes::manual, p) },
    Task {
        name: "examples",
        about: "the manual's examples for pytest and JUnit",
        run: |p| on_linux(processes::examples, p),
    },
    Task { name: "cli_mt", about: "shell of Apache's C client", run: |p| on_linux(compat::quick_shells, p) },
    Task {
        name: "firefox",
        about: "one pass over the lab's pages in Firefox",
        run: |p| on_linux(processes::firefox, p),
    },
    Task { name: "browser", about: "the other tests of the lab in Chromium", run: |p| on_linux(processes::browser, p) },
];

/// These only need processor time.
const LINTS: &[Task] = &[
    Task { name: "scripts", about: "lints of Python and JavaScript files", run: |p| on_linux(lint::scripts, p) },
    Task { name: "types", about: "types of Python and JavaScript files", run: |p| on_linux(lint::types, p) },
    Task {
        name: "dependencies",
        about: "licences and sources of all dependencies",
        run: |p| on_linux(lint::dependencies, p),
    },
    Task { name: "clippy", about: "lints of all native crates and tests", run: lint::clippy },
];

/// The tasks of `--quick`.
const QUICK: &[Task] = &[
    FORMAT,
    REFERENCES,
    LAYERS,
    Task { name: "clippy", about: "lints of the parts that have changed", run: quick::clippy },
    Task { name: "unit", about: "Rust tests of the parts that have changed, except the slowest", run: quick::unit },
];

/// Options of `cargo xtask test`.
#[derive(Debug, clap::Args)]
#[group(id = "test")]
pub struct Args {
    #[command(flatten)]
    tasks: task::TaskArgs,
    /// Also run the lints and the slow tests.
    #[arg(long, group = "tier")]
    all: bool,
    /// Run only what --all adds.
    #[arg(long, group = "tier")]
    rest: bool,
    /// Only lint and test the parts with uncommitted changes, or else those of the last commit. No browser is started.
    #[arg(long, group = "tier")]
    quick: bool,
    /// Fail a task that needs Linux or a missing system package, instead of skipping it.
    #[arg(long)]
    no_skip: bool,
}

/// Runs the selected tasks.
///
/// # Errors
/// `--only` names an unknown task, or `--quick` finds no history.
pub fn run(args: &Args) -> Result<ExitCode> {
    let groups = if args.quick {
        setup::git_clone()?;
        vec![Group::alone(QUICK)]
    } else if args.rest {
        [SECOND_TIER, WITH_LAB].concat()
    } else if args.all {
        [BOTH_TIERS, WITH_LAB].concat()
    } else if args.tasks.names_tasks() {
        [FIRST_TIER, SECOND_TIER, WITH_LAB].concat()
    } else {
        FIRST_TIER.to_vec()
    };

    let command = if args.quick { "test --quick" } else { "test" };
    Plan { command, groups: &groups, may_skip: !args.no_skip }.run(&args.tasks)
}

fn on_linux(task: fn(&ProgressLine) -> Result<Outcome>, progress: &ProgressLine) -> Result<Outcome> {
    setup::linux()?;
    task(progress)
}

fn demo_lab(progress: &ProgressLine) -> Result<Outcome> {
    program::demo_lab(progress)?;
    Ok(Outcome::passed())
}

fn lab(progress: &ProgressLine) -> Result<Outcome> {
    let bytes = program::lab_bytes(progress)?;
    let small = bytes <= LAB_BYTES;
    let output = format!("the first picture needs {bytes} bytes with Brotli; the limit is {LAB_BYTES}");
    Ok(Outcome { count: Count::check(true) + Count::check(small), output })
}

fn program_with_lab(progress: &ProgressLine) -> Result<Outcome> {
    program::with_lab(progress)?;
    Ok(Outcome::passed())
}
