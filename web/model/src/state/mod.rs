//! The state of the page and every way to change it.
//!
//! [`State`] holds parts. A part owns its data, gets what else it needs as arguments, and returns what should happen.
//! It never sees `State`, and uses only what comes before it here:
//!
//! 1. `notice`, `effect`: what parts return.
//! 2. `playback`: the run, its player, and the view of its moment.
//! 3. `time_travel`: goals, branches and bookmarks.
//! 4. `welcome`, `puzzle`, `lesson`, `reading`, `live`, `what_if`, and the `mode` that holds one of them.
//! 5. `following`, `scene`, `layout`, `navigation`.
//! 6. `narration`, `question`, `lesson_text`, `saving`, `location`, `suggestion`, `tools`: functions over several parts.
//!
//! Above them, `queries` reads the parts for the page, and `control` passes actions to them.

mod command_input;
mod control;
mod effect;
mod error_texts;
mod experiment;
pub mod following;
mod layout;
mod lesson;
pub mod lesson_text;
pub mod live;
mod location;
mod lookups;
mod memory_limit;
mod mode;
mod narration;
mod navigation;
mod notice;
mod playback;
pub mod puzzle;
mod queries;
pub mod question;
mod reading;
mod saving;
mod scene;
pub mod suggestion;
mod time_travel;
mod timed_faults;
mod tools;
pub mod welcome;
pub mod what_if;

#[cfg(test)]
mod caption_tests;
#[cfg(test)]
mod controls_tests;
#[cfg(test)]
mod exam_tests;
#[cfg(test)]
mod experiment_tests;
#[cfg(test)]
mod failure_link_tests;
#[cfg(test)]
mod free_mode_tests;
#[cfg(test)]
mod headline_tests;
#[cfg(test)]
mod interruption_tests;
#[cfg(test)]
mod lesson_tests;
#[cfg(test)]
mod live_tests;
#[cfg(test)]
mod memory_limit_tests;
#[cfg(test)]
mod menu_tests;
#[cfg(test)]
mod narration_tests;
#[cfg(test)]
mod navigation_tests;
#[cfg(test)]
mod notice_tests;
#[cfg(test)]
mod outcome_tests;
#[cfg(test)]
mod panels_tests;
#[cfg(test)]
mod settings_tests;
#[cfg(test)]
mod stepping_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod time_travel_tests;
#[cfg(test)]
mod tools_tests;
#[cfg(test)]
mod tour_tests;
#[cfg(test)]
mod truth_tests;
#[cfg(test)]
mod wall_tests;
#[cfg(test)]
mod wave_tests;
#[cfg(test)]
mod welcome_tests;
#[cfg(test)]
mod wording_tests;

pub use layout::OpenPanels;
pub use location::{Screen, ScreenPosition};
pub use mode::Mode;
pub use navigation::Onward;
pub use notice::Notice;
pub use reading::Pause;
pub(crate) use saving::MAX_EDITED_MOMENT;
pub use saving::RecordedRun;

use crate::action::view_options::ViewOptions;
use crate::action::{Dialog, Target};
use crate::settings::{free_setup, new_world};
use crate::state::following::Following;
use crate::state::layout::PageLayout;
use crate::state::navigation::Navigation;
use crate::state::playback::Playback;
use crate::state::scene::SceneMemory;
use crate::state::time_travel::TimeTravel;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::shrink::Search;

/// The size of the picture until the page has measured it.
const FIRST_SIZE: (f64, f64) = (1152.0, 600.0);

pub struct State {
    pub playback: Playback,
    pub time: TimeTravel,
    pub mode: Mode,
    pub following: Following,
    scene: SceneMemory,
    pub layout: PageLayout,
    pub navigation: Navigation,
    /// The search for a lost write, while it goes on.
    search: Option<Search>,

    pub view_options: ViewOptions,
    pub texts: Rc<Texts>,
    /// The server that inspector and tree show.
    pub selected: ServerId,
    /// The server, link or message whose menu is open.
    pub menu: Option<Target>,
    pub dialog: Option<Dialog>,
    pub notice: Option<Notice>,
    pub size: (f64, f64),
    pub lasso: bool,
}

impl State {
    /// The page as it opens: free mode, playing.
    pub fn new(lang: Lang) -> State {
        State {
            playback: Playback::new(free_setup(new_world())),
            time: TimeTravel::default(),
            mode: Mode::Free,
            following: Following::default(),
            scene: SceneMemory::default(),
            layout: PageLayout::default(),
            navigation: Navigation::default(),
            search: None,
            view_options: ViewOptions::default(),
            texts: Texts::load(lang),
            selected: ServerId(1),
            menu: None,
            dialog: None,
            notice: None,
            size: FIRST_SIZE,
            lasso: false,
        }
    }
}
