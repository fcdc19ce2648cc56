//! The lab itself: the stage, the captions, the timeline and the panels.

pub mod branch_diff;
pub mod caption;
pub mod faults;
pub mod interruption;
pub mod lesson_focus;
pub mod next_lesson;
pub mod panels;
pub mod puzzle;
pub mod question;
pub mod share;
pub mod stage;
pub mod stage_text;
pub mod timeline;
pub mod tree;
pub mod view_switch;
pub mod your_turn;
