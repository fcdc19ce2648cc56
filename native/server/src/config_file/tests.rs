//! Tests for all keys with right and wrong values.

use super::parse::ONLY;
use super::*;
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;
use zebu_protocol::disk::names::Compression;
use zebu_protocol::id::ServerId;

const ALONE: &str = "dataDir=/tmp/zebu-config-test\nclientPort=2181\n";

fn read(text: &str) -> Result<ZooCfg, ConfigError> {
    ZooCfg::from_bytes(Path::new("zoo.cfg"), text.as_bytes())
}

/// A file for three servers whose data directory has a `myid` of 2.
fn three(extra: &str) -> (tempfile::TempDir, String) {
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("myid"), "2\n").expect("written");
    let text = format!(
        "dataDir={}\nclientPort=2182\ninitLimit=10\nsyncLimit=5\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n\
         server.3=c:2888:3888\n{extra}",
        dir.path().display()
    );
    (dir, text)
}

#[test]
fn defaults_are_apaches() {
    let cfg = read(ALONE).expect("valid");
    assert!(cfg.standalone && cfg.remarks.is_empty(), "{:?}", cfg.remarks);
    assert_eq!(
        (cfg.id, cfg.timeouts.tick_ms, cfg.timeouts.min_session_ms, cfg.timeouts.max_session_ms),
        (ServerId(1), 3000, 6000, 60_000)
    );
    assert_eq!((cfg.max_client_cnxns, cfg.storage.pre_alloc, cfg.storage.snap_count), (60, 64 << 20, 100_000));
    assert_eq!((cfg.storage.snap_size_limit, cfg.storage.compression), (4_194_304 << 10, Compression::None));
    assert_eq!(cfg.storage.log_limit, 256 << 20);
    assert_eq!((cfg.storage.commit_log_count, cfg.max_buffer, cfg.limits.outstanding), (500, 1_048_575, 1000));
    assert_eq!((cfg.client_host, cfg.client_port, cfg.storage.purge_interval), (None, Some(2181), None));
    assert_eq!(cfg.whitelist, BTreeSet::from(["srvr"]));
    assert!(cfg.storage.force_sync);
    assert_eq!(cfg.data_log_dir, cfg.data_dir);
}

#[test]
fn the_log_size_limit_is_read() {
    for (line, limit) in [("", 256 << 20), ("txnLogSizeLimitInKb=100\n", 100 << 10), ("txnLogSizeLimitInKb=-1\n", 0)] {
        assert_eq!(read(&format!("{ALONE}{line}")).expect(line).storage.log_limit, limit);
    }
}

#[test]
fn keys_of_earlier_versions_are_accepted_with_a_warning() {
    for line in ["inlineSync=true", "inlineConnections=false"] {
        let remarks = read(&format!("{ALONE}{line}\n")).expect("valid").remarks;
        assert!(matches!(&remarks[..], [remark] if remark.contains("has no effect")), "{remarks:?}");
    }
}

#[test]
fn busy_poll_is_off_unless_it_is_set() {
    assert!(!read(ALONE).expect("valid").busy_poll);
    for polls in [false, true] {
        assert_eq!(read(&format!("{ALONE}busyPoll={polls}\n")).expect("valid").busy_poll, polls);
    }
}

#[test]
fn the_snapshot_size_factor_is_read() {
    for (line, factor) in [("", 0.33), ("snapshotSizeFactor=0.5\n", 0.5), ("snapshotSizeFactor=-1\n", -1.0)] {
        assert_eq!(read(&format!("{ALONE}{line}")).expect(line).storage.snapshot_size_factor, factor);
    }
}

#[test]
fn snapshot_size_limit_and_compression_are_read() {
    for (lines, limit, compression) in [
        ("", 4 << 30, Compression::None),
        ("snapSizeLimitInKb=100\nsnapshot.compression.method=\n", 100 << 10, Compression::None),
        ("snapSizeLimitInKb=0\nsnapshot.compression.method=gz\n", 0, Compression::Gzip),
        ("snapshot.compression.method=GZ\n", 4 << 30, Compression::Gzip),
        ("snapSizeLimitInKb=-1\nzookeeper.snapshot.compression.method=snappy\n", 0, Compression::Snappy),
    ] {
        let cfg = read(&format!("{ALONE}{lines}")).expect(lines);
        assert_eq!(
            (cfg.storage.snap_size_limit, cfg.core().snap_size_limit, cfg.storage.compression),
            (limit, limit, compression)
        );
    }
}

#[test]
fn an_ensemble_is_understood() {
    let (_dir, text) = three(
        "server.4=d:2888:3888:observer\nclientPortAddress=127.0.0.1\ntickTime=500\nobserver.reconnectDelayMs=300\n",
    );
    let cfg = read(&text).expect("valid");
    assert!(!cfg.standalone);
    assert_eq!((cfg.id, cfg.client_host.as_deref(), cfg.client_port), (ServerId(2), Some("127.0.0.1"), Some(2182)));
    let core = cfg.core();
    assert_eq!(core.ensemble.quorum_size(), 2);
    assert_eq!((core.tick, core.observer_wait), (Duration::from_millis(500), Duration::from_millis(500)));
    assert_eq!(
        core.ensemble.text(),
        "server.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant\nserver.3=c:2888:3888:participant\n\
         server.4=d:2888:3888:observer\nversion=0"
    );
}

#[test]
fn every_wrong_value_is_named_with_file_line_key_and_what_is_allowed() {
    let cases = [
        ("tickTime=0", "a whole number from 1 to"),
        ("tickTime=two", "a whole number from 1 to"),
        ("tickTime=", "a whole number from 1 to"),
        ("initLimit=ten", "a whole number from 1 to"),
        ("syncLimit=5s", "a whole number from 1 to"),
        ("clientPort=-1", "a whole number from 0 to 65535"),
        ("clientPort=65536", "a whole number from 0 to 65535"),
        ("clientPortAddress=a b", "an address or a host name"),
        ("clientPortListenBacklog=x", "a whole number from -2147483648 to"),
        ("dataDir=", "the path of a directory"),
        ("dataLogDir=", "the path of a directory"),
        ("minSessionTimeout=-2", "a whole number from -1 to"),
        ("maxSessionTimeout=99999999999", "a whole number from -1 to"),
        ("minSessionTimeout=70000", "not above maxSessionTimeout (60000 ms)"),
        ("maxSessionTimeout=1", "minSessionTimeout (6000 ms) is not above maxSessionTimeout (1 ms)"),
        ("maxClientCnxns=x", "a whole number from 0 to"),
        ("peerType=king", "participant or observer"),
        ("quorumListenOnAllIPs=yes", "false or true"),
        ("standaloneEnabled=1", "false or true"),
        ("electionAlg=0", "3"),
        ("preAllocSize=64M", "a whole number from 0 to 4194304"),
        ("snapCount=x", "a whole number from 2 to"),
        ("txnLogSizeLimitInKb=1G", "a whole number from -2147483648 to"),
        ("snapSizeLimitInKb=4G", "a whole number from -2147483648 to"),
        ("snapshot.compression.method=gzip", "gz or snappy, or empty"),
        ("commitLogCount=x", "a whole number from 1 to"),
        ("snapshotSizeFactor=a third", "a number such as 0.33"),
        ("snapshotSizeFactor=NaN", "a number such as 0.33"),
        ("jute.maxbuffer=12", "a whole number from 1024 to"),
        ("jute.maxbuffer=0xzz", "a whole number from 1024 to"),
        ("forceSync=maybe", "no or yes"),
        ("clientThreads=0", "a whole number from 1 to 256"),
        ("busyPoll=300", "false or true"),
        ("fsync.warningthresholdms=1s", "a whole number from 0 to"),
        ("autopurge.snapRetainCount=x", "a whole number from 3 to"),
        ("autopurge.purgeInterval=1w", "a whole number of hours"),
        ("globalOutstandingLimit=0", "a whole number from 1 to"),
        ("nio.sessionlessCnxnTimeout=0", "a whole number from 1 to"),
        ("cnxTimeout=0", "a whole number from 1 to"),
        ("quorumCnxnTimeoutMs=-2", "a whole number from -1 to"),
        ("electionPortBindRetry=x", "a whole number from 0 to"),
        ("fastleader.minNotificationInterval=0", "a whole number from 1 to"),
        ("fastleader.minNotificationInterval=70000", "(70000 ms) is not above the maximum (60000 ms)"),
        ("fastleader.maxNotificationInterval=x", "a whole number from 1 to"),
        ("observer.election.DelayMs=-1", "a whole number from 0 to"),
        ("observer.reconnectDelayMs=soon", "a whole number from 0 to"),
        ("admin.enableServer=maybe", "false or true"),
        ("admin.serverPort=-1", "a whole number from 0 to 65535"),
        ("admin.serverAddress=a b", "an address or a host name"),
        ("admin.commandURL=commands", "a path such as /commands"),
        ("admin.commandURL=/a b", "a path such as /commands"),
        ("admin.commandURL=/{a}", "a path such as /commands"),
        ("admin.idleTimeout=0", "a whole number from 1 to"),
        ("admin.snapshot.enabled=2", "false or true"),
        ("admin.snapshot.intervalInMS=-1", "a whole number from 0 to"),
        ("metricsProvider.className=Other", "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider or org"),
        ("metricsProvider.httpPort=70000", "a whole number from 0 to 65535"),
        ("metricsProvider.httpHost=a b", "an address or a host name"),
        ("metricsProvider.exportJvmInfo=maybe", "false or true"),
        ("server.x=h:1:2", "server.N with a number N from 0 to 255"),
        ("server.256=h:1:2", "server.N with a number N from 0 to 255"),
        ("server.1=h:2888", "host:quorumPort:electionPort"),
    ];
    for (line, allowed) in cases {
        let error = read(&format!("{ALONE}\n{line}\n")).expect_err(line).to_string();
        let (key, value) = line.split_once('=').expect("key=value");
        let head = format!("zoo.cfg, line 4: {key}={value} is not allowed: {key} must be ");
        assert!(error.starts_with(&head) && error.contains(allowed), "{line}: {error}");
    }
}

#[test]
fn only_an_ensemble_needs_limits_above_zero() {
    for line in ["initLimit=0", "syncLimit=-5"] {
        let cfg = read(&format!("{ALONE}{line}")).expect(line);
        assert_eq!((cfg.timeouts.init_limit, cfg.timeouts.sync_limit), (10, 10));

        let (_dir, text) = three(line);
        let error = read(&text).expect_err(line).to_string();
        assert!(error.contains("a whole number from 1 to"), "{error}");
    }
}

#[test]
fn the_weight_of_a_removed_server_has_no_effect() {
    let (_dir, text) = three("group.1=1:2:3\n");
    let cfg = read(&format!("{text}weight.4=7")).expect("valid");
    assert_eq!(cfg.ensemble, read(&text).expect("valid").ensemble);
    assert!(cfg.remarks.join("").contains("there is no server.4 line"), "{:?}", cfg.remarks);
}

#[test]
fn old_versions_of_tls_are_left_out_if_another_remains() {
    let start = format!("{ALONE}secureClientPort=2281\nssl.clientAuth=none\nssl.keyStore.location=/k.pem\n");
    let with = |versions: &str| read(&format!("{start}ssl.enabledProtocols={versions}"));

    let cfg = with("TLSv1.2,TLSv1.1,TLSv1,").expect("valid");
    assert_eq!(cfg.secure, with("TLSv1.2").expect("valid").secure);
    assert!(cfg.remarks.join("").contains("TLSv1.1 is not safe"), "{:?}", cfg.remarks);
    with("TLSv1.1,TLSv1").expect_err("none remains");
}

#[test]
fn unsupported_settings_are_refused() {
    for &(key, allowed, _) in ONLY {
        for value in allowed {
            read(&format!("{ALONE}{key}={value}\n")).expect(key);
        }
        let error = read(&format!("{ALONE}{key}=other\n")).expect_err(key).to_string();
        assert!(error.starts_with(&format!("zoo.cfg, line 3: {key}=other is not supported")), "{error}");
    }
}

#[test]
fn https_for_the_admin_server_requires_the_stores_that_it_uses() {
    let https = "admin.forceHttps=true\nssl.quorum.keyStore.location=key.pem";
    assert!(read(&format!("{ALONE}{https}")).expect("valid").admin_https.is_some_and(|https| https.required));
    assert!(read(&format!("{ALONE}{https}\nadmin.enableServer=false")).expect("valid").admin_https.is_none());
    for (lines, missing) in [
        ("admin.portUnification=true", "ssl.quorum.keyStore.location"),
        ("admin.needClientAuth=true", "admin.forceHttps=true"),
        (&format!("{https}\nadmin.needClientAuth=true"), "ssl.quorum.trustStore.location"),
    ] {
        let error = read(&format!("{ALONE}{lines}")).expect_err(lines).to_string();
        assert!(error.contains(&format!("{missing} is missing")), "{error}");
    }
}

#[test]
fn missing_keys_are_named() {
    for (text, missing) in [
        ("clientPort=2181\n", "dataDir is missing"),
        ("dataDir=/tmp/x\n", "clientPort is missing"),
        ("dataDir=/tmp/x\nclientPortAddress=127.0.0.1\n", "clientPort is missing"),
        ("dataDir=/tmp/x\nclientPort=1\nstandaloneEnabled=false\n", "server.1 is missing"),
        ("dataDir=/tmp/x\nclientPort=1\nserver.1=a:1:2:observer\n", "a voting server is missing"),
        (
            "dataDir=/tmp/x\nclientPort=1\nserver.1=a:1:2\nserver.2=b:1:2:observer\n",
            "standaloneEnabled=false is missing",
        ),
    ] {
        let error = read(text).expect_err(missing).to_string();
        assert!(error.starts_with("zoo.cfg: ") && error.contains(missing), "{error}");
    }
    let (_dir, text) = three("");
    for key in ["initLimit", "syncLimit"] {
        let without: String = text.lines().filter(|l| !l.starts_with(key)).map(|l| format!("{l}\n")).collect();
        let error = read(&without).expect_err(key).to_string();
        assert!(error.contains(&format!("{key} is missing")), "{error}");
    }
}

#[test]
fn contradictions_between_lines_are_named() {
    let (_dir, text) = three("server.4=b:2888:4888\n");
    let error = read(&text).expect_err("twice").to_string();
    assert!(
        error.contains("line 8: server.4=b:2888:4888") && error.contains("server.2 also uses port 2888"),
        "{error}"
    );
    let (_dir, text) = three("");
    let error = read(&text.replace("b:2888:3888", "b:2888:3888;2999")).expect_err("ports").to_string();
    assert!(error.contains("line 2: clientPort=2182") && error.contains("2999") && error.contains("myid"), "{error}");
}

#[test]
fn client_port_may_stand_in_the_servers_own_line() {
    let (_dir, text) = three("");
    let text = text.replace("clientPort=2182\n", "");
    for (spec, host) in [(";2182", None), (";127.0.0.2:2182", Some("127.0.0.2")), (";0.0.0.0:2182", None)] {
        let cfg = read(&text.replace("b:2888:3888", &format!("b:2888:3888{spec}"))).expect(spec);
        assert_eq!((cfg.client_host.as_deref(), cfg.client_port), (host, Some(2182)), "{spec}");
    }
}

#[test]
fn the_plain_client_port_is_optional() {
    let tls = "secureClientPort=2281\nssl.clientAuth=none\nssl.keyStore.location=/k.pem\n";
    let cfg = read(&format!("dataDir=/tmp/x\n{tls}")).expect("valid");
    let secure = cfg.secure.as_ref().and_then(|secure| secure.port);
    assert_eq!((cfg.client_port, secure, cfg.remarks), (None, Some(2281), vec![]));
    let (_dir, text) = three("");
    let without = text.replace("clientPort=2182\n", "");
    let cfg = read(&format!("{without}{tls}")).expect("valid");
    assert_eq!((cfg.client_port, cfg.remarks), (None, vec![]));
    let cfg = read(&without).expect("as in Apache's server");
    assert_eq!((cfg.client_port, cfg.secure), (None, None));
    assert!(cfg.remarks.join("").contains("accepts no clients"), "{:?}", cfg.remarks);
}

#[test]
fn unknown_keys_and_risky_values_cause_warnings() {
    let text = format!("{ALONE}admin.serverport=8080\nsnapcount=5\nforceSync=no\n");
    let cfg = read(&text).expect("valid");
    let remarks = cfg.remarks.join("\n");
    for part in ["line 3: admin.serverport", "line 4: snapcount", "power failure"] {
        assert!(remarks.contains(part), "{remarks}");
    }
    let (_dir, text) = three("peerType=observer\n");
    assert!(read(&text).expect("valid").remarks.join("").contains("peerType=observer"));
}

#[test]
fn the_last_duplicate_key_wins_and_apaches_values_are_accepted() {
    let cfg = read(&format!("{ALONE}tickTime=1\ntickTime=2\n4lw.commands.whitelist=ruok, cons,mntr\n")).expect("valid");
    assert_eq!((cfg.timeouts.tick_ms, cfg.whitelist), (2, BTreeSet::from(["ruok", "cons", "mntr", "srvr"])));
    let cfg = read(&format!("{ALONE}4lw.commands.whitelist=ruok, orst ,,telnet close\n")).expect("valid");
    assert_eq!(cfg.whitelist, BTreeSet::from(["ruok", "srvr"]));
    for named in ["line 3: 4lw.commands.whitelist: unknown word \"orst\"", "\"telnet close\""] {
        assert!(cfg.remarks.iter().any(|remark| remark.contains(named)), "{:?}", cfg.remarks);
    }
    let read_only = read(&format!("{ALONE}readonlymode.enabled=true\n")).expect("valid");
    assert_eq!(read_only.whitelist, BTreeSet::from(["isro", "srvr"]));
    let all = read(&format!("{ALONE}4lw.commands.whitelist=*\n")).expect("valid");
    assert_eq!(all.whitelist, BTreeSet::from(words::WORDS));
    read(&format!("{ALONE}electionAlg=03\n")).expect("valid");
    assert_eq!(read(&format!("{ALONE}jute.maxbuffer=0x1fffff\n")).expect("valid").max_buffer, 0x1f_ffff);
}

#[test]
fn an_unreadable_file_is_named() {
    let error = ZooCfg::load(Path::new("/no/such/zoo.cfg")).expect_err("no file").to_string();
    assert!(error.contains("/no/such/zoo.cfg"), "{error}");
}

#[test]
fn monitoring_settings_are_read() {
    let cfg = read(ALONE).expect("valid");
    let admin = cfg.admin.expect("on unless it is switched off");
    assert_eq!((admin.host.as_deref(), admin.port, admin.base.as_str()), (Some("127.0.0.1"), 8080, "/commands"));
    assert_eq!((admin.idle, admin.snapshots, cfg.prometheus), (Duration::from_secs(30), true, None));
    assert_eq!(cfg.shown, ALONE);
    assert_eq!(read(&format!("{ALONE}admin.enableServer=false\n")).expect("valid").admin, None);
    let cfg = read(&format!(
        "{ALONE}admin.serverAddress=0.0.0.0\nadmin.serverPort=9000\nadmin.commandURL=/zk/\nadmin.idleTimeout=5\n\
         metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n\
         metricsProvider.httpHost=127.0.0.1\nssl.keyStore.password=secret\n"
    ))
    .expect("valid");
    let admin = cfg.admin.expect("on");
    assert_eq!((admin.host, admin.port, admin.base.as_str()), (None, 9000, "/zk"));
    assert_eq!(cfg.prometheus, Some(Prometheus { host: Some("127.0.0.1".into()), port: 7000 }));
    assert!(cfg.shown.contains("admin.serverPort=9000\n") && !cfg.shown.contains("secret"), "{}", cfg.shown);
    let property = |key: &str| cfg.properties.iter().find(|(k, _)| k == key).map(|(_, v)| v.as_str());
    assert_eq!(property("zookeeper.admin.serverPort"), Some("9000"));
    assert_eq!((property("zookeeper.ssl.keyStore.password"), property("zookeeper.dataDir")), (Some("***"), None));
}

#[test]
fn groups_weights_and_a_dynamic_file_are_read_and_checked() {
    use zebu_protocol::config::Reconfig;
    let (_dir, text) = three("group.1=1\ngroup.2=2:3\nweight.3=0\n");
    let cfg = read(&text).expect("valid");
    assert_eq!((cfg.ensemble.quorum_size(), cfg.reconfig), (2, Reconfig::Disabled));
    assert!(!cfg.ensemble.may_lead(ServerId(3)));
    for (line, what) in [
        ("group.1=1:2", "no group"),
        ("group.1=9", "unknown server"),
        ("weight.1=x", "number"),
        ("group.x=1", "number"),
    ] {
        let (_dir, text) = three(&format!("{line}\n"));
        let error = read(&text).expect_err(line).to_string();
        assert!(error.starts_with("zoo.cfg, line 8: ") && error.contains(what), "{error}");
    }

    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("myid"), "2\n").expect("written");
    let path = dir.path().join("zoo.cfg");
    let common = format!("dataDir={}\ninitLimit=10\nsyncLimit=5\nreconfigEnabled=true\n", dir.path().display());
    let members = "server.1=a:2888:3888:participant;2181\nserver.2=b:2888:3888:participant;127.0.0.1:2182\n";
    fs::write(dir.path().join("zoo.cfg.dynamic.10000000a"), members).expect("written");
    let load = |extra: &str| {
        fs::write(&path, format!("{common}dynamicConfigFile=zoo.cfg.dynamic.10000000a\n{extra}")).expect("written");
        ZooCfg::load(&path)
    };
    let cfg = load("").expect("valid");
    assert_eq!((cfg.ensemble.version(), cfg.servers.len()), (0x1_0000_000a, 2));
    // Apache's server looks for a relative path in the working directory.
    let elsewhere = tempfile::tempdir_in(".").expect("a folder");
    let moved = elsewhere.path().join("members.10000000b");
    fs::write(&moved, members).expect("written");
    fs::write(&path, format!("{common}dynamicConfigFile={}\n", moved.display())).expect("written");
    assert_eq!(ZooCfg::load(&path).expect("valid").ensemble.version(), 0x1_0000_000b);
    assert_eq!((cfg.client_host.as_deref(), cfg.client_port), (Some("127.0.0.1"), Some(2182)));
    assert_eq!((cfg.reconfig, cfg.proposed), (Reconfig::Enabled { least: 2 }, None));
    assert_eq!(load("standaloneEnabled=false\n").expect("valid").reconfig, Reconfig::Enabled { least: 1 });
    let error = load("server.3=c:1:2\n").expect_err("in both").to_string();
    assert!(error.contains("dynamicConfigFile"), "{error}");
    let next = format!("{members}server.3=c:1:2:participant;2183\nversion=10000000b");
    fs::write(dir.path().join("zoo.cfg.dynamic.next"), next).expect("written");
    assert_eq!(load("").expect("valid").core().proposed.map(|e| e.version()), Some(0x1_0000_000b));
    fs::write(dir.path().join("myid"), "3").expect("written");
    assert_eq!(load("").expect("a server that is being added").client_port, Some(2183));
    fs::write(dir.path().join("zoo.cfg.dynamic.10000000a"), "version=5\n").expect("written");
    assert!(load("").is_err());
}
