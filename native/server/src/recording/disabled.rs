//! Replaces the recorder in builds without the feature `recording`. Such builds refuse `recording.dir`.

use crate::config_file::ZooCfg;
use zebu_protocol::effect::Effect;
use zebu_protocol::input::Input;
use zebu_protocol::server::Server;
use zebu_protocol::space::Room;
use zebu_protocol::time::Now;

/// A recorder that can't exist.
pub enum Recorder {}

impl Recorder {
    /// Always `None`.
    pub fn start<R>(_: &ZooCfg, _: &Server<R>, _: Now, _: &[Effect]) -> Option<Recorder> {
        None
    }

    /// Can't be called.
    pub fn input(&mut self, _: Now, _: &Input) {
        match *self {}
    }

    /// Can't be called.
    pub fn room(&mut self, _: Room) {
        match *self {}
    }

    /// Can't be called.
    pub fn end_batch<R>(&mut self, _: &Server<R>, _: Now, _: &[Effect]) {
        match *self {}
    }
}
