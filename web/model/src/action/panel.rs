//! The panels that open on demand.

/// A panel beside or below the picture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Panel {
    Clients,
    Faults,
    Members,
    /// The settings and states of a compared protocol.
    Protocol,
    Server,
    Logs,
    Events,
    Timeline,
    Figures,
    Checks,
    Display,
}

impl Panel {
    /// All panels, in the order of their buttons.
    pub const ALL: [Panel; 11] = [
        Panel::Clients,
        Panel::Faults,
        Panel::Members,
        Panel::Protocol,
        Panel::Server,
        Panel::Logs,
        Panel::Events,
        Panel::Timeline,
        Panel::Figures,
        Panel::Checks,
        Panel::Display,
    ];

    /// Its name in the browser's storage and in the keys of texts.
    pub fn name(self) -> &'static str {
        match self {
            Panel::Clients => "clients",
            Panel::Faults => "faults",
            Panel::Members => "members",
            Panel::Protocol => "protocol",
            Panel::Server => "server",
            Panel::Logs => "logs",
            Panel::Events => "events",
            Panel::Timeline => "timeline",
            Panel::Figures => "figures",
            Panel::Checks => "checks",
            Panel::Display => "display",
        }
    }
}
