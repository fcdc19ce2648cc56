use super::*;
use zebu_core::sim::deployment::DeploymentError;

const SETTINGS: &str = "tickTime=500\ninitLimit=7\nsyncLimit=3\n";
const MEMBERS: &str = "server.0=a:1:2\nserver.11=b:1:2;2181\nserver.22=[::1]:1:2\nserver.33=d:1:2:observer\n";

fn read(text: &str) -> Result<Import, ImportError> {
    deployment(&[("zoo.cfg", text.as_bytes())])
}

fn ensemble_with(lines: &str) -> Result<Import, ImportError> {
    read(&format!("{SETTINGS}{MEMBERS}{lines}\n"))
}

#[test]
fn groups_become_sites() {
    let Import { deployment, remarks } = ensemble_with("group.7=0:22\ngroup.3=11\nweight.22=0").unwrap();
    let found: Vec<_> = deployment.servers.iter().map(|s| (s.id.0, &*s.host, &*s.site, s.group, s.weight)).collect();
    let expected = [
        (0, "a", "B", Some(7), None),
        (11, "b", "A", Some(3), None),
        (22, "[::1]", "B", Some(7), Some(0)),
        (33, "d", "A", None, None),
    ];
    assert_eq!(found, expected);
    assert_eq!(remarks, [Remark::GroupsAsSites]);
}

#[test]
fn weights_alone_and_many_groups_give_one_site() {
    let many: String = (1..=7).map(|id| format!("server.{id}=h{id}:1:2\ngroup.{id}={id}\n")).collect();
    for (import, group) in [(ensemble_with("weight.0=3"), None), (read(&format!("{SETTINGS}{many}")), Some(1))] {
        let Import { deployment, remarks } = import.unwrap();
        assert_eq!((deployment.sites.len(), deployment.servers[0].group), (1, group));
        assert_eq!(remarks, [Remark::OneSite]);
    }
}

#[test]
fn a_standalone_file_and_a_list_of_members_are_enough() {
    for (text, servers, tick_ms, remark) in [
        ("dataDir=/data\nclientPort=2181", 1, 3000, Remark::Standalone),
        (&format!("{MEMBERS}version=100000000"), 4, 2000, Remark::DefaultTimeouts),
    ] {
        let Import { deployment, remarks } = read(text).unwrap();
        assert_eq!((deployment.servers.len(), deployment.timeouts.tick_ms, &remarks[0]), (servers, tick_ms, &remark));
    }
}

#[test]
fn the_dynamic_file_is_requested_and_found() {
    let text = format!("{SETTINGS}dynamicConfigFile=/conf/zoo.cfg.dynamic.2");
    let (main, named) = (("zoo.cfg", text.as_bytes()), ("zoo.cfg.dynamic.2", MEMBERS.as_bytes()));
    let (older, pasted) = (("zoo.cfg.dynamic.1", &b"server.1=a:1:2"[..]), ("zoo.cfg", MEMBERS.as_bytes()));

    assert_eq!(deployment(&[main, ("myid", b"11")]), Err(ImportError::NeedsDynamicFile));
    for files in [&[main, named][..], &[older, named, main], &[main, pasted]] {
        assert_eq!(deployment(files).unwrap(), ensemble_with("").unwrap());
    }
    for files in [&[main, older, pasted][..], &[main, main], &[older, named]] {
        assert_eq!(deployment(files), Err(ImportError::SeveralConfigurations));
    }
}

#[test]
fn remarks_name_what_has_no_effect() {
    for (line, remark) in [
        ("leaderServes=no", Some(Remark::NotSimulated("leaderServes"))),
        ("leaderServes=yes", None),
        ("readonlymode.enabled=true", Some(Remark::ReadOnlyWithoutLocalSessions)),
        ("readonlymode.enabled=true\nlocalSessionsEnabled=true", None),
        ("serverId=1", None),
        ("server.9=e:1:2\nserver.9=f:1:2", Some(Remark::Overridden { line: 8, by: 9 })),
        ("sever.144=e:1:2", Some(Remark::Misspelled { line: 8, key: "server.N" })),
        ("maxSessiontimeot=1", Some(Remark::Misspelled { line: 8, key: "maxSessionTimeout" })),
    ] {
        assert_eq!(ensemble_with(line).unwrap().remarks.get(1), remark.as_ref(), "{line}");
    }
}

#[test]
fn keys_in_capitals_are_refused_for_that_reason() {
    let error = read(&format!("{SETTINGS}{MEMBERS}").to_uppercase()).unwrap_err().to_string();
    assert!(error.starts_with("zoo.cfg, line 4: keys are case-sensitive; write server.0"), "{error}");
}

#[test]
fn no_result_quotes_the_file() {
    for line in [
        "ssl.keyStore.password=hunter2",
        "hunter2",
        "oraclePath=/hunter2",
        "tickTime=2000\\\nssl.keyStore.password=hunter2",
        "server.4=user:hunter2@host:1:2",
        "server.hunter2=a:1:2",
        "Server.hunter2=1",
        "export server.hunter2=1\nServer.hunter2=1",
        "group.hunter2=0",
        "weight.0=hunter2",
        "dynamicConfigFile=/hunter2",
    ] {
        let dynamic = format!("{MEMBERS}{line}");
        let files = [("zoo.cfg", &b"dynamicConfigFile=members"[..]), ("members", dynamic.as_bytes())];
        let shown = format!("{:?} {:?}", ensemble_with(line), deployment(&files));
        assert!(!shown.contains("hunter2"), "{shown}");
    }
}

#[test]
fn other_files_and_those_past_a_limit_are_refused() {
    for text in ["", "# tickTime=1", "<html>", "{\"servers\": []}"] {
        assert_eq!(read(text), Err(ImportError::NotAConfiguration), "{text}");
    }
    for text in ["#".repeat(MAX_SIZE + 1), "a=1\n".repeat(5001)] {
        assert_eq!(read(&text), Err(ImportError::TooLarge));
    }

    let twelve: String = (1..=12).map(|id| format!("server.{id}=h{id}:1:2\n")).collect();
    let refusal = DeploymentError::OutOfRange { setting: "servers", value: 12, allowed: 1..=11 };
    assert_eq!(read(&twelve), Err(refusal.into()));
}
