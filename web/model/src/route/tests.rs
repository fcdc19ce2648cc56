use super::*;
use crate::texts::protocols::PROTOCOLS;
use zebu_core::sim::deployment::{DeploymentError, Preset};
use zebu_core::sim::spec::{ElectionTimeout, Protocol};

fn settings(hash: &str) -> Settings {
    let Ok(Route::Run(run)) = Route::parse(hash) else { panic!("{hash} is no run") };
    let (Source::Free(settings) | Source::Lesson(_, settings)) = run.source else { panic!("{hash} has no settings") };
    settings
}

#[test]
fn an_address_is_written_as_it_is_read() {
    let addresses = "#/ #/? #/live #/unsaved #/edit #/compare #/handout/leader-crash #/explore #/explore/one-site/two-sites \
        #/?seed=9&step=300&ready #/course #/course/search?q=%E9%94%81 #/?servers=9&observers=2&paused #/?protocol=raft&timeout=20-40&seed=3 \
        #/s/leader-crash?seed=7&step=412&run=end&memory=8 #/s/a?step=9&question&path=short #/r/abc-_ \
        #/turn/one-write?seed=3&step=5&follow&you=2 \
        #/r/abc?scenario=leader-crash&step=40 #/run/two-sites?seed=1&crash=site:A,after:5&step=7";
    for hash in addresses.split(' ') {
        assert_eq!(Route::parse(hash).map(|route| route.to_string()).as_deref(), Ok(hash));
    }
}

#[test]
fn other_spellings_lead_to_the_same_page() {
    for (hash, route) in [
        ("", Route::Welcome),
        ("/", Route::Welcome),
        ("#/article", Route::Article(String::new())),
        ("#/article/epochs", Route::Article("epochs".into())),
        ("#/free", Route::free()),
        ("#/free/?servers=3&seed=4&follow", Route::parse("#/?servers=3&seed=4&follow").unwrap()),
        ("/compare/?x=1", Route::Compare),
        ("#/s/compare", Route::lesson("compare", None)),
        ("#/handout/leader-crash?x", Route::Handout("leader-crash".into())),
        ("#/explore/?from=mail", Route::Explore(Vec::new())),
    ] {
        assert_eq!(Route::parse(hash), Ok(route), "{hash}");
    }
}

#[test]
fn each_setting_is_read_into_its_field() {
    let all = settings("#/s/a?servers=9&observers=2&seed=7&run=end");
    assert_eq!((all.servers, all.observers, all.seed, all.run_to_end), (Some(9), Some(2), Some(7), true));
    for (name, protocol) in PROTOCOLS {
        assert_eq!(settings(&format!("#/?protocol={name}")).protocol, protocol);
    }

    let raft = Protocol::Raft { timeout_ms: ElectionTimeout { min: 20, max: 40 }, broken: None };
    assert_eq!(settings("#/?timeout=20-40&protocol=raft").protocol, raft);
}

#[test]
fn a_first_visit_and_free_mode_need_no_other_scenarios() {
    let needs = ["", "#/?", "#/?servers=3", "#/live", "#/s/a", "#/compare"]
        .map(|hash| Route::parse(hash).unwrap().needs_scenarios());
    assert_eq!(needs, [false, false, false, false, true, true]);
}

#[test]
fn errors_name_the_wrong_part() {
    for (hash, named) in [
        ("#/x/abc", "x/abc"),
        ("#/s/../../etc", "s/../../etc"),
        ("#/s/", "s"),
        ("#/free/x", "free/x"),
        ("#/?servers=2", "servers=2"),
        ("#/?servers=10", "servers=10"),
        ("#/?observers=-1", "observers=-1"),
        ("#/?seed=abc", "seed=abc"),
        ("#/?seed=99999999999999999999999", "seed=99999999999999999999999"),
        ("#/?step=99999999", "step=99999999"),
        ("#/?memory=1", "memory=1"),
        ("#/?foo", "foo"),
        ("#/?protocol=chubby", "protocol=chubby"),
        ("#/?protocol=raft&timeout=5-300", "timeout=5-300"),
        ("#/?protocol=raft&timeout=300-100", "timeout=300-100"),
        ("#/?protocol=raft&timeout=150", "timeout=150"),
        ("#/?timeout=150-300", "timeout=150-300"),
        ("#/s/a?run=middle", "run=middle"),
        ("#/r/a?step=x", "step=x"),
        ("#/r/a?scenario=../x", "scenario=../x"),
        ("#/r/a?what", "what"),
        ("#/compared", "compared"),
    ] {
        assert_eq!(Route::parse(hash), Err(RouteError::Part(named.into())), "{hash}");
    }
    assert_eq!(Route::parse(&"é".repeat(5000)), Err(RouteError::Part("é".repeat(40) + "…")));
}

#[test]
fn deployments_survive_their_address_unless_they_are_damaged_or_invalid() {
    let mut own = Preset::ThreeRegions.deployment();
    own.name = "北京 / <b>?".into();
    let both = Route::Explore(vec![Preset::TwoSites.deployment(), own.clone()]);
    assert_eq!(Route::parse(&both.to_string()), Ok(both));

    own.servers.iter_mut().for_each(|server| server.observer = true);
    let address = Route::Explore(vec![own]).to_string();
    assert_eq!(Route::parse(&address), Err(RouteError::Explore(LinkError::Deployment(DeploymentError::NoQuorum))));
    for damaged in [&address[..80], "#/explore/四", "#/explore/one-site/one-site/one-site"] {
        assert_eq!(Route::parse(damaged), Err(RouteError::Explore(LinkError::Damaged)), "{damaged}");
    }
}

#[test]
fn only_letters_and_digits_stay_unescaped_in_an_option() {
    let text = "aZ9 -_.~+%&锁";
    assert_eq!(percent_encoded(text), "aZ9%20%2D%5F%2E%7E%2B%25%26%E9%94%81");
    assert_eq!(readable(&percent_encoded(text)), text);
}
