//! The lab: Zebu's consensus core, animated. `app`, `browser`, `components`, `root` and the pages of `handout` and
//! `protocol_comparison` need a browser. Everything else is plain data and is tested natively.

pub mod action;
pub mod app;
pub mod browser;
pub mod charts;
pub mod choices;
pub mod components;
pub mod course;
pub mod drawing;
pub mod editor;
pub mod explore;
pub mod handout;
pub mod history;
pub mod live;
pub mod pictures;
pub mod protocol_comparison;
pub mod puzzle;
pub mod root;
pub mod scenarios;
pub mod scene;
pub mod server_settings;
pub mod sharing;
pub mod state;
pub mod storyboard;
pub mod texts;
pub mod world;
