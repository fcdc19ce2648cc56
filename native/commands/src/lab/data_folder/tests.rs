use super::*;
use bytes::BytesMut;
use std::fs;
use std::path::Path;
use zebu_core::sim::World;
use zebu_core::sim::origin::{Assumption, Moment};
use zebu_protocol::disk::names::Compression;
use zebu_protocol::disk::txn_log;
use zebu_protocol::id::{Epoch, SessionId, Zxid};
use zebu_protocol::time::Instant;
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};
use zebu_server::store::snapshots;

const MEMBERS: &str = "server.10=a:1:2\nserver.20=b:1:2\nserver.30=c:1:2\nserver.5=d:1:2:observer\n";

/// Writes a data directory whose log creates `count` znodes and ends with an incomplete record.
fn folder(dir: PathBuf, id: Option<i64>, epoch: i64, count: u32, config: &'static str) -> PathBuf {
    let files = dir.join("version-2");
    fs::create_dir_all(&files).unwrap();
    if let Some(id) = id {
        fs::write(dir.join("myid"), format!("{id}\n")).unwrap();
    }
    let mut tree = Tree::new();
    tree.install_config(config.into(), 0, 0);
    snapshots::write(&files, &tree, Compression::None).unwrap();
    let mut log = BytesMut::new();
    txn_log::put_header(&mut log);
    for n in 1..=count + 1 {
        let header = TxnHeader { session: SessionId(1), cxid: 1, zxid: Zxid::new(Epoch(epoch), n), time_ms: 1 };
        let (path, acl) = (format!("/n{n}"), Acl::open());
        let body = TxnBody::Create { v2: false, path, data: None, acl, ephemeral: false, parent_cversion: n as i32 };
        txn_log::put_record(&mut log, &Txn { header, body, digest: None }.encode());
    }
    fs::write(files.join(format!("log.{:x}", Zxid::new(Epoch(epoch), 1).0)), &log[..log.len() - 9]).unwrap();
    dir
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let files = fs::read_dir(dir.join("version-2")).unwrap().map(|entry| entry.unwrap().path());
    files.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

fn origin(folders: &[PathBuf]) -> Result<Origin, DataFolderError> {
    ensemble(folders).map(|(origin, _)| origin)
}

fn ends(origin: &Origin) -> Vec<(i64, u32)> {
    origin.servers.iter().map(|s| (s.id.0, s.entries.last().unwrap().0.counter())).collect()
}

fn assert_serves(origin: &Origin, znodes: usize) {
    let mut world = World::from_origin(origin, 1).unwrap();
    world.run_until(Instant(5_000_000));
    assert!(world.is_agreed(), "{}", world.summary());
    assert_eq!((world.checks().first(), world.znode_count()), (None, origin.servers.len() * (znodes + 4)));
}

#[test]
fn a_standalone_folder_becomes_three_servers_and_stays_unchanged() {
    let root = tempfile::tempdir().unwrap();
    let dir = folder(root.path().join("data"), None, 0, 700, "");
    let before = contents(&dir);
    for path in [dir.join("version-2"), dir.clone()] {
        let origin = origin(&[path]).unwrap();
        assert_eq!(ends(&origin), [(1, 700), (2, 700), (3, 700)]);
        assert_serves(&origin, 700);
    }
    assert_eq!(contents(&dir), before);
}

#[test]
fn members_without_a_folder_get_the_newest_data() {
    let root = tempfile::tempdir().unwrap();
    let dirs = [(10, 290), (20, 300)].map(|(id, n)| folder(root.path().join(id.to_string()), Some(id), 1, n, MEMBERS));
    let origin = origin(&dirs).unwrap();
    assert_eq!(ends(&origin), [(5, 300), (10, 290), (20, 300), (30, 300)]);
    assert_eq!(origin.servers[0].kind, MemberKind::Observer);
    assert_serves(&origin, 300);
}

#[test]
fn a_configuration_gives_members_timing_and_the_log_directory() {
    let root = tempfile::tempdir().unwrap();
    let at = |name: &str| root.path().join(name);
    folder(at("data"), Some(20), 1, 5, "");
    fs::create_dir_all(at("log/version-2")).unwrap();
    fs::rename(at("data/version-2/log.100000001"), at("log/version-2/log.100000001")).unwrap();
    fs::write(at("zoo.cfg.dynamic"), MEMBERS).unwrap();
    for members in [MEMBERS, "dynamicConfigFile=zoo.cfg.dynamic"] {
        let text = format!("dataDir=data\ndataLogDir=log\ntickTime=700\nsyncLimit=3\noraclePath=x\n{members}");
        fs::write(at("zoo.cfg"), text).unwrap();
        for path in ["zoo.cfg", "data", ""] {
            let origin = origin(&[at(path)]).unwrap();
            assert_eq!(ends(&origin), [(5, 5), (10, 5), (20, 5), (30, 5)]);
            assert_eq!((origin.tick_ms, origin.sync_limit), (700, 3));
        }
    }
}

#[test]
fn the_simulation_has_the_real_ids_hosts_weights_and_timeouts() {
    let root = tempfile::tempdir().unwrap();
    let dir = folder(root.path().join("data"), Some(20), 1, 5, "");
    let text = format!("dataDir=data\ncnxTimeout=700\n{MEMBERS}group.1=10:20:30\nweight.30=0\n");
    fs::write(root.path().join("zoo.cfg"), text).unwrap();

    let (origin, settings) = ensemble(&[dir]).unwrap();
    let moment = Moment::of_disks(origin, &settings).unwrap();
    let deployment = moment.deployment();
    assert_eq!((deployment.servers[0].host.as_str(), deployment.timeouts.connect_ms), ("d", 700));
    assert!(moment.assumptions().contains(&Assumption::Copied([5, 10, 30].map(ServerId).into())));

    let mut world = World::from_moment(&moment, 1).unwrap();
    world.run_until(Instant(2_000_000));
    assert_eq!((world.leader(), world.checks().first()), (Some(ServerId(20)), None));
}

#[test]
fn errors_name_the_path_and_the_reason() {
    let root = tempfile::tempdir().unwrap();
    let at = |name: &str| root.path().join(name);
    for (name, id) in [("good", 10), ("stranger", 7), ("damaged", 20)] {
        folder(at(name), Some(id), 1, 5, MEMBERS);
    }
    fs::write(at("damaged/version-2/snapshot.0"), "garbage").unwrap();
    fs::write(at("empty.cfg"), "").unwrap();
    fs::write(at("tick.cfg"), "dataDir=good\ntickTime=0").unwrap();
    for (name, reason) in [
        ("missing", "not a data directory"),
        ("good", "both belong to server 10"),
        ("stranger", "not a member"),
        ("damaged", "zebu data verify"),
        ("empty.cfg", "dataDir must be"),
        ("tick.cfg", "tickTime"),
    ] {
        let error = origin(&[at("good"), at(name)]).unwrap_err().to_string();
        assert!(error.contains(name) && error.contains(reason), "{error}");
    }
    assert!(matches!(origin(&[]), Err(DataFolderError::NoFolder)));
}

#[test]
fn a_copy_is_read_although_its_configuration_names_the_original() {
    for (data, log) in [("data", "log"), ("", "log"), ("data", "data"), ("", "")] {
        let root = tempfile::tempdir().unwrap();
        let (original, copy) = (root.path().join("original"), root.path().join("copy"));
        let text = format!("dataDir={0}/data\ndataLogDir={0}/log\n", original.display());
        for (top, data, log, count) in [(&original, "data", "log", 9), (&copy, data, log, 5)] {
            let from = folder(top.join(data), None, 1, count, "").join("version-2");
            let to = top.join(log).join("version-2");
            fs::create_dir_all(&to).unwrap();
            fs::rename(from.join("log.100000001"), to.join("log.100000001")).unwrap();
            fs::write(top.join("zoo.cfg"), &text).unwrap();
        }
        assert_eq!(FolderSettings::find(&copy).unwrap().folders.snapshots, copy.join(data).join("version-2"));
        assert_eq!(ends(&origin(&[copy]).unwrap())[0], (1, 5), "{data:?}, {log:?}");
        assert_eq!(ends(&origin(&[original]).unwrap())[0], (1, 9));
    }
}
