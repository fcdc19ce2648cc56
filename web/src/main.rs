//! The lab in the browser. It shows `zebu-lab-model`, which has the state and all tests that need no browser.

mod app;
mod browser;
mod pages;
mod widgets;

fn main() {
    app::root::start();
}
