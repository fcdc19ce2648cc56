//! Turns the moves of a search into a scenario, in which the simulator checks them again.

use super::Move;
use crate::scenario::{Condition, Player, Scenario, Step, StepAction, Text};
use crate::sim::command::{ClientId, Command, DiskDamage, Operation};
use crate::sim::fault::{Fault, TimerAct};
use crate::sim::spec::WorldSpec;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;

const CLIENT: ClientId = ClientId(0);

/// Executes what is due, without letting time pass.
const SETTLE: StepAction = StepAction::Run { ms: 0 };

/// The `opening` leads to the state in which the search began. `None` unless the simulator finds a violation too.
pub(super) fn scenario(world: WorldSpec, opening: &[Move], moves: &[Move]) -> Option<Scenario> {
    let mut scenario = script(world, opening, moves);
    let mut player = Player::new(scenario.clone());
    player.run_to_end().ok()?;

    let broken = player.world().view().checks.into_iter().find(|check| check.broken.is_some())?;
    scenario.steps.push(step(StepAction::Expect(Condition::Broken(broken.name.to_string()))));
    Some(scenario)
}

pub(super) fn script(world: WorldSpec, opening: &[Move], moves: &[Move]) -> Scenario {
    let stepwise = (1..=3).map(|id| operate(ServerId(id), Operation::Stepwise));
    let actions = stepwise.chain([SETTLE]).chain(opening.iter().flat_map(|step| actions(*step)));
    let mut steps: Vec<_> = actions.map(step).collect();

    for event in moves {
        let first = steps.len();
        steps.extend(self::actions(*event).into_iter().map(step));
        steps[first].note = Some(caption(*event));
    }

    let title =
        Text { en: "A counterexample of the exhaustive search".into(), zh: "穷举搜索找到的反例".into() };
    Scenario { name: "counterexample".into(), title, about: Text::default(), world, challenge: None, steps }
}

fn actions(event: Move) -> Vec<StepAction> {
    let give = StepAction::ExactCommand;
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

fn operate(server: ServerId, what: Operation) -> StepAction {
    StepAction::ExactCommand(Command::Operate { server, what })
}

fn step(what: StepAction) -> Step {
    Step { note: None, predict: None, textbook: None, what }
}
