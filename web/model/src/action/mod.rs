//! Everything that a viewer can do on the page, as values.

pub mod embed;
pub mod keyboard;
mod panel;
mod tree_options;
mod view;
pub mod view_options;

pub use panel::Panel;
pub use tree_options::{MAX_ZOOM, TreeAction, TreeOptions};
pub use view::{Highlight, Parts, View};

use crate::course::page::Page;
use crate::history::run_until::Goal;
use crate::live::lookups::LookupTopic;
use crate::texts::Lang;
use view_options::ViewAction;
use zebu_core::config::{BrokenRule, MemberKind};
use zebu_core::id::ServerId;
use zebu_core::sim::PublishedBug;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::timed_fault::FaultChange;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialog {
    Help,
    Course(Page),
    Setup,
    /// An exam's situation.
    Exam,
    /// This run as a link, a file, a picture.
    Share,
    /// Two branches of the run compared.
    Branches,
}

/// What was clicked on the stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Server(ServerId),
    /// The link between two.
    Link(ServerId, ServerId),
    Message(u64),
    Client(ClientId),
    /// The site of the deployment with this index.
    Site(usize),
}

/// What a student can ask for in a puzzle, besides moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PuzzleAction {
    Hint,
    /// Back to the start of the student's turn, without any move.
    TryAgain,
    /// Load the known solution, ready to be played.
    ShowSolution,
    /// Play this attempt from its start.
    Replay,
}

/// An action of the viewer, or of the page itself.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// A frame of so many seconds, in which at most so many moves may be made.
    Frame(f64, usize),
    /// Something about the puzzle on the stage.
    Puzzle(PuzzleAction),
    Play,
    Pause,
    Toggle,
    /// One event.
    Step,
    /// One event back.
    StepBack,
    /// Play the next wave: like messages and their like effects.
    NextWave,
    PreviousWave,
    /// Pause, and follow this through its consequences.
    Follow(crate::follow::Thread),
    /// To the next message that matters, with following on.
    NextMessage,
    /// The student's decision in a server's place.
    Decide(crate::follow::decision::Choice),
    Exercise(crate::course::exercise::Exercise),
    Exam(crate::exam::form::FormEdit),
    /// Open the exam's situation in free mode.
    TryExam,
    /// To a moment.
    Seek(u64),
    /// To a place of the timeline, 0 to 1.
    SeekPlace(f32),
    /// Speed, relative.
    Faster(i8),
    Command(Command),
    /// Schedule or end a timed fault.
    Fault(FaultChange),
    /// Partition by groups as typed.
    Partition(String),
    /// An operation typed for a client, through a server or its own.
    Ask {
        /// The client; a new one is connected first.
        client: ClientId,
        /// Through which server.
        via: Option<ServerId>,
        /// As typed.
        line: String,
    },
    /// A recipe for a client, as typed.
    RunRecipe {
        /// The client; a new one is connected first.
        client: ClientId,
        /// As typed.
        line: String,
    },
    Setup {
        /// Voting servers.
        servers: u32,
        observers: u32,
        seed: u64,
        /// A rule broken from the beginning.
        broken: Option<BrokenRule>,
        /// A bug that all servers have.
        bug: Option<PublishedBug>,
        protocol: Protocol,
        /// Its members may change.
        reconfig: bool,
        /// Its servers keep their clients through a short election.
        keep_clients: bool,
    },
    /// The same again from its beginning.
    Reset,
    /// The part of the address after `#`.
    Route(String),
    Scenario(String),
    /// The text in the course's search field has changed.
    SearchLessons(String),
    ForgetAnswers,
    /// To a new run of free mode.
    Leave,
    /// To the scenario's next step; at once, if it is already playing towards it.
    NextScenarioStep,
    /// The forward button of a presenter's remote. Like `NextScenarioStep`, but it also leaves an unsolved puzzle.
    Forward,
    /// Its other button. From the start of a lesson it goes to the one before.
    Backward,
    PreviousScenarioStep,
    /// Take back what the lesson didn't plan.
    BackToLesson,
    /// To the scenario's end at once.
    RunToEnd,
    Select(ServerId),
    /// Open or close the menu of something on the stage.
    Menu(Option<Target>),
    Open(Option<Dialog>),
    Show(Panel),
    Hide(Panel),
    KillSelected,
    FreezeSelected,
    Language(Lang),
    /// Only the picture, or everything.
    Classroom,
    /// Open or close the sheet of tools.
    Tools,
    /// Close what lies on the picture, or else go back to the stage.
    Escape,
    View(ViewAction),
    /// Reconfigure: servers that join (or change their role), and servers that leave.
    Members {
        join: Vec<(ServerId, MemberKind)>,
        leave: Vec<ServerId>,
    },
    Film(Filming),
    /// The presenter's window.
    Notes,
    /// Open the run so far in the lesson editor.
    Record,
    OpenFile(String),
    /// Search for a short run in which this rule or bug loses a write.
    Search(Option<BrokenRule>, Option<PublishedBug>),
    /// End the search without a result.
    CancelSearch,
    /// A black screen while a class is taught, and back.
    Black,
    /// Start or cancel the lasso.
    Lasso,
    Time(TimeAction),
    Live(LiveAction),
    Dismiss,
    /// The stage has this size now.
    Resize(f64, f64),
    /// There was time to read: a lesson that plays by itself goes on.
    Continue,
}

#[derive(Clone, Debug, PartialEq)]
pub enum TimeAction {
    /// Play on to a goal at once.
    Until(Goal),
    /// Let so many simulated seconds pass at once.
    Skip(u32),
    /// Stop on the way.
    Stop,
    Branch(u32),
    Undo,
    Mark,
    Rename(usize, String),
    Unmark(usize),
    GoMark(usize),
    /// Compare the current branch with another one.
    Compare(u32),
    /// Go to a moment of a branch.
    Go(u32, u64),
    /// Look at a place of the timeline, from 0 to 1, without going there.
    Hover(Option<f32>),
    /// A file or a text that was pasted.
    Import(String),
    /// The typed text is not a zxid.
    NoZxid(String),
    /// The browser can't make a picture, and why.
    PictureFailed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Filming {
    /// Film so many seconds from here on.
    Start(u32),
    /// That is enough: save what there is.
    Enough,
    Drop,
    /// It is saved: length in tenths of a second, and bytes.
    Saved(u32, usize),
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LiveAction {
    Open,
    /// Steps have arrived.
    Received(Vec<u8>),
    /// The servers are still being built.
    Coming,
    /// The request for steps has no response.
    Unanswered,
    /// The request for steps is still waiting for its response, after a long time.
    Overdue,
    /// No steps have arrived, with the server's reason if there is one.
    Failed(String),
    /// A command was refused for this reason.
    Refused(String),
    OpenFile(Vec<u8>),
    /// Go to the newest step, and keep up with it.
    Follow,
    /// Play the last change again.
    Replay,
    /// Start a simulation from this moment.
    WhatIf,
    Restart,
    /// Open the deployment of this moment in Explore.
    Explore,
    /// Make one write, to see whether it reaches the disks.
    Probe,
    /// The response to a question, or the error that the server sent.
    Answered(LookupTopic, Result<Vec<u8>, String>),
    /// Show only the hosts whose address has this text, or the session with this id.
    FindClient(String),
    /// Show more rows of the table of hosts.
    MoreHosts,
    /// Show this znode in the tree, with its details.
    ShowZnode(String),
    /// Show the servers at this time, in milliseconds since 1970.
    ShowTime(i64),
}

impl From<TreeAction> for Action {
    fn from(action: TreeAction) -> Action {
        Action::View(ViewAction::Tree(action))
    }
}
