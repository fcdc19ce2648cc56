//! The workload of a normal sweep: requests as people type them.

use crate::sim::World;
use crate::sim::command::{ClientId, Command};
use crate::sim::workload::{ClientPool, Workload, draw_gap, draw_leaves_and_moves};
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

/// Generates these requests.
#[derive(Clone)]
pub(crate) struct PlainWorkload {
    rng: Rng,
    /// How many of ten requests are writes.
    writes: u64,
    counter: u32,
    /// The largest number of bytes that are appended to a value.
    padding: u64,
    /// Draws that number.
    sizes: Rng,
}

impl Workload for PlainWorkload {
    fn boxed_clone(&self) -> Box<dyn Workload> {
        Box::new(self.clone())
    }

    fn rng(&mut self) -> &mut Rng {
        &mut self.rng
    }

    fn ask(&mut self, world: &mut World, client: ClientId, via: Option<ServerId>) {
        let line = self.line();
        let _ = world.command(&Command::Ask { client, line, via });
    }
}

impl PlainWorkload {
    /// Draws the clients of a seed. Up to `padding` bytes are appended to each value.
    pub fn draw(seed: u64, padding: u64) -> ClientPool {
        let sizes = Rng::new(seed).fork(89);
        let mut rng = Rng::new(seed).fork(79);
        let (gap, wanted, writes) = (draw_gap(&mut rng), rng.between(1, 5), rng.between(2, 9));
        let habits = draw_leaves_and_moves(&mut rng);
        ClientPool::new(PlainWorkload { rng, writes, counter: 0, padding, sizes }, wanted, gap, habits)
    }

    fn line(&mut self) -> String {
        self.counter += 1;
        let (n, key) = (self.counter, self.rng.below(6));
        if self.rng.below(10) >= self.writes {
            return match self.rng.below(10) {
                0 | 1 => format!("get -w /k{key}"),
                2 => format!("stat -w /k{key}"),
                3 => String::from("ls -w /"),
                4 => format!("get /k{key}"),
                5 => format!("sync /k{key}"),
                6 => format!("multiRead get /k{key} ; ls / ; get /k{}", self.rng.below(6)),
                7 => String::from("getAllChildrenNumber /"),
                _ => self.persistent_watch(key),
            };
        }
        let more = if self.padding == 0 { 0 } else { self.sizes.below(self.padding) as usize };
        match self.rng.below(12) {
            0..=4 => format!("set /k{key} v{n}{}", "+".repeat(more)),
            5 | 6 => format!("create /k{key} v{n}{}", "+".repeat(more)),
            7 => format!("create -e /e{key} v{n}"),
            8 => format!("create -e -s /q v{n}"),
            9 => format!("delete /k{key}"),
            10 => format!("delete /e{key}"),
            _ => format!("multi set /k{key} m{n} ; create /m{n}-{key} x ; delete /m{n}-{key}"),
        }
    }

    /// Adds or removes a persistent watch.
    fn persistent_watch(&mut self, key: u64) -> String {
        match self.rng.below(5) {
            0 | 1 => format!("addWatch -m PERSISTENT /k{key}"),
            2 => String::from("addWatch -m PERSISTENT /"),
            3 => String::from("addWatch -m PERSISTENT_RECURSIVE /"),
            _ => format!("removewatches -a /k{key}"),
        }
    }
}
