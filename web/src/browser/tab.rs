//! What a tab keeps through a reload. Another tab, and the next visit, begin without it.

use web_sys::Storage;

#[derive(Clone, Copy)]
pub enum Switch {
    Classroom,
    /// The presenter's window is open.
    Notes,
}

impl Switch {
    pub fn is_on(self) -> bool {
        storage().and_then(|storage| storage.get_item(self.key()).ok()?).is_some_and(|value| value == "true")
    }

    pub fn set(self, is_on: bool) {
        if let Some(Err(why)) = storage().map(|storage| storage.set_item(self.key(), &is_on.to_string())) {
            super::log_error(&why);
        }
    }

    fn key(self) -> &'static str {
        match self {
            Switch::Classroom => "zebu-classroom",
            Switch::Notes => "zebu-notes",
        }
    }
}

/// A browser may refuse to store anything. A reload then begins anew.
fn storage() -> Option<Storage> {
    web_sys::window()?.session_storage().ok()?
}
