//! The lesson editor. A draft is a recording, and passages that end at some of its moments. The page plays the
//! recording like free mode, and each command becomes a step of it. Only `page` and `browser_storage` need a browser.

pub mod draft;
pub mod edit;
pub mod lesson_file;
pub mod recording;
pub mod session;
pub mod storage;
#[cfg(test)]
mod tests;

pub use edit::Edit;
pub use session::Editor;

/// Whether the part of an address after `#` asks for the editor.
pub fn is_asked(hash: &str) -> bool {
    hash.split('?').next().is_some_and(|path| path.trim_end_matches('/') == "#/edit")
}
