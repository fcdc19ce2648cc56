//! Questions that engineers ask, each with the deployments, runs or lessons that answer it.
//!
//! Only the starting points are stored. The simulator computes the answers.

use crate::lessons::search::Index;
use crate::route::Route;
use crate::texts::Key;
use crate::texts::{Lang, Texts};
use zebu_core::explore::ExperimentSpec;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{DeployedServer, Deployment, Location, Preset};
use zebu_core::sim::timed_fault::{FailureSpec, FaultSpec};

#[cfg(test)]
mod tests;

/// A question.
pub struct ExploreQuestion {
    pub name: &'static str,
    /// The question itself, and then its variants.
    pub titles: &'static [Key],
    /// Further words by which the search finds it.
    search_words: Key,
    /// What each title opens.
    pub setups: fn() -> Vec<Setup>,
}

/// What a link opens.
pub enum Setup {
    Comparison(Vec<Deployment>, WantedReport),
    Run(Box<ExperimentSpec>),
    Lesson(&'static str),
}

/// The report that a link starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WantedReport {
    Single,
    Maintenance,
}

impl WantedReport {
    fn query(self) -> &'static str {
        match self {
            WantedReport::Single => "?report",
            WantedReport::Maintenance => "?report=maintenance",
        }
    }
}

/// The report that an address of Explore starts.
pub fn wanted_report(address: &str) -> Option<WantedReport> {
    [WantedReport::Single, WantedReport::Maintenance].into_iter().find(|wanted| address.ends_with(wanted.query()))
}

pub static QUESTIONS: [ExploreQuestion; 14] = [
    ExploreQuestion {
        name: "three-or-five",
        titles: &[Key::QuestionsThreeOrFive],
        search_words: Key::QuestionsThreeOrFiveWords,
        setups: three_or_five,
    },
    ExploreQuestion {
        name: "placement",
        titles: &[Key::QuestionsPlacement],
        search_words: Key::QuestionsPlacementWords,
        setups: placement,
    },
    ExploreQuestion {
        name: "one-way",
        titles: &[Key::QuestionsOneWay, Key::QuestionsOneWay2],
        search_words: Key::QuestionsOneWayWords,
        setups: one_way,
    },
    ExploreQuestion {
        name: "slow-sync",
        titles: &[Key::QuestionsSlowSync, Key::QuestionsSlowSync2, Key::QuestionsSlowSync3],
        search_words: Key::QuestionsSlowSyncWords,
        setups: slow_sync,
    },
    ExploreQuestion {
        name: "paused-holder",
        titles: &[Key::QuestionsPausedHolder],
        search_words: Key::QuestionsPausedHolderWords,
        setups: || vec![Setup::Lesson("paused-lock-holder")],
    },
    ExploreQuestion {
        name: "timeouts",
        titles: &[Key::QuestionsTimeouts],
        search_words: Key::QuestionsTimeoutsWords,
        setups: timeouts,
    },
    ExploreQuestion {
        name: "restart",
        titles: &[Key::QuestionsRestart, Key::QuestionsRestart2],
        search_words: Key::QuestionsRestartWords,
        setups: || vec![rolling_restart([1, 2, 3]), rolling_restart([3, 2, 1])],
    },
    ExploreQuestion {
        name: "weights",
        titles: &[Key::QuestionsWeights, Key::QuestionsWeights2, Key::QuestionsWeights3],
        search_words: Key::QuestionsWeightsWords,
        setups: || vec![weights(), four_of_nine(true), four_of_nine(false)],
    },
    ExploreQuestion {
        name: "lost-write",
        titles: &[Key::QuestionsLostWrite, Key::QuestionsLostWrite2],
        search_words: Key::QuestionsLostWriteWords,
        setups: || vec![Setup::Lesson("zookeeper-4643"), Setup::Lesson("zookeeper-4646")],
    },
    ExploreQuestion {
        name: "damaged-data",
        titles: &[Key::QuestionsDamagedData],
        search_words: Key::QuestionsDamagedDataWords,
        setups: || vec![Setup::Lesson("stop-with-damaged-logs")],
    },
    ExploreQuestion {
        name: "full-disks",
        titles: &[Key::QuestionsFullDisks],
        search_words: Key::QuestionsFullDisksWords,
        setups: || vec![run(Preset::OneSite.deployment(), [1, 2].map(server).map(FailureSpec::FullDisk).into())],
    },
    ExploreQuestion {
        name: "much-data",
        titles: &[Key::QuestionsMuchData],
        search_words: Key::QuestionsMuchDataWords,
        setups: much_data,
    },
    ExploreQuestion {
        name: "read-only",
        titles: &[Key::QuestionsReadOnly],
        search_words: Key::QuestionsReadOnlyWords,
        setups: read_only,
    },
    ExploreQuestion {
        name: "reconnects",
        titles: &[Key::QuestionsReconnects],
        search_words: Key::QuestionsReconnectsWords,
        setups: reconnects,
    },
];

/// The charts first show this much of a healthy ensemble.
const HEALTHY_MS: u32 = 5000;

/// It wins the first election of [`Preset::OneSite`].
const LEADER: Location = Location::Server(ServerId(3));

impl Setup {
    pub fn address(&self) -> String {
        match self {
            Setup::Comparison(both, wanted) => Route::Explore(both.to_vec()).to_string() + wanted.query(),
            Setup::Run(run) => Route::experiment((**run).clone()).to_string(),
            Setup::Lesson(name) => Route::lesson(name, None).to_string(),
        }
    }
}

/// The questions that have all words of the query, the best first.
pub fn find(query: &str) -> Vec<&'static ExploreQuestion> {
    thread_local! {
        static INDEX: Index = index();
    }
    // An index without the Chinese words must not be kept.
    let names = if Lang::Zh.is_loaded() { INDEX.with(|index| index.find(query)) } else { index().find(query) };
    names.into_iter().filter_map(|name| QUESTIONS.iter().find(|question| question.name == name)).collect()
}

fn index() -> Index {
    let (english, chinese) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
    let both = |key| format!("{} {} ", english.t(key), chinese.t(key));
    let text = |question: &ExploreQuestion| both(question.titles[0]) + &both(question.search_words);
    Index::of_titles(QUESTIONS.iter().map(|question| (question.name, text(question))))
}

fn three_or_five() -> Vec<Setup> {
    let mut five = named(Preset::OneSite, "5");
    five.servers.extend([4, 5].map(|id| DeployedServer::new(ServerId(id), format!("zk{id}"), "A".into())));
    vec![Setup::Comparison(vec![named(Preset::OneSite, "3"), five], WantedReport::Maintenance)]
}

fn much_data() -> Vec<Setup> {
    let mut deployment = named(Preset::OneSite, "500 MB, 100 Mbit/s");
    (deployment.data_mb, deployment.bandwidth_mbit) = (500, 100);
    vec![Setup::Comparison(vec![deployment], WantedReport::Single)]
}

fn read_only() -> Vec<Setup> {
    let mut deployment = named(Preset::ThreeRegions, "readonlymode.enabled=true");
    deployment.set_read_only(true);
    vec![run(deployment, vec![FailureSpec::CutOff(Location::Site("C".into()))])]
}

fn placement() -> Vec<Setup> {
    vec![Setup::Comparison(vec![Preset::TwoSites.deployment(), Preset::TieBreaker.deployment()], WantedReport::Single)]
}

fn one_way() -> Vec<Setup> {
    let deaf = |server| run(Preset::OneSite.deployment(), vec![FailureSpec::CutIncoming(server)]);
    vec![deaf(LEADER), deaf(server(1))]
}

fn slow_sync() -> Vec<Setup> {
    let slow = |deployment, of| run(deployment, vec![FailureSpec::SlowDisk { of, delay_ms: 3900 }]);
    let usual = Preset::OneSite.deployment();
    let mut patient = named(Preset::OneSite, "syncLimit=10");
    patient.timeouts.sync_limit = 10;

    let all = || Location::Site("A".into());
    vec![slow(usual.clone(), all()), slow(patient, all()), slow(usual, LEADER)]
}

fn timeouts() -> Vec<Setup> {
    let distant = |tick_ms, session_ms| {
        let mut deployment = named(Preset::TieBreaker, &format!("tickTime={tick_ms}"));
        (deployment.round_trips, deployment.remote_round_trip_us) = (Vec::new(), 80_000);
        (deployment.timeouts.tick_ms, deployment.load.session_ms) = (tick_ms, session_ms);
        deployment
    };
    vec![Setup::Comparison(vec![distant(2000, 18_000), distant(500, 10_000)], WantedReport::Single)]
}

fn rolling_restart(order: [i64; 3]) -> Setup {
    let restart =
        |(id, turn): (i64, u32)| FaultSpec::new(FailureSpec::Crash(server(id)), HEALTHY_MS + turn * 8000, Some(3000));
    let faults = order.into_iter().zip(0..).map(restart).collect();
    Setup::Run(Box::new(ExperimentSpec::new(Preset::OneSite.deployment(), 1, faults)))
}

fn weights() -> Setup {
    let mut equal = named(Preset::TwoSites, "2 + 2");
    equal.servers.pop();
    equal.servers[2].site = "B".into();

    let mut weighted = equal.clone();
    (weighted.name, weighted.servers[0].weight) = ("2 + 2, weight.1=2".into(), Some(2));
    Setup::Comparison(vec![equal, weighted], WantedReport::Single)
}

/// Three sites of three servers lose one site, and a server in each of the others.
fn four_of_nine(has_groups: bool) -> Setup {
    let mut deployment = named(Preset::TieBreaker, "3 + 3 + 3");
    deployment.servers.clear();
    for (id, site) in (1..).zip("AAABBBCCC".chars()) {
        let mut member = DeployedServer::new(ServerId(id), format!("zk{id}"), site.into());
        member.group = has_groups.then_some((id + 2) / 3);
        deployment.servers.push(member);
    }
    run(deployment, [Location::Site("C".into()), server(1), server(4)].map(FailureSpec::Crash).into())
}

fn reconnects() -> Vec<Setup> {
    let mut deployment = named(Preset::OneSite, "");
    (deployment.sites[0].clients, deployment.load.reads_per_second) = (500, 500);
    vec![run(deployment, vec![FailureSpec::Reconnect { clients: 500 }])]
}

/// A run in which these failures begin together, and last for half a minute.
fn run(deployment: Deployment, failures: Vec<FailureSpec>) -> Setup {
    let timed = |what: FailureSpec| FaultSpec::new(what.clone(), HEALTHY_MS, (!what.is_momentary()).then_some(30_000));
    Setup::Run(Box::new(ExperimentSpec::new(deployment, 1, failures.into_iter().map(timed).collect())))
}

fn named(preset: Preset, name: &str) -> Deployment {
    let mut deployment = preset.deployment();
    deployment.name = name.into();
    deployment
}

fn server(id: i64) -> Location {
    Location::Server(ServerId(id))
}
