//! What the lab shows of a server that runs the paper's Zab.

use super::{PaperZab, PaperZabLeadership, PaperZabState};
use crate::compare::machine::MachineView;
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, Role, Stage};
use crate::sim::view::{LogCell, ProtocolFigures};
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;

pub(super) fn of(server: &PaperZab) -> MachineView {
    let disk = &server.disk;
    let (state, role, leader) = match &server.state {
        PaperZabState::Looking => (DisplayState::Looking, Role::Looking, None),
        PaperZabState::Leading(leadership) if leadership.established => {
            (DisplayState::Leading, Role::Leader, Some(server.id))
        }
        PaperZabState::Leading(_) => (DisplayState::Leading, Role::Prospective, Some(server.id)),
        PaperZabState::Following { leader, .. } => (DisplayState::Following, Role::Follower, Some(*leader)),
    };
    let epoch = match &server.state {
        PaperZabState::Leading(PaperZabLeadership { epoch: Some(epoch), .. }) => *epoch,
        _ => disk.current,
    };
    let phase = phase(&server.state);

    MachineView {
        state,
        role,
        stage: stage(phase),
        about: String::new(),
        facts: Vec::from([
            (Fact::PromisedEpoch, disk.promised.to_string()),
            (Fact::CurrentEpoch, disk.current.to_string()),
        ]),
        badge: None,
        beside: None,
        figures: ProtocolFigures::default(),
        crown: state == DisplayState::Leading,
        phase: Some(phase),
        epoch,
        promised: disk.promised,
        leader,
        serving: phase == PhaseName::Broadcast,
        log: log(server),
        void: Vec::new(),
        outstanding: outstanding(server),
        quorum: server.quorum(),
        rows: rows(server),
        clock: None,
    }
}

fn phase(state: &PaperZabState) -> PhaseName {
    match state {
        PaperZabState::Looking => PhaseName::Election,
        PaperZabState::Leading(leadership) if leadership.established => PhaseName::Broadcast,
        PaperZabState::Leading(leadership) if leadership.fixed => PhaseName::Synchronization,
        PaperZabState::Leading(_) => PhaseName::Discovery,
        PaperZabState::Following { phase, .. } => *phase,
    }
}

fn stage(phase: PhaseName) -> Stage {
    match phase {
        PhaseName::Election => Stage::Electing,
        PhaseName::Discovery => Stage::Discovery,
        PhaseName::Synchronization => Stage::Synchronising,
        PhaseName::Broadcast => Stage::Broadcast,
    }
}

fn log(server: &PaperZab) -> Vec<LogCell> {
    let txns = server.disk.history.iter().enumerate();
    txns.map(|(index, txn)| LogCell {
        zxid: txn.zxid,
        transaction: Arc::new(txn.write.transaction()),
        synced: true,
        acked: true,
        committed: index < server.delivered,
    })
    .collect()
}

/// The proposals of an established leader, each with the servers that have acknowledged it.
fn outstanding(server: &PaperZab) -> Vec<(Zxid, Vec<ServerId>)> {
    let PaperZabState::Leading(leadership) = &server.state else { return Vec::new() };
    if !leadership.established {
        return Vec::new();
    }
    server.undelivered_txns().iter().map(|txn| (txn.zxid, leadership.servers_with(txn.zxid).collect())).collect()
}

/// The last delivered write of each path.
fn rows(server: &PaperZab) -> Vec<(String, String, Zxid)> {
    let mut rows: BTreeMap<String, (String, Zxid)> = BTreeMap::new();
    for txn in server.delivered_txns() {
        rows.insert(txn.write.path.clone(), (txn.write.data.clone(), txn.zxid));
    }
    rows.into_iter().map(|(path, (data, zxid))| (path, data, zxid)).collect()
}
