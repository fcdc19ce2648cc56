//! Puts the address of a run together. It checks nothing: [`Route::parse`](super::Route::parse) names what is wrong.

use std::fmt::Display;
use zebu_scenario_file::saved_run::ADDRESS_PREFIX;

/// An address from `#` on, which can get further options.
pub(super) struct AddressWriter(String);

impl AddressWriter {
    /// The question mark tells free mode from the first screen.
    pub fn free() -> AddressWriter {
        AddressWriter("#/?".into())
    }

    pub fn lesson(name: &str) -> AddressWriter {
        AddressWriter(format!("#/s/{name}"))
    }

    pub fn saved(link: &str) -> AddressWriter {
        AddressWriter(format!("{ADDRESS_PREFIX}{link}"))
    }

    pub fn exercise(lesson: &str, seed: u64) -> AddressWriter {
        AddressWriter(format!("#/turn/{lesson}?seed={seed}"))
    }

    /// Continues an address, which may have options already.
    pub fn after(address: String) -> AddressWriter {
        AddressWriter(address)
    }

    /// Adds `key=value`, if there is a value.
    pub fn value(&mut self, key: &str, value: Option<impl Display>) {
        if let Some(value) = value {
            self.option(&format!("{key}={value}"));
        }
    }

    /// Adds `key`, if it is on.
    pub fn flag(&mut self, key: &str, is_on: bool) {
        if is_on {
            self.option(key);
        }
    }

    /// Adds an option as it is.
    pub fn option(&mut self, option: &str) {
        match self.0.split_once('?') {
            None => self.0.push('?'),
            Some((_, "")) => {}
            Some(_) => self.0.push('&'),
        }
        self.0.push_str(option);
    }

    pub fn finish(self) -> String {
        self.0
    }
}
