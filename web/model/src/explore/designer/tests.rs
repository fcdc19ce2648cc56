use super::edit::{DeploymentEdit, SitePiece};
use super::field::{DeploymentField, GROUPS_BY_SITE, OBSERVER, ServerField};
use super::import::Importer;
use super::refusal::EditRefusal;
use crate::explore::designer::import::File;
use crate::texts::{Lang, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, Location, Preset, RoundTrip};
use zebu_scenario_file::import::ImportError;
use zebu_scenario_file::import::Invalid;

fn set(field: DeploymentField, text: &str) -> DeploymentEdit {
    DeploymentEdit::Set(field, text.into())
}

fn edited(preset: Preset, edits: &[DeploymentEdit]) -> Result<Deployment, EditRefusal> {
    edits.iter().try_fold(preset.deployment(), |deployment, edit| edit.applied_to(&deployment))
}

fn file(text: &str) -> Vec<File> {
    vec![File { name: "zoo.cfg".into(), bytes: text.into() }]
}

#[test]
fn new_names_and_ids_keep_round_trips_and_the_leader() {
    let edits = [
        set(DeploymentField::Leader, "5"),
        set(DeploymentField::SiteName(2), " 上海 "),
        set(DeploymentField::Server(4, ServerField::Id), "0"),
    ];
    let deployment = edited(Preset::TieBreaker, &edits).unwrap();

    assert_eq!(DeploymentField::RoundTrip(0, 2).get(&deployment), "30");
    assert!(deployment.servers_in("上海").eq([ServerId(0)]));
    assert_eq!(deployment.leader, Some(ServerId(0)));
    assert_eq!(DeploymentEdit::RemoveServer(4).applied_to(&deployment).unwrap().leader, None);
}

#[test]
fn a_removed_site_leaves_its_servers_and_clients_to_another() {
    let edits =
        [DeploymentEdit::Move(SitePiece::Clients(1), 2), DeploymentEdit::RemoveSite(2), DeploymentEdit::RemoveSite(2)];
    let deployment = edited(Preset::TieBreaker, &edits).unwrap();
    assert_eq!((deployment.sites.len(), deployment.servers_in("A").count(), deployment.sites[0].clients), (2, 3, 8));
}

#[test]
fn new_voters_get_a_group() {
    let observer = set(DeploymentField::Server(0, ServerField::Role), OBSERVER);
    let edits = [
        set(DeploymentField::Groups, GROUPS_BY_SITE),
        observer,
        DeploymentEdit::AddServer(1),
        DeploymentEdit::AddSite,
        DeploymentEdit::AddServer(2),
    ];
    let lines = edited(Preset::TwoSites, &edits).unwrap().member_lines();
    assert!(lines.ends_with("group.1=2:3\ngroup.2=4:5:6\ngroup.3=7"), "{lines}");
}

#[test]
fn a_typed_round_trip_or_a_move_replaces_a_measured_one() {
    let between = [1, 2].map(|id| Location::Server(ServerId(id)));
    let mut measured = Preset::TwoSites.deployment();
    measured.round_trips.push(RoundTrip { between: between.clone(), us: 77 });

    let edits = [
        set(DeploymentField::RoundTrip(0, 1), "80"),
        set(DeploymentField::LocalRoundTrip, "1"),
        DeploymentEdit::Move(SitePiece::Server(0), 1),
    ];
    let times = edits.map(|edit| edit.applied_to(&measured).unwrap().round_trip_us(&between[0], &between[1]));
    assert_eq!(times, [77, 1000, 10_000]);
}

#[test]
fn times_are_read_as_people_type_them() {
    for (typed, shown) in [("0.25", "0.25"), ("3.9 s", "3900"), ("８０ms", "80"), ("2 000", "2000"), ("2秒", "2000")]
    {
        assert_eq!(
            DeploymentField::Sync.get(&edited(Preset::OneSite, &[set(DeploymentField::Sync, typed)]).unwrap()),
            shown
        );
    }
    for typed in ["", "-1", "2,000", "NaN", "fast"] {
        assert_eq!(
            edited(Preset::OneSite, &[set(DeploymentField::Sync, typed)]),
            Err(EditRefusal::NotATime),
            "{typed}"
        );
    }
}

#[test]
fn refusals_give_the_reason_in_both_languages() {
    let no_weights = (0..5).map(|index| set(DeploymentField::Server(index, ServerField::Weight), "0"));
    for (edits, english, chinese) in [
        (vec![set(DeploymentField::Sync, "1e99")], "0.001 to 60000", "0.001 到 60000"),
        (vec![DeploymentEdit::AddServer(0); 7], "1 to 11", "1 到 11"),
        (vec![set(DeploymentField::SiteName(0), "B")], "the name B", "都叫 B"),
        (no_weights.collect(), "No quorum", "法定人数"),
    ] {
        let refusal = edited(Preset::TwoSites, &edits).unwrap_err();
        assert!(refusal.describe(&Texts::load(Lang::En)).contains(english), "{refusal:?}");
        assert!(refusal.describe(&Texts::load(Lang::Zh)).contains(chinese), "{refusal:?}");
    }
}

#[test]
fn a_configuration_waits_for_its_dynamic_file_and_keeps_its_secrets() {
    let configuration = "tickTime=700\ninitLimit=9\nsyncLimit=4\ndataDir=/secret\nssl.keyStore.password=secret\n\
                         dynamicConfigFile=/secret/zoo.cfg.dynamic";
    let mut importer = Importer::default();
    for _ in 0..2 {
        assert_eq!(importer.read(file(configuration)), Err(EditRefusal::Configuration(ImportError::NeedsDynamicFile)));
    }

    let (deployment, _) = importer.read(file("server.0=a:2888:3888;2181\nserver.11=b:2888:3888;2181")).unwrap();
    assert_eq!((deployment.timeouts.tick_ms, deployment.servers[1].id), (700, ServerId(11)));
    assert!(!serde_json::to_string(&deployment).unwrap().contains("secret"));
}

#[test]
fn saved_deployments_and_scenarios_are_read() {
    let read = |text: &str| Importer::default().read(file(text)).map(|(deployment, _)| deployment);
    let saved = serde_json::to_string(&Preset::TieBreaker.deployment()).unwrap();

    for text in
        [&format!("\u{feff}{saved}"), &format!(r#"{{"deployment":{saved}}}"#), r#"{"deployment":"tie-breaker"}"#]
    {
        assert_eq!(read(text), Ok(Preset::TieBreaker.deployment()));
    }
    assert_eq!(read(r#"{"steps":[]}"#), Err(EditRefusal::NoDeployment));
    assert!(matches!(read(&saved[..40]), Err(EditRefusal::Json(_))));
}

#[test]
fn a_server_takes_its_share_of_the_clients_with_it() {
    let mut deployment = Preset::OneSite.deployment();
    for edit in [
        DeploymentEdit::AddSite,
        DeploymentEdit::Move(SitePiece::Server(1), 1),
        DeploymentEdit::AddSite,
        DeploymentEdit::Move(SitePiece::Server(2), 2),
    ] {
        deployment = edit.applied_to(&deployment).unwrap();
    }
    assert_eq!(Vec::from_iter(deployment.sites.iter().map(|site| site.clients)), [2, 2, 2]);
}

#[test]
fn a_mistake_in_a_configuration_is_placed_and_named_in_the_readers_language() {
    let servers = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2";
    for (first_line, chinese) in [
        ("tickTime=soon", "zoo.cfg 第 1 行有错。tickTime 必须是 "),
        ("server.4=d", "zoo.cfg 第 1 行有错。server.4 的写法不对"),
        ("Server.4=d:1:2", "zoo.cfg 第 1 行有错。原因（英文原文）：keys are case-sensitive"),
    ] {
        let bytes = format!("{first_line}\ninitLimit=10\nsyncLimit=5\n{servers}").into_bytes();
        let refusal = Importer::default().read(vec![File { name: "zoo.cfg".into(), bytes }]).unwrap_err();
        let EditRefusal::Configuration(ImportError::Invalid(message)) = &refusal else { panic!("{refusal:?}") };

        assert!(refusal.describe(&Texts::load(Lang::En)).ends_with(&message.to_string()), "{message}");
        assert!(refusal.describe(&Texts::load(Lang::Zh)).contains(chinese), "{message}");
    }

    let missing = Invalid::Missing { file: "zoo.cfg".into(), key: "initLimit".into(), what: "add it".into() };
    let missing = EditRefusal::Configuration(ImportError::Invalid(missing));
    assert!(missing.describe(&Texts::load(Lang::Zh)).contains("zoo.cfg 缺少 initLimit。"));
}
