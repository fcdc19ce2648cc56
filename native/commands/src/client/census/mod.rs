//! The *census*: who the clients of an ensemble are, and where its tree is large. Each server is asked in the best way
//! that it has.
//!
//! ```text
//! let informants = vec![census.informant(id, contact, login), …];
//! let table = census::testimonies(&informants, Question::Hosts).await.table();
//! ```
//!
//! A Zebu server answers the commands `hosts` and `subtrees` (`informant.rs`). For any other, `words.rs` pieces the same
//! answer together from four-letter words (`reports.rs`), and `walk.rs` reads the tree in a session.

mod informant;
mod reports;
mod reused;
mod survey;
mod walk;
mod words;

pub use informant::{Census, Informant};
pub use reused::Reused;
pub use survey::{CensusQuestion, find_session, subtrees, testimonies};
pub use walk::request;
