//! Turns the moves of a search into a run, in which the simulator checks them again.

use super::Move;
use super::state::SERVERS;
use crate::scenario::{Condition, Player, Run, RunAction, RunStep, Setup, Text};
use crate::sim::command::{ClientId, Command, DiskDamage, Operation};
use crate::sim::fault::{Fault, TimerAct};
use crate::sim::spec::WorldSpec;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;

const CLIENT: ClientId = ClientId(0);

/// Executes what is due, without letting time pass.
const SETTLE: RunAction = RunAction::Run { ms: 0 };

/// The `opening` leads to the state in which the search began. `None` unless the simulator finds a violation too.
pub(super) fn confirmed_run(spec: WorldSpec, opening: &[Move], moves: &[Move]) -> Option<Run> {
    let run = run(spec, opening, moves);
    let mut player = Player::of(run.clone());
    player.run_to_end().ok()?;

    let violated = player.world().view().checks.into_iter().find(|check| check.broken.is_some())?;
    let mut steps = run.steps().to_vec();
    steps.push(RunAction::Expect(Condition::Broken(violated.name.to_string())).into());
    Some(run.with_steps(steps))
}

/// Each of the `moves` is a passage. The `opening` has no captions.
pub(super) fn run(spec: WorldSpec, opening: &[Move], moves: &[Move]) -> Run {
    let mut steps: Vec<RunStep> = Vec::new();
    for server in SERVERS {
        steps.push(operate(server, Operation::Stepwise).into());
    }
    steps.push(SETTLE.into());

    for event in opening {
        steps.extend(actions(*event).into_iter().map(RunStep::from));
    }
    for event in moves {
        let first = steps.len();
        steps.extend(actions(*event).into_iter().map(RunStep::from));
        steps[first].note = Some(caption(*event));
    }

    let title =
        Text { en: "A counterexample of the exhaustive search".into(), zh: "穷举搜索找到的反例".into() };
    Run::new(Setup::new(spec)).named("counterexample".into(), title, Text::default()).with_steps(steps)
}

fn actions(event: Move) -> Vec<RunAction> {
    let give = RunAction::Give;
    let mut actions = match event {
        Move::Deliver(from, to, port) => Vec::from([operate(to, Operation::Receive { from, port })]),
        Move::Sync(server) => Vec::from([operate(server, Operation::Sync)]),
        Move::Timeout(server) => Vec::from([give(Command::Fault(Fault::Timer { server, act: TimerAct::Fire }))]),
        // A client that stayed would try again.
        Move::Write(server) => Vec::from([
            give(Command::Connect { client: CLIENT, server }),
            SETTLE,
            give(Command::KillClient { client: CLIENT }),
        ]),
        Move::Crash(server) => {
            let commands =
                [Command::Fault(Fault::LoseTail { server }), Command::Kill { server }, Command::Restart { server }];
            commands.map(give).into()
        }
        Move::LoseDisk(server) => {
            let damage = Command::Damage { server, what: DiskDamage::Everything };
            [Command::Kill { server }, damage, Command::Restart { server }].map(give).into()
        }
        Move::Cut(a, b) => Vec::from([give(Command::Reset { a, b })]),
    };
    actions.push(SETTLE);
    actions
}

fn caption(event: Move) -> Text {
    use super::Port::{Election, Quorum};
    use alloc::format;

    let zh = match event {
        Move::Deliver(from, to, Election) => format!("服务器 {to} 收到服务器 {from} 的下一张选票。"),
        Move::Deliver(from, to, Quorum) => format!("服务器 {to} 收到服务器 {from} 的下一条消息。"),
        Move::Sync(server) => format!("服务器 {server} 的磁盘完成同步。"),
        Move::Timeout(server) => format!("服务器 {server} 的下一个计时器到期。"),
        Move::Write(server) => format!("客户端在服务器 {server} 上写入。"),
        Move::Crash(server) => format!("服务器 {server} 崩溃并重新启动。"),
        Move::LoseDisk(server) => format!("服务器 {server} 崩溃，并以空磁盘重新启动。"),
        Move::Cut(a, b) => format!("服务器 {a} 和 {b} 之间的连接断开。"),
    };
    Text { en: event.to_string(), zh }
}

fn operate(server: ServerId, what: Operation) -> RunAction {
    RunAction::Give(Command::Operate { server, what })
}
