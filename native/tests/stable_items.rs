//! The items of the libraries that are stable: those on the front pages of `zebu-core` and `zebu-server`, and in the
//! manual. This file uses them as another project would. If a change breaks it, that needs a step in the changelog.
#![expect(dead_code, reason = "it is enough that these functions compile")]

use bytes::{Bytes, BytesMut};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use zebu_core::client_conn::{ClientConn, ClientConnEffect};
use zebu_core::config::{self, Config, TextError};
use zebu_core::disk_integrity::DiskIntegrity;
use zebu_core::effect::{Effect, Effects, Record, ToClient};
use zebu_core::id::{ClientConnId, ConnId, Epoch, Lsn, ServerId, SessionId, Zxid};
use zebu_core::input::{HistoryFault, Input, Submission};
use zebu_core::processor::{ReadState, Requester};
use zebu_core::server::{ReadStore, Recovered, Server, Unshared};
use zebu_core::stream::{Decoder, FormatError};
use zebu_core::time::{Instant, Now};
use zebu_core::tree::Tree;
use zebu_core::wire::client::Request;
use zebu_core::wire::frame::split_frame;
use zebu_core::wire::notification::Notification;
use zebu_core::wire::peer::PeerMsg;
use zebu_server::{Ensemble, EnsembleBuilder, Error, TlsFiles};

fn start(tree: Tree, entries: Vec<(Zxid, Bytes)>, effects: &mut Effects) -> Result<Server<Unshared>, TextError> {
    let config = Config::new(ServerId(1), config::Ensemble::parse("")?);
    let now = Now { mono: Instant::ZERO, wall_ms: 0 };
    let (accepted, current, snapshot) = (Epoch(1), Epoch(1), Zxid::ZERO);
    let integrity = if entries.is_empty() { DiskIntegrity::lost(Zxid::ZERO) } else { DiskIntegrity::Intact };
    let recovered = Recovered { accepted, current, tree, snapshot, entries, integrity, ..Recovered::empty() };

    Server::start(config.clone(), 7, Recovered::empty(), Unshared::default(), now, effects);
    Ok(Server::start_with_lineage(config, 7, recovered, None, Unshared::default(), now, effects))
}

fn drive<R: ReadStore>(server: &mut Server<R>, now: Now, input: Input) -> (Option<Instant>, bool, ServerId) {
    server.offer_disk(Zxid::ZERO);
    server.step(now, input, &mut Effects::new());
    let _: &mut R = server.store_mut();
    (server.next_deadline().map(|deadline| deadline.0), server.status().serving, server.status().vote.leader)
}

fn answer_effect(effect: Effect) -> Option<Input> {
    Some(match effect {
        Effect::Store { lsn: Lsn(number), record: _ } => Input::Synced { upto: Lsn(number) },
        Effect::Compact { upto } => Input::Compacted { upto },
        Effect::Notify { to, notification: Notification { .. } } => Input::Refused { by: to },
        Effect::Dial { to } => Input::DialFailed { to },
        Effect::Send { conn, msg } => Input::Packet { conn, msg },
        Effect::SendHistory { conn, request: _ } => Input::HistoryFailed { conn, why: HistoryFault::NotThere },
        Effect::Drop { conn, why: _ } => Input::Closed { conn },
        Effect::ToClient { conn, msg: _ } => Input::Submit { conn, request: Submission::Gone },
        Effect::Serving(Some(_) | None) | Effect::Report(_) | Effect::Halt(_) => Input::Tick,
        _ => return None,
    })
}

fn other_inputs(peer: ServerId, conn: ConnId, notification: Notification, msg: PeerMsg) -> Vec<Input> {
    vec![
        Input::Notification { from: peer, notification },
        Input::ElectionConnected { with: peer },
        Input::Accepted { conn },
        Input::Connected { to: peer, conn },
        Input::Packet { conn, msg },
        Input::Progress { conn },
        Input::HistorySent { conn, upto: Zxid::ZERO },
        Input::StorageFailed { what: String::new() },
        Input::Touched { sessions: vec![SessionId(1)] },
    ]
}

fn is_no_transaction(record: &Record) -> bool {
    matches!(record, Record::AcceptedEpoch(_) | Record::CurrentEpoch(_) | Record::Membership(_) | Record::DiskIntact)
}

fn serve_client(bytes: &mut BytesMut, msg: ToClient) -> Option<Vec<ClientConnEffect>> {
    let mut effects = Vec::new();
    let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
    conn.on_frame(split_frame(bytes, 1024).ok()??, &mut effects);
    conn.on_server(msg, &mut effects);
    Some(effects)
}

fn read(state: &mut ReadState, requester: Requester<'_>, request: &Request) -> impl Sized {
    ReadState::answer(state, requester, request)
}

fn read_stream(bytes: &[u8]) -> Result<bool, FormatError> {
    let mut decoder = Decoder::default();
    decoder.push(bytes);
    Ok(decoder.next_record()?.is_some())
}

fn embed_ensemble(folder: &Path) -> Result<Ensemble, Error> {
    let builder = EnsembleBuilder::new(3).observers(1).tls().in_folder(folder).setting("tickTime", 100);
    let mut ensemble = builder.start()?;
    let id: usize = ensemble.wait_for_leader()?;
    let _: (String, SocketAddr, bool) = (ensemble.connect_string(), ensemble.address(id)?, ensemble.is_running(id)?);
    let _: [Vec<SocketAddr>; 2] = [ensemble.addresses(), ensemble.secure_addresses()];
    let _: Option<[PathBuf; 4]> =
        ensemble.tls_files().map(|files: &TlsFiles| [files.ca(), files.cert(), files.key(), files.key_store()]);

    ensemble.stop(id)?;
    ensemble.restart(id)?;
    ensemble.kill(id)?;
    ensemble.lose_quorum()?;
    ensemble.restore_quorum()?;
    ensemble.expire_session(1_i64)?;
    ensemble.expire_all_sessions()?;
    Ensemble::start(3)
}

fn embed_server(zoo_cfg: &Path) -> Result<(), Error> {
    let mut server = zebu_server::Server::start(zoo_cfg)?;
    server.wait_until_ready()?;
    let _: Option<u16> = server.client_port();
    server.stop()
}

fn is_known(error: &Error) -> bool {
    matches!(
        error,
        Error::Server(_)
            | Error::Setup(_)
            | Error::Size { .. }
            | Error::ReservedSetting(_)
            | Error::UnknownServer { .. }
            | Error::UnknownSession(_)
            | Error::NoQuorum
            | Error::Timeout(_)
            | Error::Kerberos
            | Error::Panicked
    )
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

#[test]
fn each_type_and_variant_that_a_front_page_names_is_used_here() {
    let used: Vec<&str> = words(include_str!("stable_items.rs")).collect();
    for source in [include_str!("../../core/src/lib.rs"), include_str!("../server/src/lib.rs")] {
        let page: String = source.lines().filter(|line| line.starts_with("//!")).collect();
        let prose = page.split("```").step_by(2);
        let code = prose.flat_map(|text| text.split('`').skip(1).step_by(2));
        let names: Vec<&str> = code.flat_map(words).filter(|word| word.starts_with(char::is_uppercase)).collect();

        assert!(!names.is_empty());
        let missing: Vec<_> = names.iter().filter(|name| !used.contains(name)).collect();
        assert!(missing.is_empty(), "a front page makes these stable, so use them here: {missing:?}");
    }
}
