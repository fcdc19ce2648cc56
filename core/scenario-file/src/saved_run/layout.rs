//! Where the servers of a saved run stand.

use zebu_core::id::ServerId;

/// The layout of the servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Geometry {
    /// Along an ellipse.
    #[default]
    Ring,
    /// The leader above, all others in a row.
    Row,
    /// In two or three datacentres.
    Centres,
}

impl Geometry {
    /// All of them, in the order in which they are offered.
    pub const ALL: [Geometry; 3] = [Geometry::Ring, Geometry::Row, Geometry::Centres];

    /// Its name in addresses and texts.
    pub fn name(self) -> &'static str {
        match self {
            Geometry::Ring => "ring",
            Geometry::Row => "row",
            Geometry::Centres => "centres",
        }
    }

    /// The geometry of this name.
    pub fn named(name: &str) -> Option<Geometry> {
        Geometry::ALL.into_iter().find(|g| g.name() == name)
    }
}

/// The layout of the servers: its geometry, and dragged servers, in thousandths of width and height.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Places {
    /// The geometry.
    pub geometry: Geometry,
    /// Dragged servers.
    pub moved: Vec<(ServerId, u16, u16)>,
}
