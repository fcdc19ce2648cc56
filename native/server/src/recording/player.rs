//! Runs the core over the files of a recording, for `zebu replay` and for `replay.rs`.
//!
//! After each batch of inputs, the real server has recorded a digest of its effects and its state. The replay computes
//! the same digest. If the two differ, the replay no longer shows what the server did.

use super::error::ReplayError;
use super::this_build;
use crate::support::files::FileError;
use jiff::Timestamp;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::File;
use std::io::Seek as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use zebu_protocol::effect::{Effect, Effects};
use zebu_protocol::id::Zxid;
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::Now;
use zebu_recording::digest::Digest;
use zebu_recording::format::{self, Entry, Head, Origin, Position};
use zebu_recording::{ReadError, Reader};

/// Where a replay stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayEnd {
    /// At the end of the recording.
    End,
    /// After the input with this number. The first input of the replay has number 1.
    Input(u64),
    /// As soon as the server has applied this transaction or a later one.
    Zxid(Zxid),
    /// Before the first input that is later than this on the server's wall clock.
    Time(Timestamp),
}

/// What happens in a replay.
pub enum Event<'a> {
    /// A checkpoint was loaded. If the server's process started here, the second field has the effects of the start.
    Begin(&'a Server<Unshared>, Option<&'a [Effect]>),
    /// The server is about to process an input.
    Input(&'a Input),
    /// The server has processed the input, with these effects.
    Stepped(&'a Server<Unshared>, &'a [Effect]),
    /// An input can't be processed, because this build can't decode the checkpoint before it.
    Skipped(&'a Input),
}

/// The server of a replay.
pub struct ReplayedServer {
    /// The server.
    pub server: Server<Unshared>,
    /// How far the replay has come.
    pub position: Position,
    /// False after a different digest or a panic. The next checkpoint then replaces the server.
    is_exact: bool,
    /// Whether it has processed inputs since the last digest.
    is_in_batch: bool,
}

impl ReplayedServer {
    /// Whether this server can go on with a file that begins at `start`, without that file's checkpoint.
    fn continues_at(&self, start: Position) -> bool {
        let inputs = self.position.inputs;
        let has_all_before = inputs > start.inputs || (inputs == start.inputs && !self.is_in_batch);
        self.is_exact && self.position.process == start.process && has_all_before
    }
}

/// What a replay has found.
#[derive(Default)]
pub struct ReplayReport {
    /// The time of the first checkpoint.
    pub first: Option<Now>,
    /// The builds that wrote the files, each with its version and commit.
    pub builds: BTreeSet<String>,
    /// The number of inputs that were replayed.
    pub inputs: u64,
    /// The number of process starts.
    pub starts: u64,
    /// The number of digests that equal those of the real server.
    pub matched: u64,
    /// The digest that the replay computed at the last comparison.
    pub digest: Option<Digest>,
    /// The input after which the digests first differed.
    pub differs_at: Option<u64>,
    /// Whether a file was unusable or damaged, the core panicked, or the place to stop is not in the recording.
    pub has_problem: bool,
    /// Everything that the user should know.
    pub warnings: Vec<String>,
}

/// A time on the server's wall clock, as RFC 3339.
pub fn time(now: Now) -> String {
    Timestamp::from_millisecond(now.wall_ms).map_or_else(|_| format!("{} ms", now.wall_ms), |time| format!("{time:.3}"))
}

/// Replays a file, or all files in a directory. `observe` gets each event with the number and time of its input.
///
/// # Errors
/// There is no usable checkpoint.
pub fn play(
    path: &Path,
    until: ReplayEnd,
    observe: &mut dyn FnMut(u64, Now, Event<'_>),
) -> Result<(ReplayedServer, ReplayReport), ReplayError> {
    play_until_done(path, None, until, &Cell::new(false), observe)
}

/// Like [`play`], but `observe` can also end the replay by setting `is_done`. With `from_ms`, the replay skips ahead to
/// the last file that begins at or before that time.
pub(super) fn play_until_done(
    path: &Path,
    from_ms: Option<i64>,
    until: ReplayEnd,
    is_done: &Cell<bool>,
    observe: &mut dyn FnMut(u64, Now, Event<'_>),
) -> Result<(ReplayedServer, ReplayReport), ReplayError> {
    let paths = files_at(path)?;
    let first = from_ms.and_then(|from_ms| last_file_before(&paths, from_ms)).unwrap_or(0);
    // All are opened first, because a running server deletes the oldest.
    let files: Vec<_> = paths.into_iter().skip(first).map(|path| (File::open(&path), path)).collect();

    let mut player = Player {
        until,
        is_done,
        observe,
        path: PathBuf::new(),
        state: None,
        report: ReplayReport::default(),
        build: String::new(),
        has_arrived: false,
    };
    for (file, path) in files {
        player.path = path;
        if let Err(error) = file.map_err(ReadError::Io).and_then(|file| player.play_file(&file)) {
            player.problem(error);
        }
        if player.has_arrived {
            break;
        }
    }

    if player.has_ended_early() {
        player.problem("the recording ends before the requested position; showing the last recorded state");
    }
    match player.state {
        Some(state) => Ok((state, player.report)),
        None => Err(ReplayError::Unusable(player.report.warnings)),
    }
}

/// The file itself, or the files of the recording in this directory.
fn files_at(path: &Path) -> Result<Vec<PathBuf>, ReplayError> {
    if !path.is_dir() {
        return Ok(vec![path.to_path_buf()]);
    }

    let numbered = format::list(path).map_err(FileError::new("can't read", path))?;
    if numbered.is_empty() {
        return Err(ReplayError::Empty(path.into()));
    }
    Ok(numbered.into_iter().map(|(_, path)| path).collect())
}

/// The index of the last file that begins at or before this time on the server's wall clock.
fn last_file_before(paths: &[PathBuf], wall_ms: i64) -> Option<usize> {
    paths.iter().rposition(|path| begin_of(path).is_some_and(|begin| begin.wall_ms <= wall_ms))
}

/// `None` if the file can't be read. The replay reports that.
fn begin_of(path: &Path) -> Option<Now> {
    let file = File::open(path).ok()?;
    let mut reader = Reader::new(Box::new(file)).ok()?;
    Some(reader.head().ok()?.position.now)
}

struct Player<'a> {
    until: ReplayEnd,
    is_done: &'a Cell<bool>,
    observe: &'a mut dyn FnMut(u64, Now, Event<'_>),
    /// The current file.
    path: PathBuf,
    state: Option<ReplayedServer>,
    report: ReplayReport,
    /// The build that wrote the current file.
    build: String,
    /// Whether the place to stop is reached.
    has_arrived: bool,
}

impl Player<'_> {
    fn play_file(&mut self, file: &File) -> Result<(), ReadError> {
        let mut reader = Reader::new(Box::new(file))?;
        self.note_build(&reader.build);

        let head = reader.head()?;
        let start = head.position;
        if let Some(state) = &self.state {
            let own = state.position.process.server;
            let other = start.process.server;
            if own != other {
                self.problem(format_args!(
                    "the file belongs to server {other}, but the earlier files belong to server {own}; replay this \
                     file separately"
                ));
                return Ok(());
            }
        }

        if self.state.as_ref().is_some_and(|state| state.continues_at(start)) {
            reader.skip_checkpoint()?;
        } else {
            self.report_gap(&head);
            if self.state.is_some() && self.is_too_late(start.now) {
                self.has_arrived = true;
                return Ok(());
            }
            match reader.checkpoint() {
                Ok(server) => self.begin(server, &head),
                Err(error @ ReadError::Undecodable(_)) => {
                    let build = &reader.build;
                    self.problem(format_args!(
                        "{error}; replay the file with the build that recorded it ({build}), or list its inputs with \
                         `zebu replay --inputs`"
                    ));
                    return self.list_inputs(file);
                }
                Err(error) => return Err(error),
            }
        }

        if let Err(error) = self.play_entries(&mut reader, start) {
            // A kill or a full disk can interrupt a write, so a truncated end is to be expected.
            if !matches!(error, ReadError::Truncated) {
                self.report.has_problem = true;
            }
            let number = self.report.inputs;
            self.warn(format_args!("{error}; the file was replayed up to input {number}"));
        }
        Ok(())
    }

    /// Warns once of each build other than this one.
    fn note_build(&mut self, build: &str) {
        build.clone_into(&mut self.build);
        let is_new = self.report.builds.insert(build.to_owned());
        if is_new && build != this_build() {
            let own = this_build();
            self.warn(format_args!(
                "the file was recorded by another build ({build}); this build ({own}) may replay it differently"
            ));
        }
    }

    fn report_gap(&mut self, head: &Head) {
        let start = head.position;
        let why = match &head.origin {
            Origin::Gap(why) => why,
            Origin::Rotation if self.state.is_some() => "an earlier file is missing or incomplete",
            Origin::Rotation | Origin::Start(_) => return,
        };
        let missing = match &self.state {
            Some(state) if state.position.process == start.process => {
                start.inputs.saturating_sub(state.position.inputs)
            }
            Some(_) => start.inputs,
            None => return self.warn(format_args!("gap before {}: {why}", time(start.now))),
        };
        if missing > 0 {
            self.warn(format_args!("gap before {} (missing inputs: {missing}): {why}", time(start.now)));
        }
    }

    fn begin(&mut self, server: Server<Unshared>, head: &Head) {
        let position = head.position;
        let effects = match &head.origin {
            Origin::Start(effects) => Some(&effects[..]),
            Origin::Rotation | Origin::Gap(_) => None,
        };
        if effects.is_some() {
            self.report.starts += 1;
        }
        self.report.first.get_or_insert(position.now);
        (self.observe)(self.report.inputs, position.now, Event::Begin(&server, effects));

        let is_past_zxid = matches!(self.until, ReplayEnd::Zxid(zxid) if applied(&server) > zxid);
        let is_past = is_past_zxid || self.is_too_late(position.now);
        if is_past {
            self.problem("the requested position is before this file's checkpoint; showing the checkpoint");
        }
        self.state = Some(ReplayedServer { server, position, is_exact: true, is_in_batch: false });
        self.has_arrived = is_past || self.is_reached();
    }

    fn play_entries(&mut self, reader: &mut Reader<'_>, start: Position) -> Result<(), ReadError> {
        let mut now = start.now;
        // After a kill during a rotation, the previous file also has the first inputs of this one.
        let mut repeated = self.state.as_ref().map_or(0, |state| state.position.inputs - start.inputs);
        while let Some(entry) = reader.entry()? {
            match entry {
                Entry::Time(time) => now = time,
                Entry::Input(_) if repeated > 0 => repeated -= 1,
                Entry::Input(input) => {
                    if self.has_arrived || self.is_too_late(now) {
                        self.has_arrived = true;
                        break;
                    }
                    let can_continue = self.step(now, input.into_owned());
                    if !can_continue {
                        break;
                    }
                    self.has_arrived = self.is_reached();
                }
                Entry::Digest(_) | Entry::Room(_) if repeated > 0 => {}
                Entry::Room(room) => {
                    if let Some(state) = &mut self.state {
                        state.server.set_room(room);
                    }
                }
                Entry::Digest(recorded) => self.compare(recorded),
                Entry::Overflow => self.warn(format_args!("gap after {}: the recording could not keep up", time(now))),
            }
        }
        Ok(())
    }

    /// Returns false if the server can't continue.
    fn step(&mut self, now: Now, input: Input) -> bool {
        let Some(state) = &mut self.state else { return false };
        self.report.inputs += 1;
        let number = self.report.inputs;
        state.position.inputs = state.position.inputs.saturating_add(1);
        state.position.now = now;
        state.is_in_batch = true;
        (self.observe)(number, now, Event::Input(&input));

        let mut fx = Effects::new();
        // The recorded incident may be a panic.
        if catch_unwind(AssertUnwindSafe(|| state.server.step(now, input, &mut fx))).is_err() {
            state.is_exact = false;
            self.problem(format_args!("the replay panicked at input {number}; the rest of the file is skipped"));
            return false;
        }
        state.position.digest.add_effects(fx.as_slice());
        (self.observe)(number, now, Event::Stepped(&state.server, fx.as_slice()));
        true
    }

    fn compare(&mut self, recorded: Digest) {
        let Some(state) = &mut self.state else { return };
        if !state.is_exact || !state.is_in_batch {
            return;
        }

        state.is_in_batch = false;
        state.position.digest.add_state(&state.server);
        let Position { digest, now, .. } = state.position;
        self.report.digest = Some(digest);
        if digest == recorded {
            self.report.matched += 1;
            return;
        }

        state.is_exact = false;
        let number = self.report.inputs;
        let time = time(now);
        let advice = if self.build == this_build() {
            String::new()
        } else {
            format!(". For an exact replay, use the build that recorded it ({})", self.build)
        };
        self.report.differs_at.get_or_insert(number);
        self.warn(format_args!(
            "after input {number} ({time}) the replay's digest is {digest}, but the server recorded {recorded}. For \
             the rest of this file, the replay may not show what the server did{advice}"
        ));
    }

    fn list_inputs(&mut self, mut file: &File) -> Result<(), ReadError> {
        file.rewind()?;
        let mut reader = Reader::new(Box::new(file))?;
        let mut now = reader.head()?.position.now;
        reader.skip_checkpoint()?;
        while let Some(entry) = reader.entry()? {
            match entry {
                Entry::Time(time) => now = time,
                Entry::Input(input) => (self.observe)(self.report.inputs, now, Event::Skipped(&input)),
                Entry::Digest(_) | Entry::Overflow | Entry::Room(_) => {}
            }
        }
        Ok(())
    }

    fn is_reached(&self) -> bool {
        if self.is_done.get() {
            return true;
        }
        match self.until {
            ReplayEnd::Input(number) => self.report.inputs >= number,
            ReplayEnd::Zxid(zxid) => self.state.as_ref().is_some_and(|state| applied(&state.server) >= zxid),
            ReplayEnd::End | ReplayEnd::Time(_) => false,
        }
    }

    /// After the last file: whether the place to stop was not in the recording.
    fn has_ended_early(&self) -> bool {
        if self.has_arrived {
            return false;
        }
        let Some(state) = &self.state else { return false };
        match self.until {
            ReplayEnd::End => false,
            ReplayEnd::Time(time) => state.position.now.wall_ms < time.as_millisecond(),
            ReplayEnd::Input(_) | ReplayEnd::Zxid(_) => true,
        }
    }

    fn is_too_late(&self, now: Now) -> bool {
        matches!(self.until, ReplayEnd::Time(time) if now.wall_ms > time.as_millisecond())
    }

    fn warn(&mut self, what: impl Display) {
        self.report.warnings.push(format!("{}: {what}", self.path.display()));
    }

    fn problem(&mut self, what: impl Display) {
        self.report.has_problem = true;
        self.warn(what);
    }
}

fn applied(server: &Server<Unshared>) -> Zxid {
    server.store().0.tree.applied()
}
