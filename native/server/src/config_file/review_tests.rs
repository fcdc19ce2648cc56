//! Tests for Java settings, verdicts, and files as people save them.

use super::java::JavaSettings;
use super::*;
use std::fs;
use std::time::Duration;

const ALONE: &str = "dataDir=/tmp/zebu-config-test\nclientPort=2181\n";

/// Reviews a directory with these files. The first one is the configuration file.
fn review_of(files: &[(&str, &str)], variables: &[(&str, &str)]) -> Result<Review<ZooCfg>, ConfigError> {
    let dir = tempfile::tempdir().expect("a folder");
    files.iter().for_each(|(name, text)| fs::write(dir.path().join(name), text).expect("written"));
    let file = dir.path().join(files[0].0);
    let environment = variables.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    ZooCfg::review_bytes(&file, files[0].1.as_bytes(), JavaSettings::read(&file, &JavaArgs::default(), environment)?)
}

fn with_script(lines: &str, script: &str) -> Result<ZooCfg, ConfigError> {
    let more = ("more.sh", "JVMFLAGS=-Dzookeeper.snapCount=7");
    review_of(&[("zoo.cfg", &format!("{ALONE}{lines}")), ("java.env", script), more], &[])?.result
}

fn warnings_for(lines: &str, script: &str) -> String {
    let review = review_of(&[("zoo.cfg", &format!("{ALONE}{lines}")), ("java.env", script)], &[]).expect("read");
    warnings(Path::new("zoo.cfg"), &review.findings).concat()
}

fn read(lines: &str) -> Result<ZooCfg, ConfigError> {
    ZooCfg::from_bytes(Path::new("zoo.cfg"), format!("{ALONE}{lines}").as_bytes())
}

#[test]
fn ignored_limits_are_logged_with_an_alternative() {
    for (key, alternative) in [
        ("connectToLearnerMasterLimit", "cnxTimeout"),
        ("leader.maxTimeToWaitForEpoch", "initLimit"),
        ("leader.maxConcurrentSnapSyncs", "one at a time"),
    ] {
        let log = read(&format!("{key}=5")).expect(key).remarks.concat();
        assert!(log.contains(key) && log.contains("is ignored") && log.contains(alternative), "{log}");
    }
}

#[test]
fn javas_charset_comes_from_its_key_or_else_from_javas_option() {
    for (line, options, charset, warning) in [
        ("", "", None, ""),
        ("", "-Dfile.encoding=gbk", Some("GBK"), ""),
        ("", "-Dzookeeper.javaCharset=ANSI_X3.4-1968", Some("US-ASCII"), ""),
        ("javaCharset=utf8", "-Dfile.encoding=GBK", Some("UTF-8"), ""),
        ("", "-Dfile.encoding=IBM1047", None, "count only in UTF-8"),
        ("", "-Dfile.encoding=$(locale charmap)", None, "is ignored"),
        ("file.encoding=GBK", "", None, "javaCharset"),
    ] {
        let script = format!("JVMFLAGS=\"{options}\"");
        let log = warnings_for(line, &script);
        assert!(log.contains(warning) && log.is_empty() == warning.is_empty(), "{line} {options}: {log}");
        assert_eq!(with_script(line, &script).expect("valid").java_charset(), charset, "{line} {options}");
    }
    let error = read("javaCharset=en_US.UTF-8").expect_err("a locale").to_string();
    assert!(error.contains("such as US-ASCII"), "{error}");
}

#[cfg(unix)]
#[test]
fn a_directory_is_refused_if_apache_has_its_data_under_another_name() {
    for (written, in_apache, remedy) in [
        ("données", "donnÃ©es", r"donn\u00c3\u00a9es"),
        ("données", "donn??es", "donn??es"),
        (r"donn\u00e9es", "donn?es", "donn?es"),
    ] {
        for key in ["dataDir", "dataLogDir"] {
            let folder = tempfile::tempdir().expect("a folder");
            let with = |name| read(&format!("{key}={}/{name}", folder.path().display()));
            with(written).expect("a new server");

            fs::create_dir_all(folder.path().join(in_apache).join("version-2")).expect("created");
            let error = with(written).expect_err(in_apache).to_string();
            assert!(error.contains(&format!("{remedy}, which both read alike")), "{error}");
            assert!(with(remedy).expect(remedy).data_log_dir.ends_with(in_apache));

            fs::create_dir_all(folder.path().join("données/version-2")).expect("created");
            with(written).expect("Zebu has data there");
        }
    }
}

#[test]
fn values_that_apache_reads_otherwise_are_reported() {
    let review = review_of(&[("zoo.cfg", "dataDir=/tmp/données\nclientPort=2181\n")], &[]).expect("read");
    let is_noted = |finding: &JudgedSetting| finding.reason.contains("Latin-1");
    assert_eq!(review.findings.iter().map(is_noted).collect::<Vec<_>>(), [true, false]);
}

#[test]
fn a_line_with_the_prefix_applies_with_a_warning_because_apache_ignores_it() {
    let cfg = read("zookeeper.skipACL=yes").expect("valid");
    assert!(cfg.access.skip_acl);
    assert!(cfg.remarks.concat().contains("because of the prefix"), "{:?}", cfg.remarks);

    assert_eq!(warnings_for("snapCount=7", "JVMFLAGS=-Dzookeeper.commitLogCount=7"), "");
}

#[test]
fn a_script_that_only_a_shell_finds_is_not_called_missing() {
    for path in ["~/security.env", "~zookeeper/security.env", "/var/lib/zookeeper/*.env"] {
        let error = with_script("", &format!(". {path}")).expect_err(path).to_string();
        assert!(error.contains("only a shell can find"), "{error}");
    }

    let home = tempfile::tempdir().expect("a folder");
    fs::write(home.path().join("more.env"), "JVMFLAGS=-Dzookeeper.snapCount=7").expect("written");
    let files = [("zoo.cfg", ALONE), ("java.env", ". ~/more.env\n[ -f ~/none ] && . ~/none")];
    let review = review_of(&files, &[("HOME", home.path().to_str().expect("text"))]).expect("read");
    assert_eq!(review.result.expect("valid").storage.snap_count, 7);

    let log = warnings_for("", "cd /srv\n. ./security.env");
    assert!(log.contains("neither cd nor PATH"), "{log}");
}

#[test]
fn many_copies_of_a_long_value_are_not_kept() {
    let copies = format!("A={}\n{}", "x".repeat(60_000), "B=$A\n".repeat(80));
    let error = with_script("", &format!("{copies}C=7\nJVMFLAGS=-Dzookeeper.snapCount=$C")).expect_err("too much");
    assert!(error.to_string().contains("only a shell can compute"), "{error}");
}

#[test]
fn scripts_give_the_value_that_a_shell_would() {
    // % stands for the start of the option.
    for script in [
        "JVMFLAGS=%7",
        ". /no/such/file\nJVMFLAGS=%7",
        "export JAVA_TOOL_OPTIONS=%7",
        "export JDK_JAVA_OPTIONS=%7 JAVA_TOOL_OPTIONS=%8",
        "export SERVER_JVMFLAGS=%7 JDK_JAVA_OPTIONS=%8",
        "export _JAVA_OPTIONS=%7 JVMFLAGS=%8",
        "\u{feff}#!/bin/sh\r\n# it's a comment\r\nexport SERVER_JVMFLAGS='-Xmx1g %7' # %8\r\n",
        "export JVMFLAGS=\"$JVMFLAGS \\\n  -Xmx1g\n  %7\"",
        "JVMFLAGS=%8; JVMFLAGS+=' %7'",
        "JVMFLAGS=%7\nSERVER_JVMFLAGS=%8\nCLIENT_JVMFLAGS=%9",
        "N=7 O=%${N}\nJVMFLAGS=$O\nN=8",
        "JVMFLAGS=\"%${N:-7}${N:+0}\"",
        ": ${N:=7}\nJVMFLAGS=%$N",
        "SERVER_JVMFLAGS=%7\nJVMFLAGS=%8\nunset JVMFLAGS",
        "JVMFLAGS=%7\nJVMFLAGS=%8 true",
        "ulimit -n 9 2>&1\nJVMFLAGS=\"-Xloggc:$(date \"+(x)\").log -Dzookeeper.log.dir=`pwd` %7\"",
        "JVMFLAGS=%7\nif [ -n \"$GC\" ]; then\n JVMFLAGS=\"$JVMFLAGS -verbose:gc\"\nfi",
        "case $A in\n a|b) B=1;;\n *) B=2;;\nesac\nf() { B=3; }\n(cd /)\nfor i in 1; do B=4; done\nJVMFLAGS=%7",
        "[ -f /no/such/file ] && . /no/such/file\n. \"$ZOOCFGDIR/more.sh\"",
    ] {
        let cfg = with_script("", &script.replace('%', "-Dzookeeper.snapCount=")).expect(script);
        assert_eq!(cfg.storage.snap_count, 7, "{script}");
    }
}

#[test]
fn a_setting_that_needs_a_shell_is_refused_with_its_line() {
    for (script, cause) in [
        ("JVMFLAGS=%$(nproc)", "only a shell can compute"),
        ("JVMFLAGS=`cat flags`", "only a shell can compute"),
        ("JVMFLAGS=%1$N", "the variable N is not set"),
        ("if true; then JVMFLAGS=%7; fi", "condition"),
        ("test -f x && export JVMFLAGS=%7", "condition"),
        ("case $A in a) JVMFLAGS=%7;; esac", "condition"),
        ("f() { JVMFLAGS=%7; }", "condition"),
        ("JVMFLAGS=%7; true || JVMFLAGS=-Xmx1g", "condition"),
        ("true && return; JVMFLAGS=%7", "condition"),
        ("eval JVMFLAGS=%7", "may set variables"),
        (". $ELSEWHERE/x", "path of the script"),
        (". $ZOOCFGDIR/java.env", "include each other"),
        ("JVMFLAGS=@options", "not read"),
        ("JVMFLAGS=\"%7", "closing quote"),
        ("JVMFLAGS=“%7”", "typographic"),
        ("JVMFLAGS=\"'%7'\"", "remove quotes"),
        ("JVMFLAGS=-Xmx1g %7", "with quotes"),
        ("export JVMFLAGS = \"%7\"", "without spaces"),
        ("JVMFLAGS=%often", "a whole number"),
        ("JVMFLAGS=-Dzookeeper.sslQuorum=true", "only read from zoo.cfg"),
        (&"$(".repeat(10_000), "nested too deeply"),
        (&format!("A=x;{}JVMFLAGS=$A", "A=$A$A;".repeat(30)), "only a shell can compute"),
    ] {
        let text = format!("\n{}", script.replace('%', "-Dzookeeper.snapCount="));
        let error = with_script("", &text).expect_err(script).to_string();
        assert!(error.contains("java.env, line 2: ") && error.contains(cause), "{script}: {error}");
        assert!(error.contains("--ignore-java-env"), "{error}");
    }
}

#[test]
fn precedence_is_that_of_apaches_server() {
    let flags = "JVMFLAGS='-Dzookeeper.snapCount=8 -Djute.maxbuffer=8000 -Dzookeeper.commitLogCount=8 \
                 -Dzookeeper.dataLogDir=/other -DskipACL=yes -Dzookeeper.readonlymode.enabled=true'";
    let cfg = with_script("snapCount=7\njute.maxbuffer=7000\nzookeeper.commitLogCount=7", flags).expect("valid");
    assert_eq!((cfg.storage.snap_count, cfg.max_buffer, cfg.storage.commit_log_count), (7, 8000, 8));
    assert!(cfg.data_log_dir == cfg.data_dir && !cfg.access.skip_acl && !cfg.service.read_only);
}

#[test]
fn each_variable_counts_where_its_start_script_would_use_it() {
    let flag = "-Dzookeeper.snapCount=7";
    for (files, variable, applies) in [
        (&[("zoo.cfg", ALONE)][..], "JVMFLAGS", true),
        (&[("zoo.cfg", ALONE), ("java.env", "JVMFLAGS=-Xmx1g")], "JVMFLAGS", false),
        (&[("zoo.cfg", ALONE), ("zookeeper-env.sh", "B=$A"), ("java.env", "JVMFLAGS=$B")], "A", true),
        (&[("zoo.cfg", ALONE)], "KAFKA_OPTS", false),
        (&[("zookeeper.properties", ALONE)], "KAFKA_OPTS", true),
        (&[("zoo.cfg", ALONE)], "JAVA_OPTS", false),
        (&[("zoo.cfg", ALONE), ("environment", "ZOOMAIN=x\nJAVA_OPTS=$A")], "A", true),
    ] {
        let cfg = review_of(files, &[(variable, flag)]).and_then(|review| review.result).expect("valid");
        assert_eq!(cfg.storage.snap_count == 7, applies, "{files:?} {variable}");
    }
    assert!(!with_script("", "ZOO_DATADIR_AUTOCREATE_DISABLE=1").expect("valid").storage.create_dirs);
}

#[test]
fn all_lines_get_a_verdict_despite_errors() {
    let lines = [
        ("dataDir=/no/such/directory", SettingVerdict::Supported),
        ("server.1=a:1:2", SettingVerdict::Supported),
        ("server.2=b:1:2", SettingVerdict::Supported),
        ("initLimit=soon", SettingVerdict::Refused),
        ("oraclePath=/x", SettingVerdict::Refused),
        ("java.security.auth.login.config=/no/such/file", SettingVerdict::Refused),
        ("ensembleAuthName=a", SettingVerdict::Supported),
        ("audit.enabled=true", SettingVerdict::Refused),
        ("snapCount=5", SettingVerdict::Overridden),
        ("snapCount=0", SettingVerdict::Adjusted),
        ("serverCnxnFactory=x", SettingVerdict::Irrelevant),
        ("ssl.keyStore.pasword=secret", SettingVerdict::Refused),
        ("recording.maxSizeInMb=5", SettingVerdict::Supported),
        ("sslQuorum=false", SettingVerdict::Supported),
        ("ssl.quorum.clientAuth=need", SettingVerdict::Supported),
        ("quorum.auth.enableSasl=false", SettingVerdict::Supported),
        ("admin.restore.enabled=true", SettingVerdict::Supported),
        ("digest.enabled=false", SettingVerdict::Supported),
        ("jute.maxbuffer=5000", SettingVerdict::Supported),
        ("kerberos.canonicalizeHostNames=true", SettingVerdict::Ignored),
        ("quorum.auth.kerberos.servicePrincipal=zk/_HOST", SettingVerdict::Irrelevant),
        ("enforceQuota=true", SettingVerdict::Supported),
    ];
    let review = review_of(&[("zoo.cfg", &lines.map(|(line, _)| line).join("\n"))], &[]).expect("readable");
    assert_eq!(review.findings.iter().map(|f| f.verdict).collect::<Vec<_>>(), lines.map(|(_, verdict)| verdict));
    let [myid, missing] = review.problems.as_slice() else { panic!("{:?}", review.problems) };
    assert!(myid.contains("myid") && missing.contains("syncLimit is missing"));
    assert!(review.result.is_err() && !format!("{review:?}").contains("secret"));
}

#[test]
fn encodings_and_line_endings_dont_change_the_result() {
    let clean = format!("tickTime=2000\n{ALONE}");
    let marked = format!("\u{feff}{}", clean.replace('\n', "\r\n"));
    for bytes in [
        marked.clone().into_bytes(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        clean.replace('\n', "\r").into_bytes(),
        // Windows-1252, and GBK with a backslash as its last byte.
        [b"# Gr\xf6\xdfe\n# \xd0\xc4\x95\\\n", clean.as_bytes()].concat(),
    ] {
        let cfg = ZooCfg::from_bytes(Path::new("zoo.cfg"), &bytes).expect("valid");
        assert_eq!((&cfg.shown, cfg.remarks), (&clean, vec![]));
    }
}

#[test]
fn typing_mistakes_are_refused_with_line_and_cause() {
    for (line, cause) in [
        ("dataDir=\"/data\"", "without quotes"),
        ("tickTime='2000'", "without quotes"),
        ("DigestAuthenticationProvider.superDigest=\"a:b\"", "without quotes"),
        ("dataDir=${DATA}", "without variables"),
        ("dataLogDir=/var/$USER/log", "without variables"),
        ("server.1={{ host }}:1:2", "without variables"),
        ("dataDir=~/data", "without ~"),
        ("dataDir=/data # fast disk", "comment"),
        ("dataDir=/data\u{200b}", "invisible"),
        ("dataDir=C:/data", "drive letter"),
        ("datalogdir=/log", "write dataLogDir"),
        ("skipAcl=yes", "write skipACL"),
        ("Server.1=a:1:2", "write server.1"),
        ("export tickTime=2000", "again as tickTime"),
        ("tickTime＝2000", "again as tickTime"),
        ("audit.file=/audit.log", "audit.enable"),
        ("audit.impl.class=Mine\naudit.enable=true", "Java classes"),
    ] {
        let error = read(line).expect_err(line).to_string();
        assert!(error.starts_with("zoo.cfg, line 3: ") && error.contains(cause), "{line}: {error}");
    }
    assert!(read("4lw.commands.whitelist=\"ruok\"").expect("valid").whitelist.contains("ruok"));
}

#[test]
fn a_misspelt_key_is_named_with_the_right_one() {
    for (right, wrong, line) in
        [("dataDir", "datadir", 1), ("clientPort", "client_port", 2), ("clientPort", "cleintPort", 2)]
    {
        let error = ZooCfg::from_bytes(Path::new("zoo.cfg"), ALONE.replace(right, wrong).as_bytes());
        let error = error.expect_err(wrong).to_string();
        assert!(error.contains(right) && error.contains(&format!("line {line} has {wrong}")), "{error}");
    }
    let cfg = read("ticktime=7\nsnapCuont=7").expect("valid");
    assert_eq!((cfg.timeouts.tick_ms, cfg.storage.snap_count), (7, 100_000));
    assert!(cfg.remarks[0].contains("key as tickTime") && cfg.remarks[1].contains("did you mean snapCount?"));
}

#[test]
fn values_that_apaches_server_corrects_are_corrected_with_a_warning() {
    let lines = "autopurge.snapRetainCount=1\nmaxClientCnxns=-1\nsnapCount=0\nelectionPortBindRetry=-1\n\
                 forceSync=false\nleaderServes=false";
    let cfg = read(lines).expect("valid");
    assert_eq!(
        (cfg.storage.snap_retain, cfg.max_client_cnxns, cfg.storage.snap_count, cfg.bind_retries),
        (3, 0, 2, Some(3))
    );
    assert_eq!((cfg.storage.force_sync, cfg.leader_serves, cfg.remarks.len()), (true, true, 6));
}

#[test]
fn the_purge_interval_has_units() {
    for (value, seconds) in [("-1", 0), ("0m", 0), ("2", 7200), ("3000MS", 3), ("5s", 5), ("10m", 600), ("1d", 86_400)]
    {
        let cfg = read(&format!("autopurge.purgeInterval={value}")).expect(value);
        assert_eq!(cfg.storage.purge_interval, (seconds > 0).then(|| Duration::from_secs(seconds)), "{value}");
    }
}

#[test]
fn containers_that_were_never_used_stay() {
    assert_eq!(read("").expect("valid").service.containers.never_used, Duration::ZERO);
}

#[test]
fn a_server_line_can_have_a_tls_port() {
    let tls = "ssl.clientAuth=none\nssl.keyStore.location=/k.pem\nserver.1=a:1:2";
    for (clients, host) in [(";2181;2281", None), (";;[::1]:2281", Some("::1"))] {
        let secure = read(&format!("{tls}{clients}")).expect(clients).secure.expect("TLS");
        assert_eq!((secure.host.as_deref(), secure.port), (host, Some(2281)));
    }
    let error = read(&format!("{tls};;2281\nsecureClientPort=1")).expect_err("two ports").to_string();
    assert!(error.contains("line 6: secureClientPort=1") && error.contains("2281"), "{error}");
    assert!(read("server.1=a:1:2;;2281").expect_err("no key").to_string().contains("ssl.keyStore.location"));
}

#[test]
fn a_key_in_the_wrong_case_opens_no_port_and_deletes_nothing() {
    let text = "dataDir=/tmp/zebu-config-test\nsecureClientPort=2281\nssl.clientAuth=none\n\
                ssl.keyStore.location=/k.pem\nclientport=2181\nautopurge.purgeinterval=1";
    let cfg = ZooCfg::from_bytes(Path::new("zoo.cfg"), text.as_bytes()).expect("valid");
    assert_eq!((cfg.client_port, cfg.storage.purge_interval), (None, None));
    assert_eq!(cfg.remarks.iter().filter(|remark| remark.contains("is ignored")).count(), 2);
    let alone = ZooCfg::from_bytes(Path::new("zoo.cfg"), ALONE.replace("clientPort", "clientport").as_bytes());
    assert!(alone.expect_err("no port").to_string().contains("line 2 has clientport"));
}

#[test]
fn the_port_for_observers_is_refused_with_host_name_verification() {
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("myid"), "1").expect("written");
    let lines = format!(
        "dataDir={}\ninitLimit=5\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nobserverMasterPort=3\nsslQuorum=true\n\
         ssl.quorum.keyStore.location=/k.pem\nssl.quorum.trustStore.location=/t.pem\n",
        dir.path().display()
    );
    let error = read(&lines).expect_err("refused").to_string();
    assert!(error.contains("observerMasterPort=3 is not supported"), "{error}");
    let cfg = read(&format!("{lines}ssl.quorum.hostnameVerification=false")).expect("valid");
    assert_eq!(cfg.observer_master_port, Some(3));
}

#[test]
fn each_way_to_monitor_with_java_is_ignored_and_names_its_replacement() {
    let names_replacement = |script: &str, variables: &[(&str, &str)]| {
        let review = review_of(&[("zoo.cfg", ALONE), ("java.env", script)], variables).expect(script);
        assert!(review.result.is_ok() && !format!("{:?}", review.findings).contains("secret"), "{script}");

        let ignored = review.findings.iter().filter(|finding| finding.verdict == SettingVerdict::Ignored);
        ignored.filter(|finding| finding.reason.contains("metricsProvider.className")).count()
    };

    for (name, value, count) in [
        ("SERVER_JVMFLAGS", "-javaagent:/opt/jmx_prometheus_javaagent.jar=7070:/opt/rules.yaml", 1),
        ("JVMFLAGS", "-javaagent:/opt/jolokia-jvm-agent.jar=port=8778,password=secret", 1),
        ("JAVA_TOOL_OPTIONS", "-javaagent:/opt/opentelemetry-javaagent.jar", 1),
        ("JVMFLAGS", "-Dcom.sun.management.jmxremote -Dcom.sun.management.jmxremote.port=9010", 1),
        ("JVMFLAGS", "-Dcom.sun.management.config.file=/etc/management.properties", 1),
        ("JVMFLAGS", "-Djava.rmi.server.hostname=zk1", 1),
        ("JVMFLAGS", "-XX:+ManagementServer", 1),
        ("JMXPORT", "9010", 1),
        ("JMXHOSTNAME", "zk1", 1),
        ("JMXAUTH", "false", 1),
        ("JMXSSL", "true", 1),
        ("JMXLOCALONLY", "true", 1),
        ("JMXDISABLE", "false", 1),
        ("JMX_PORT", "9010", 1),
        ("JMX_ENABLED", "true", 1),
        ("KAFKA_JMX_PORT", "9010", 1),
        ("KAFKA_JMX_OPTS", "-Dcom.sun.management.jmxremote", 1),
        ("KAFKA_OPTS", "-javaagent:/opt/jmx_prometheus_javaagent.jar=7070:/opt/rules.yaml", 1),
        ("ZOOMAIN", "-Dcom.sun.management.jmxremote org.apache.zookeeper.server.quorum.QuorumPeerMain", 0),
        ("JMXDISABLE", "true", 0),
        ("JMX_ENABLED", "false", 0),
        ("JMXPORT", "", 0),
        ("CLIENT_JVMFLAGS", "-Dcom.sun.management.jmxremote", 0),
        ("JVMFLAGS", "-Xmx1g -Dzookeeper.jmx.log4j.disable=true", 0),
    ] {
        assert_eq!(names_replacement(&format!("export {name}='{value}'"), &[]), count, "{name}={value} in a script");
        assert_eq!(names_replacement("", &[(name, value)]), count, "{name}={value} in the environment");
    }

    assert_eq!(names_replacement("JVMFLAGS=-javaagent:$(ls /opt/jmx*.jar)=7070:rules.yaml", &[]), 1);
    assert_eq!(names_replacement("JMX=-Dcom.sun.management.jmxremote.port=9010\nJVMFLAGS=$JMX", &[]), 1);
}

#[test]
fn the_properties_of_a_kerberos_service_are_not_taken_for_members() {
    let options = "-Dzookeeper.server.realm=EXAMPLE.COM -Dzookeeper.server.principal=zk/host";
    let review = review_of(&[("zoo.cfg", ALONE)], &[("JVMFLAGS", options)]).expect("readable");
    assert!(review.findings.iter().all(|finding| finding.verdict != SettingVerdict::Ignored), "{:?}", review.findings);
}

#[test]
fn harmless_values_that_apache_accepts_stop_no_start() {
    for (line, warning) in [
        ("multiAddress.enabled=true", "only one address"),
        ("multiAddress.enabled=false", ""),
        ("request_throttle_drop_stale=false", "always drops"),
        ("request_throttle_drop_stale=true", ""),
        ("maxCnxns=-1", "using 0 instead"),
        ("largeRequestMaxBytes=0", "using 104857600 instead"),
        ("commitLogCount=0", "using 500 instead"),
        ("largeRequestThreshold=-2", ""),
        ("clientPortListenBacklog=-2", ""),
        ("fsync.warningthresholdms=0", ""),
    ] {
        let said = warnings_for(line, "");
        assert!(said.contains(warning) && said.is_empty() == warning.is_empty(), "{line}: {said}");
    }
}
