use super::*;
use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

fn ask(address: SocketAddr, word: &str) -> String {
    let mut socket = TcpStream::connect(address).unwrap();
    socket.write_all(word.as_bytes()).unwrap();
    io::read_to_string(socket).unwrap()
}

#[test]
fn members_stop_and_restart_in_any_order() {
    let mut ensemble = EnsembleBuilder::new(3).observers(1).start().unwrap();
    assert!(ask(ensemble.address(4).unwrap(), "srvr").contains("Mode: observer"));

    for id in [3, 3, 1] {
        ensemble.stop(id).unwrap();
        assert!(TcpStream::connect(ensemble.address(id).unwrap()).is_err());
    }
    assert!(matches!(ensemble.wait_for_leader(), Err(Error::NoQuorum)));

    for id in [2, 1, 4, 3] {
        ensemble.restart(id).unwrap();
    }
    let leader = ensemble.wait_for_leader().unwrap();
    assert!(ask(ensemble.address(leader).unwrap(), "srvr").contains("Mode: leader"));
}

#[test]
fn a_quorum_is_lost_and_restored() {
    let mut ensemble = EnsembleBuilder::new(3).observers(1).start().unwrap();
    assert!(matches!(ensemble.expire_session(7), Err(Error::UnknownSession(7))));

    ensemble.lose_quorum().unwrap();
    let running: Vec<usize> = (1..=4).filter(|id| ensemble.is_running(*id).unwrap()).collect();
    assert!(matches!(running[..], [_, 4]), "{running:?}");
    assert!(running.iter().all(|id| ask(ensemble.address(*id).unwrap(), "srvr").contains("not currently serving")));

    ensemble.restore_quorum().unwrap();
    assert!(ensemble.addresses().into_iter().all(|address| ask(address, "srvr").contains("Mode:")));
}

#[test]
fn one_voter_is_standalone_and_its_data_is_deleted() {
    let ensemble = EnsembleBuilder::new(1).setting("maxSessionTimeout", 12_345).start().unwrap();
    assert!(ask(ensemble.address(1).unwrap(), "srvr").contains("Mode: standalone"));
    let settings = ask(ensemble.address(1).unwrap(), "conf");
    assert!(settings.contains("maxSessionTimeout=12345"), "{settings}");

    let data = settings.lines().find_map(|line| line.strip_prefix("dataDir=")).unwrap();
    assert!(std::fs::exists(data).unwrap());
    drop(ensemble);
    assert!(!std::fs::exists(data).unwrap());
}

#[test]
fn mistakes_are_named() {
    assert!(matches!(Ensemble::start(0), Err(Error::Size { .. })));
    assert!(matches!(EnsembleBuilder::new(3).observers(usize::MAX).start(), Err(Error::Size { .. })));
    assert!(matches!(EnsembleBuilder::new(1).setting("dataDir", "x").start(), Err(Error::ReservedSetting(_))));
    assert!(matches!(Ensemble::start(1).unwrap().stop(0), Err(Error::UnknownServer { id: 0, size: 1 })));

    let error = EnsembleBuilder::new(3).setting("tickTime", "soon").start().unwrap_err().to_string();
    assert!(error.contains("tickTime") && error.contains("soon"), "{error}");
}

#[test]
fn a_stopped_server_frees_its_directory_and_its_memory() {
    let (folder, port) = (tempfile::tempdir().unwrap(), FreePort::find().unwrap());
    let (file, data) = (folder.path().join("zoo.cfg"), folder.path().to_string_lossy().replace('\\', "/"));
    let ports = format!("clientPortAddress=127.0.0.1\nclientPort={}\nadmin.enableServer=false", port.address().port());
    std::fs::write(&file, format!("dataDir={data}\n{ports}")).unwrap();

    for _ in 0..2 {
        let mut server = Server::start(&file).unwrap();
        server.wait_until_ready().unwrap();
        assert_eq!(server.client_port(), Some(port.address().port()));
        assert!(matches!(Server::start(&file), Err(Error::Server(_))), "the directory is in use");

        let (context, _open) = (Arc::downgrade(&server.context), TcpStream::connect(port.address()).unwrap());
        server.stop().unwrap();
        server::wait_for(|| Ok((context.strong_count() == 0).then_some(()))).unwrap();
    }
}
