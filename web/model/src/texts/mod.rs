//! Texts in English and Chinese. The page never contains a sentence of its own: everything comes from
//! `static/texts/`, so that the language can change at any moment.

pub mod captions;
pub mod deployments;
pub mod failure_kinds;
pub mod failures;
pub mod faults;
pub mod glossary;
pub mod invariants;
mod key;
pub mod members;
pub mod messages;
pub mod next_event;
pub mod obstacles;
pub mod paths;
pub mod protocols;
pub mod puzzles;
pub mod recipes;
pub mod responses;
pub mod seat;
mod sessions;
pub mod states;
mod steps;

pub use key::Key;

use crate::texts::glossary::Terminology;
use std::fmt::Display;
use std::rc::Rc;
use std::sync::OnceLock;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{ServerId, SessionId};
use zebu_core::scenario::Text;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::spec::Protocol;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caption {
    pub text: String,
    /// Why, or what it means; may be empty.
    pub why: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lang {
    En,
    /// Chinese, simplified characters.
    Zh,
}

impl Lang {
    /// From a language tag such as `zh-CN`; English for all that is not Chinese.
    pub fn from_tag(tag: &str) -> Lang {
        if tag.to_ascii_lowercase().starts_with("zh") { Lang::Zh } else { Lang::En }
    }

    pub fn tag(self) -> &'static str {
        match self {
            Lang::En => "en",
            Lang::Zh => "zh-CN",
        }
    }

    pub fn other(self) -> Lang {
        match self {
            Lang::En => Lang::Zh,
            Lang::Zh => Lang::En,
        }
    }

    /// Whether its texts are there. The page may load the Chinese ones after the program.
    pub fn is_loaded(self) -> bool {
        self == Lang::En || chinese().is_some()
    }

    /// Its texts, in the order of their keys. The English ones stand in for those that are not loaded.
    fn source(self) -> &'static str {
        match self {
            Lang::En => ENGLISH,
            Lang::Zh => chinese().unwrap_or(ENGLISH),
        }
    }
}

static ENGLISH: &str = include_str!(concat!(env!("OUT_DIR"), "/en.txt"));

/// Empty if the page loads them.
static CHINESE: &str = include_str!(concat!(env!("OUT_DIR"), "/zh.txt"));
static LOADED_CHINESE: OnceLock<String> = OnceLock::new();

/// Takes the Chinese texts, one in each line, in the order of their keys.
pub fn add_chinese(lines: String) {
    LOADED_CHINESE.get_or_init(|| lines);
}

fn chinese() -> Option<&'static str> {
    if CHINESE.is_empty() { LOADED_CHINESE.get().map(String::as_str) } else { Some(CHINESE) }
}

#[derive(Clone, Debug)]
pub struct Texts {
    pub lang: Lang,
    /// Whose terms are used.
    pub terminology: Terminology,
    pub is_real: bool,
    /// Whether they tell a run as the sale of a seat, without any term.
    pub is_about_seat: bool,
    /// Groups and weights decide what a quorum is, so no text or meter says how many servers it needs.
    pub is_weighted: bool,
    /// The clients after which the sessions of the run are named.
    owners: BTreeMap<SessionId, ClientId>,
    /// In the order of the keys.
    table: Vec<&'static str>,
}

impl PartialEq for Texts {
    /// A language's texts never change, so there is no need to compare them.
    fn eq(&self, other: &Texts) -> bool {
        (self.lang, self.terminology, self.is_real, self.is_about_seat, self.is_weighted)
            == (other.lang, other.terminology, other.is_real, other.is_about_seat, other.is_weighted)
            && self.owners == other.owners
    }
}

impl Texts {
    pub fn load(lang: Lang) -> Rc<Texts> {
        Texts::about(lang, Protocol::ZooKeeper)
    }

    /// The texts of `lang`, with the terms of a protocol: in Raft, `in-raft.KEY` replaces `KEY`.
    pub fn about(lang: Lang, protocol: Protocol) -> Rc<Texts> {
        let mut table: Vec<_> = lang.source().split('\n').collect();
        let terminology = Terminology::of(protocol);
        match terminology {
            Terminology::Zab => {}
            Terminology::AtomicCommit => prefer(&mut table, key::IN_ATOMIC_COMMIT),
            Terminology::Paxos => prefer(&mut table, key::IN_PAXOS),
            Terminology::Raft => prefer(&mut table, key::IN_RAFT),
        }
        let owners = BTreeMap::new();
        Rc::new(Texts { lang, terminology, is_real: false, is_about_seat: false, is_weighted: false, owners, table })
    }

    /// The texts of `lang` for real servers: `real.KEY` replaces `KEY`, which only holds in a simulation.
    pub fn about_real_servers(lang: Lang) -> Rc<Texts> {
        let mut texts = Texts { is_real: true, ..Rc::unwrap_or_clone(Texts::load(lang)) };
        prefer(&mut texts.table, key::REAL);
        Rc::new(texts)
    }

    /// The texts of `lang` for a lesson in which servers sell a seat.
    pub fn about_seat(lang: Lang) -> Rc<Texts> {
        Rc::new(Texts { is_about_seat: true, ..Rc::unwrap_or_clone(Texts::load(lang)) })
    }

    /// The same texts for an ensemble with groups and weights: `weighted.KEY` replaces `KEY`.
    pub fn weighted(&self) -> Rc<Texts> {
        let mut texts = Texts { is_weighted: true, ..self.clone() };
        prefer(&mut texts.table, key::WEIGHTED);
        Rc::new(texts)
    }

    pub fn t(&self, key: Key) -> String {
        self.table[key as usize].into()
    }

    /// A text with `{name}` replaced by a value, and `{name|byte|bytes}` by the form that suits the value.
    pub fn fill(&self, key: Key, values: &[(&str, &dyn Display)]) -> String {
        filled(self.table[key as usize], values)
    }

    /// A text of a scenario in this language.
    pub fn own(&self, text: &Text) -> String {
        match self.lang {
            Lang::En => text.en.clone(),
            Lang::Zh => text.zh.clone(),
        }
    }

    /// A Chinese line has other places to break, so it need not part a number from its word.
    pub fn unbroken(&self, text: &str) -> String {
        match self.lang {
            Lang::En => text.into(),
            Lang::Zh => text.replace(' ', "\u{a0}"),
        }
    }

    /// `servers 1, 2 and 3`.
    pub fn servers(&self, list: &[ServerId]) -> String {
        let key = if list.len() == 1 { Key::ListServer } else { Key::ListServers };
        self.fill(key, &[("list", &self.ids(list))])
    }

    /// `1, 2 and 3`.
    pub fn ids(&self, list: &[ServerId]) -> String {
        let ids: Vec<String> = list.iter().map(ServerId::to_string).collect();
        match ids.split_last() {
            None => "–".to_string(),
            Some((only, [])) => only.clone(),
            Some((last, before)) => {
                format!("{}{}{last}", before.join(&self.t(Key::ListComma)), self.t(Key::ListAnd))
            }
        }
    }

    /// A length of time for people: `240 ms`, `2.1 s`.
    pub fn duration(&self, micros: u64) -> String {
        if micros < 999_500 {
            let ms = micros as f64 / 1000.0;
            let n = if (0.05..10.0).contains(&ms) { format!("{ms:.1}") } else { format!("{ms:.0}") };
            self.fill(Key::TimeMs, &[("n", &n)])
        } else {
            self.fill(Key::TimeS, &[("n", &format!("{:.1}", micros as f64 / 1e6))])
        }
    }
}

/// Lets the second text of each pair replace the first.
fn prefer(table: &mut [&'static str], replacements: &[(Key, Key)]) {
    for (usual, replacement) in replacements {
        table[*usual as usize] = table[*replacement as usize];
    }
}

fn filled(text: &str, values: &[(&str, &dyn Display)]) -> String {
    let mut pieces = text.split('{');
    let mut text = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        match piece.split_once('}').and_then(|(inside, rest)| Some((placeholder(inside, values)?, rest))) {
            // A Chinese list ends with a space, which only belongs before a word.
            Some((value, rest)) if rest.starts_with(['。', '，', '：', '；']) => {
                text.extend([value.trim_end(), rest])
            }
            Some((value, rest)) => text.extend([&value, rest]),
            None => text.extend(["{", piece]),
        }
    }
    text
}

/// What stands for `name` or `name|one|many`.
fn placeholder(inside: &str, values: &[(&str, &dyn Display)]) -> Option<String> {
    let (name, forms) = inside.split_once('|').unwrap_or((inside, ""));
    let value = values.iter().find(|(known, _)| *known == name)?.1.to_string();
    Some(match forms.split_once('|') {
        Some((one, _)) if value == "1" => one.into(),
        Some((_, many)) => many.into(),
        None => value,
    })
}

/// The first letter as a capital, for a sentence that begins with a list.
pub fn capital(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        // Texts that have capitals are English.
        Some(first) => std::iter::once(first.to_ascii_uppercase()).chain(chars).collect(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::collections::BTreeSet;

    fn placeholders(text: &str) -> BTreeSet<&str> {
        text.split('{').skip(1).filter_map(|rest| rest.split(['}', '|']).next()).collect()
    }

    #[test]
    fn both_languages_have_the_same_placeholders() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        for (key, (en, zh)) in key::names().iter().zip(en.table.iter().zip(&zh.table)) {
            assert!(!en.trim().is_empty(), "{key} is empty");
            assert_eq!(placeholders(en), placeholders(zh), "{key}");
        }
    }

    #[test]
    fn raft_replicates_where_zab_broadcasts() {
        let [zab, raft] = [Protocol::PaperZab, Protocol::RAFT].map(|protocol| Texts::about(Lang::En, protocol));
        assert_eq!([&zab, &raft].map(|texts| texts.t(Key::ProtocolStageBroadcast)), ["broadcast", "replication"]);
        assert_ne!(zab, raft, "components are drawn again when the protocol changes");
    }

    #[test]
    fn words_agree_with_numbers_and_values_stay_text() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        assert_eq!([1, 2].map(|n| en.fill(Key::RequestMoreClients, &[("n", &n)])), ["+1 client", "+2 clients"]);
        assert_eq!(filled("{line} · {zxid}", &[("line", &"get /{zxid}"), ("zxid", &7)]), "get /{zxid} · 7");
        assert_eq!(
            zh.fill(Key::MembersEventObserve, &[("servers", &zh.servers(&[ServerId(1)]))]),
            "观察者：服务器 1。"
        );
        assert_eq!([0, 40_000, 999_900].map(|micros| en.duration(micros)), ["0 ms", "40 ms", "1.0 s"]);
    }

    #[test]
    fn lists_and_durations_follow_the_language() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        let ids = |n: i64| (1..=n).map(ServerId).collect::<Vec<_>>();
        assert_eq!(en.servers(&ids(3)), "servers 1, 2 and 3");
        assert_eq!(en.servers(&ids(1)), "server 1");
        assert_eq!(zh.ids(&ids(2)), "1、2");
        assert_eq!(en.duration(2_140_000), "2.1 s");
        assert_eq!(en.duration(8_300), "8.3 ms");
        assert_eq!(zh.duration(240_000), "240 毫秒");
    }

    #[test]
    fn the_language_follows_the_tag() {
        for (tag, lang) in
            [("zh-CN", Lang::Zh), ("ZH", Lang::Zh), ("en-GB", Lang::En), ("de", Lang::En), ("", Lang::En)]
        {
            assert_eq!(Lang::from_tag(tag), lang, "{tag}");
        }
    }
}
