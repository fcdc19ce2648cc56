//! The run as links and files have it, and the way back.

use crate::action::view_options::ViewOptions;
use crate::history::preparation;
use crate::history::run_until::{Goal, RunUntil};
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::route::Settings;
use crate::settings::{free_setup, free_world};
use crate::state::mode::Mode;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::state::time_travel::{PendingRun, Return, TimeTravel};
use crate::texts::Key;
use zebu_core::scenario::{Run, RunAction, RunStep, Setup};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::trace::TraceRecord;
use zebu_scenario_file::saved_run::{Bookmark, SavedRun, Script};

/// The last moment that can be edited. Each command replays the recording, and the page waits for that.
pub const MAX_EDITED_MOMENT: u64 = 30_000;

/// Everything that makes this run, and where it stands.
pub(super) fn saved_run(playback: &Playback, mode: &Mode, time: &TimeTravel, options: &ViewOptions) -> SavedRun {
    let (setup, script) = match mode.lesson() {
        None => (playback.setup.clone(), Script::Free),
        Some(open) if open.is_built_in => {
            let setup = Setup::new(playback.setup.spec().clone());
            (setup, Script::BuiltIn(open.lesson.run.name().into()))
        }
        Some(open) => (playback.setup.clone(), Script::File(Box::new(open.lesson.run.clone()))),
    };
    // For whoever opens it, the known solution would pass for the sender's own. So they get the puzzle.
    if let Some(start) = playback.timeline.driver().referee().and_then(|referee| referee.start)
        && mode.attempt().is_demonstration
    {
        return SavedRun::new(setup, script, start, None);
    }

    let mut run =
        SavedRun::new(setup, script, playback.timeline.moment(), Some(playback.timeline.world().view().digest()));
    run.places = options.places();

    (run.branches, run.current) = playback.timeline.logs();
    if let Some(branch) = run.branches.get_mut(run.current) {
        branch.anchors.entry(run.moment).or_insert_with(|| playback.timeline.anchor());
    }

    // A saved run has its branches by index.
    let branches = playback.timeline.branches();
    let index = |id: u32| u32::try_from(branches.iter().position(|branch| branch.id == id)?).ok();
    let saved = |mark: &Bookmark| Some(Bookmark { line: index(mark.line)?, ..mark.clone() });
    run.bookmarks = time.bookmarks.iter().filter_map(saved).collect();
    run
}

/// All records of this branch up to now.
pub(super) fn records(playback: &Playback, mode: &Mode) -> Vec<TraceRecord> {
    let mut driver = mode.driver(&playback.setup);
    let mut commands = playback.timeline.commands().iter().peekable();
    let mut now = 0;
    loop {
        while let Some((_, command)) = commands.next_if(|(at, _)| *at == now) {
            if !driver.repeat(command) {
                return driver.trace();
            }
        }
        if now >= playback.timeline.moment() || driver.advance().is_none() {
            return driver.trace();
        }
        now += 1;
    }
}

/// A run on its way to the editor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedRun {
    /// A scenario file without notes.
    pub file: String,
    /// The moment of that file at which the lab's preparation is over, and the author's own run begins.
    pub start: u64,
}

/// The run up to now. One that is too long for the editor is refused.
pub(super) fn recording(playback: &Playback) -> Result<RecordedRun, Notice> {
    let now = playback.timeline.moment();
    let commands = playback.timeline.commands();
    // In a file, each step is a move too.
    if now + 2 * commands.len() as u64 + 2 > MAX_EDITED_MOMENT {
        return Err(Notice::new(Key::EditorRefusedLongFile));
    }

    let prepared = commands.len() - playback.own_commands().len();
    let mut steps = Vec::new();
    let (mut last, mut start) = (0, 0);
    for index in 0..=commands.len() {
        let command = commands.get(index);
        let at = command.map_or(now, |(at, _)| *at);
        steps.extend(step_over(at - last));
        if index == prepared && prepared > 0 {
            start = at + steps.len() as u64;
        }
        steps.extend(command.map(|(_, action)| RunStep::from(action.clone())));
        last = at;
    }

    let file = zebu_scenario_file::write(&Run::new(playback.setup.clone()).with_steps(steps)).to_string();
    Ok(RecordedRun { file, start })
}

/// The step that lets so many events happen, if any.
fn step_over(events: u64) -> Option<RunStep> {
    let events = u32::try_from(events).ok()?;
    (events > 0).then(|| RunAction::Events(events).into())
}

/// The lesson that a saved run plays, if it plays one.
pub(super) fn lesson_of(run: &SavedRun) -> Result<Option<Lesson>, Notice> {
    match &run.script {
        Script::Free => Ok(None),
        Script::File(file) => Ok(Some(Lesson::new((**file).clone())?)),
        Script::BuiltIn(name) => built_in_lesson(name).map(Some),
    }
}

/// What an address begins with: the lesson of this name, or free mode.
pub(super) fn beginning(name: Option<&str>, settings: &Settings) -> Result<(Setup, Option<Lesson>), Notice> {
    let lesson = name.map(built_in_lesson).transpose()?;
    let setup = match &lesson {
        Some(lesson) => lesson.run.setup().clone(),
        None => {
            let usual = free_world(settings.protocol);
            let servers = settings.servers.unwrap_or(usual.servers);
            let observers = settings.observers.unwrap_or(0);
            free_setup(WorldSpec { servers, observers, ..usual })
        }
    };

    let seed = settings.seed.unwrap_or(setup.spec().seed);
    Ok((setup.with_seed(seed), lesson))
}

fn built_in_lesson(name: &str) -> Result<Lesson, Notice> {
    scenarios::lesson(name).ok_or_else(|| Notice::new(Key::ErrorScenario).with("name", name))
}

/// Takes over the branches and bookmarks of a saved run. Returns the way to its moment.
pub(super) fn restore(run: SavedRun, playback: &mut Playback, mode: &mut Mode, time: &mut TimeTravel) -> PendingRun {
    playback.restart_player(false);
    playback.timeline = Timeline::with_branches(mode.driver(&playback.setup), run.branches.clone(), run.current);
    if run.script == Script::Free {
        let prepared = run.branches.iter().find_map(|branch| preparation::at_start_of(&branch.commands));
        playback.preparation = prepared.unwrap_or_default().to_vec();
    }
    if let Some(open) = mode.lesson_mut() {
        open.attempt.received_until = playback.timeline.end();
    }

    let numbered = |mark: &Bookmark| Bookmark { line: mark.line.saturating_add(1), ..mark.clone() };
    time.bookmarks = run.bookmarks.iter().map(numbered).collect();

    let returns_to = playback.deployment().map(|_| Return::Moment(run.moment));
    let end = if returns_to.is_some() { playback.timeline.end() } else { run.moment };
    let run_until = RunUntil::new(Goal::Moment(end), &playback.timeline);
    PendingRun { run_until, saved: Some(Box::new(run)), returns_to }
}
