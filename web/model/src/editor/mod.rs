//! The lesson editor. A draft is a recording, and passages that end at some of its moments. The page plays the
//! recording like free mode, and each command becomes a step of it.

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
