//! What a user can do with one of the deployments on the page.

use super::drag::Drag;
use zebu_core::sim::deployment::Preset;
use zebu_lab_model::explore::designer::edit::{DeploymentEdit, SitePiece};
use zebu_lab_model::explore::designer::import::File;

#[derive(Clone)]
pub(super) enum ExploreMessage {
    Edit(DeploymentEdit),
    Preset(Preset),
    /// Opens or closes the settings of the server at this position.
    Select(usize),
    /// The same with a pointer, unless this ends a drag.
    Click(usize),
    /// An arrow key moves a piece to this site. The focus goes with it.
    Step(SitePiece, usize),
    /// Begins or cancels a drag.
    Hold(Option<Drag>),
    DragTo(i32, i32),
    Release,
    OpenImport,
    Type(String),
    ReadText,
    /// Nothing, if the browser can't read them.
    ReadFiles(Option<Vec<File>>),
    Compare,
    Remove,
    Save,
    Run,
}
