//! Builds scenarios step by step, so that a test can vary roles and orders.

use serde_json::{Value, json};
use zebu_core::compare::AnyWorld;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Player, Run, RunAction, RunStep, Setup, Text};

/// A scenario that is being written.
pub struct Script {
    setup: Setup,
    steps: Vec<RunStep>,
    writes: usize,
}

/// The selector of these servers.
pub fn at(servers: &[u8]) -> String {
    servers.iter().map(u8::to_string).collect::<Vec<_>>().join(",")
}

impl Script {
    /// Five stopped machines, which elect like real servers. `world` has further options.
    pub fn new(mut world: Value) -> Script {
        world["start"] = json!("none");

        let setup = Setup::new(serde_json::from_value(world).unwrap());
        Script { setup, steps: Vec::new(), writes: 0 }
    }

    /// An ensemble of these voters, after one write.
    pub fn running(world: Value, voters: &[u8]) -> Script {
        let mut script = Script::new(world);
        script.start_with(voters, voters).write(voters);
        script
    }

    /// Adds what a scenario file has under `do`.
    pub fn step(&mut self, step: Value) -> &mut Script {
        let action: RunAction = serde_json::from_value(step.clone()).unwrap_or_else(|error| panic!("{step}: {error}"));
        self.steps.push(action.into());
        self
    }

    /// Adds what a scenario file has under `press`: a command that may name servers by their role.
    pub fn press(&mut self, action: Value) -> &mut Script {
        self.step(json!({ "press": action }))
    }

    pub fn run(&mut self, ms: u32) -> &mut Script {
        self.step(json!({ "run": { "ms": ms } }))
    }

    pub fn until(&mut self, condition: Value) -> &mut Script {
        self.step(json!({ "until": { "condition": condition, "within_ms": 30_000 } }))
    }

    pub fn expect(&mut self, condition: Value) -> &mut Script {
        self.step(json!({ "expect": condition }))
    }

    pub fn stop(&mut self, servers: &[u8]) -> &mut Script {
        self.press(json!({ "kill": at(servers) })).run(100)
    }

    pub fn start(&mut self, servers: &[u8]) -> &mut Script {
        self.press(json!({ "restart": at(servers) })).run(1000)
    }

    pub fn operate(&mut self, servers: &[u8], what: Value) -> &mut Script {
        self.press(json!({ "operate": { "server": at(servers), "what": what } }))
    }

    pub fn start_with(&mut self, servers: &[u8], voters: &[u8]) -> &mut Script {
        self.operate(servers, json!({ "configure": { "voters": voters } })).start(servers)
    }

    /// These servers serve, get a new write, and have all earlier ones.
    pub fn write(&mut self, servers: &[u8]) -> &mut Script {
        self.writes += 1;
        let exists = |n| json!({ "exists": { "at": at(servers), "path": format!("/w{n}") } });
        let all: Vec<Value> = (1..=self.writes).map(exists).collect();
        let line = format!("create /w{}", self.writes);

        self.until(json!({ "serving": at(servers) }));
        self.press(json!({ "connect": { "client": "W", "server": servers[0] } }));
        self.press(json!({ "ask": { "client": "W", "line": line } })).run(300);
        self.until(json!({ "all": all })).press(json!({ "kill-client": "W" }))
    }

    /// Plays the scenario. A failure prints it as a file for `zebu scenario run`.
    pub fn play(&self) {
        self.count_events();
    }

    /// Plays the script, and returns how many events that took.
    pub fn count_events(&self) -> u64 {
        self.play_with_apache(&[])
    }

    /// Plays it with Apache's election on these servers, and returns how many events that took.
    pub fn play_with_apache(&self, apache: &[u8]) -> u64 {
        let run = Run::new(self.setup.clone())
            .named("test".into(), Text::default(), Text::default())
            .with_steps(self.steps.clone());

        let mut player = Player::of(run);
        if let AnyWorld::ZooKeeper(world) = player.world_mut() {
            for server in apache {
                world.install_apache(ServerId((*server).into()));
            }
        }
        let result = player.run_to_end();
        assert_eq!(
            (player.world().violated(), result),
            (None, Ok(())),
            "\n{}",
            zebu_scenario_file::write(player.run())
        );
        player.world().events()
    }
}
