use super::*;
use clap::Parser;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use zebu_server::config_file::ZooCfg;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: InitArgs,
}

const THREE: &str = "--servers 192.0.2.1,192.0.2.2,192.0.2.3";

fn init(dir: &Path, options: &str) -> Result<String, String> {
    init_with(dir, options.split_whitespace().map(PathBuf::from).collect())
}

fn join(dir: &Path, file: &Path, options: &str) -> Result<String, String> {
    let options = options.split_whitespace().map(PathBuf::from);
    init_with(dir, ["--join".into(), file.into()].into_iter().chain(options).collect())
}

fn init_with(dir: &Path, options: Vec<PathBuf>) -> Result<String, String> {
    let line =
        Line::try_parse_from(["init".into(), dir.into()].into_iter().chain(options)).map_err(|e| e.to_string())?;
    execute(&line.args)
        .map(|report| format!("{}\n{}", report.warnings.join("\n"), report.text))
        .map_err(|error| error.to_string())
}

fn load(dir: &Path) -> ZooCfg {
    let cfg = ZooCfg::load(&dir.join("zoo.cfg")).expect("valid");
    assert!(cfg.remarks.is_empty(), "{:?}", cfg.remarks);
    cfg
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut all = BTreeMap::new();
    for path in fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path()) {
        if path.is_dir() {
            all.extend(contents(&path));
        } else {
            all.insert(path.clone(), fs::read(path).expect("readable"));
        }
    }
    all
}

fn add_data(dir: &Path) {
    fs::create_dir_all(dir.join("data/version-2")).expect("created");
    fs::write(dir.join("data/version-2/snapshot.1"), "").expect("written");
}

#[test]
fn a_server_accepts_the_files() {
    let root = tempfile::tempdir().expect("a directory");
    for (name, options, id, members) in [
        ("alone", "", 1, 1),
        ("a b\\c ü€😀", "--new-session-secret", 1, 1),
        ("member", "--servers 192.0.2.1,192.0.2.2,[::1]:2889:3889,192.0.2.4:observer --id 3", 3, 4),
    ] {
        let dir = root.path().join(name);
        init(&dir, options).expect("written");

        let cfg = load(&dir);
        assert_eq!((cfg.standalone, cfg.id.0, cfg.servers.len()), (members == 1, id, members));
        assert_eq!((cfg.data_dir, cfg.client_port), (dir.join("data"), Some(2181)));
        assert!(cfg.storage.autocreate == Some(false) && dir.join("data/initialize").exists());
        assert!(cfg.access.super_digest.is_some() && cfg.access.enforced.is_empty());
    }
}

#[cfg(feature = "tls")]
#[test]
fn the_founders_share_all_secrets_except_their_keys() {
    let root = tempfile::tempdir().expect("a directory");
    let (first, second) = (root.path().join("first ü"), root.path().join("second"));
    init(&first, &format!("{THREE} --id 1 --secure --client-port 2281")).expect("written");
    join(&second, &first.join("ensemble.join"), "--id 2").expect("written");

    let is_same = |name: &str| fs::read(first.join(name)).expect(name) == fs::read(second.join(name)).expect(name);
    assert!(["operator.login", "session-secret", "jaas.conf", "ca.pem", "ca.key"].into_iter().all(is_same));
    assert!(!is_same("server.pem"));
    for dir in [&first, &second] {
        let cfg = load(dir);
        assert_eq!((cfg.client_port, cfg.secure.and_then(|secure| secure.port)), (None, Some(2281)));
        assert!(cfg.quorum_security.connects_with_tls && dir.join("data/initialize").exists());
    }
}

#[cfg(feature = "tls")]
#[test]
fn more_names_leave_the_name_of_a_standalone_host_in_its_certificate() {
    let dir = tempfile::tempdir().expect("a directory");
    init(dir.path(), "--secure --host-name zk.example.com").expect("written");

    let store = zebu_server::config_file::Store::without_password(&dir.path().join("server.pem"));
    let hosts = zebu_server::tls::inspect::own_certificate(&store).expect("valid").hosts;
    let own = zebu_server::platform::usage::host_name().expect("known").to_ascii_lowercase();
    assert!(hosts.contains(&own) && hosts.contains(&"zk.example.com".into()), "{hosts:?}");
}

#[test]
fn a_server_that_joins_a_running_ensemble_is_not_marked_as_new() {
    let root = tempfile::tempdir().expect("a directory");
    let (first, third, file) = (root.path().join("first"), root.path().join("third"), root.path().join("third.join"));
    init(&first, &format!("{THREE} --id 1")).expect("written");
    let cfg = load(&first);
    let text = JoinFile::for_member(&cfg, &cfg.ensemble, zebu_protocol::id::ServerId(3)).expect("readable").text();
    // As a Windows editor saves it.
    fs::write(&file, format!("\u{feff}{}", text.replace('\n', "\r\n"))).expect("written");

    assert!(join(&third, &file, "--id 2").expect_err("refused").contains("is for server 3"));
    join(&third, &file, "").expect("written");
    assert_eq!(load(&third).id.0, 3);
    assert!(!third.join("data/initialize").exists());
}

#[test]
fn settings_that_servers_on_one_host_cannot_share_are_named() {
    for (third_host, is_named) in [("192.0.2.1", true), ("192.0.2.3", false)] {
        let root = tempfile::tempdir().expect("a directory");
        let (first, file) = (root.path().join("first"), root.path().join("third.join"));
        init(&first, &format!("--servers 192.0.2.1,192.0.2.2,{third_host}:2890:3890 --id 1")).expect("written");
        let cfg = load(&first);
        let mut shared = JoinFile::for_member(&cfg, &cfg.ensemble, zebu_protocol::id::ServerId(3)).expect("readable");
        let settings = [("recording.dir", "/recording"), ("audit.file", "/audit"), ("metricsProvider.httpPort", "7")];
        for (key, value) in settings {
            shared.settings.set(key, value);
        }
        shared.settings.set("audit.enable", "true");
        fs::write(&file, shared.text()).expect("written");

        let said = join(&root.path().join("third"), &file, "--client-port 2183 --admin-port 8083").expect("written");
        for (key, value) in settings {
            assert_eq!(said.contains(&format!("may also have {key}={value};")), is_named, "{said}");
        }
    }
}

#[test]
fn existing_files_stay() {
    for name in ["zoo.cfg", "operator.login", "ensemble.join", "data/myid"] {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir(dir.path().join("data")).expect("created");
        fs::write(dir.path().join(name), "mine").expect("written");
        let before = contents(dir.path());

        let error = init(dir.path(), &format!("{THREE} --id 1")).expect_err("refused");
        assert!(error.contains(&dir.path().join(name).display().to_string()), "{error}");
        assert_eq!(contents(dir.path()), before);
    }
}

#[test]
fn a_configuration_is_written_again_with_the_same_login() {
    let dir = tempfile::tempdir().expect("a directory");
    init(dir.path(), &format!("{THREE} --id 1")).expect("written");
    let before = contents(dir.path());

    fs::remove_file(dir.path().join("zoo.cfg")).expect("removed");
    init(dir.path(), &format!("{THREE} --id 1")).expect("written again");
    assert_eq!(contents(dir.path()), before);
}

#[test]
fn only_a_server_without_data_is_replaced_and_its_old_files_are_kept() {
    let dir = tempfile::tempdir().expect("a directory");
    init(dir.path(), &format!("{THREE} --id 1 --new-session-secret")).expect("written");
    fs::write(dir.path().join("zoo.cfg.dynamic.next"), "old").expect("written");
    let mut old = contents(dir.path());
    old.retain(|path, _| !path.starts_with(dir.path().join("data")));

    init(dir.path(), &format!("{THREE} --id 2 --replace")).expect("written");
    assert_eq!(load(dir.path()).id.0, 2);
    let now = contents(dir.path());
    assert!(old.values().all(|content| now.values().any(|kept| kept == content)));

    add_data(dir.path());
    assert!(init(dir.path(), "--replace").expect_err("refused").contains("zebu data reset --discard"));
}

#[cfg(feature = "tls")]
#[test]
fn a_host_that_joins_again_keeps_its_ports_and_names_and_hears_of_other_changes() {
    let root = tempfile::tempdir().expect("a directory");
    let (first, second) = (root.path().join("first"), root.path().join("second"));
    init(&first, &format!("{THREE} --id 1 --secure")).expect("written");
    let file = first.join("ensemble.join");
    join(&second, &file, "--id 2 --client-port 2182 --host-name zk.example.com").expect("written");
    let text = fs::read_to_string(second.join("zoo.cfg")).expect("readable");
    fs::write(second.join("zoo.cfg"), text + "snapCount=5000\n").expect("written");

    let output = join(&second, &file, "--id 2 --replace").expect("replaced");
    assert!(output.contains("other values than the join file for snapCount;"), "{output}");
    let secure = load(&second).secure.expect("TLS");
    let hosts = zebu_server::tls::inspect::own_certificate(&secure.tls.key_store).expect("valid").hosts;
    assert_eq!((secure.port, hosts.contains(&"zk.example.com".into())), (Some(2182), true));
}

#[test]
fn data_without_a_configuration_is_kept_and_not_marked_as_new() {
    let dir = tempfile::tempdir().expect("a directory");
    add_data(dir.path());
    assert!(init(dir.path(), "").expect("written").contains("keeps the data"));
    assert!(!dir.path().join("data/initialize").exists());
}

#[test]
fn an_interrupted_command_can_be_repeated() {
    let dir = tempfile::tempdir().expect("a directory");
    let options = format!("{THREE} --id 1");
    init(dir.path(), &options).expect("written");
    fs::rename(dir.path().join("zoo.cfg"), dir.path().join(place::UNFINISHED)).expect("renamed");

    init(dir.path(), &options).expect("repeated");
    assert_eq!(load(dir.path()).id.0, 1);
    assert!(!dir.path().join(place::UNFINISHED).exists());
}

#[test]
fn wrong_options_are_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    for (options, expected) in [
        ("-s a,b --id 3", "use a number from 1 to 2"),
        ("-s a,b --id 0", "use a number from 1 to 2"),
        ("-s a,a --id 1", "port 2888 is used twice on a"),
        ("-s a,b:2181:3888 --id 2", "port 2181 is used twice, by --client-port and --servers"),
        ("-s a:2888:8080 --id 1", "port 8080 is used twice, by --admin-port and --servers"),
        ("-s a:1 --id 1", "invalid server \"a:1\""),
        ("-s a:1:2;3 --id 1", "invalid server \"a:1:2;3\""),
        ("-s a, --id 1", "invalid server \"\""),
        ("-s a,b --id 2 --secure", "--join ensemble.join --id 2"),
        ("--host-name a", "add --secure"),
        ("--secure --cert a.pem", "--cert needs --ca"),
        ("--join missing.join", "can't read missing.join"),
    ] {
        let error = init(&dir.path().join("new"), options).expect_err(options);
        assert!(error.contains(expected), "{error}");
    }
    assert!(!dir.path().join("new").exists());
}

#[test]
fn the_join_file_of_the_founders_needs_an_id_and_on_the_same_host_ports() {
    let root = tempfile::tempdir().expect("a directory");
    let (first, second) = (root.path().join("first"), root.path().join("second"));
    init(&first, "-s 127.0.0.1:2888:3888,127.0.0.1:2889:3889,127.0.0.1:2890:3890 --id 1").expect("written");
    let file = first.join("ensemble.join");

    for (options, expected) in [
        ("", "--id 2 for 127.0.0.1"),
        ("--id 7", "--id 2 for"),
        ("--id 2", "add --client-port and --admin-port"),
        ("--id 2 --client-port 2182", "add --admin-port"),
    ] {
        assert!(join(&second, &file, options).expect_err(options).contains(expected), "{options}");
    }
    join(&second, &file, "--id 2 --client-port 2182 --admin-port 8082").expect("written");
    assert_eq!(load(&second).client_port, Some(2182));
}

#[test]
fn what_the_server_would_miss_on_this_host_is_named() {
    let root = tempfile::tempdir().expect("a directory");
    let (first, file) = (root.path().join("first"), root.path().join("second.join"));
    let output = init(&first, "-s 192.0.2.1,192.0.2.2,typo.invalid --id 1").expect("written");
    assert!(output.contains("server 3 has the name typo.invalid, which is unknown"), "{output}");

    let cfg = load(&first);
    let mut second = JoinFile::for_member(&cfg, &cfg.ensemble, zebu_protocol::id::ServerId(2)).expect("readable");
    second.settings.set("audit.enable", "true");
    second.settings.set("audit.file", "/missing/audit.log");
    fs::write(&file, second.text()).expect("written");
    let output = join(&root.path().join("second"), &file, "").expect("written");
    assert!(output.contains("audit.file needs the directory /missing;"), "{output}");
}

#[test]
fn the_next_steps_name_the_other_servers() {
    let dir = tempfile::tempdir().expect("a directory");
    let out = init(&dir.path().join("it's"), "-s 192.0.2.1,192.0.2.2 --id 1").expect("written");
    assert!(out.contains("An ensemble of 2 voters tolerates only as many failures as an ensemble of 1"), "{out}");
    assert!(out.contains("on 192.0.2.2:") && out.contains("--join ensemble.join --id 2\n"), "{out}");
    assert!(out.contains("it'\\''s/zoo.cfg'\n"), "{out}");
}
