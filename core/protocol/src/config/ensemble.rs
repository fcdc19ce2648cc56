//! The members of an ensemble, their quorums, and the text form of both.

use super::MemberKind;
use super::member_spec::{MemberSpec, split_host};
use crate::collections::{BTreeMap, BTreeSet, order};
use crate::id::ServerId;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};

/// The largest id that fits into the top byte of a session id. Configurations may contain larger ones.
pub const MAX_ID: i64 = 255;

/// One member of the ensemble.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Whether it votes.
    pub kind: MemberKind,
    /// `host:quorumPort:electionPort`, as in the configuration's text.
    pub address: String,
    /// The address for clients, if the configuration contains it: `host:port`, then `;host:port` for TLS. Either can be
    /// missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
}

/// Groups and weights of voters (`group.N`, `weight.N`). A quorum needs more than half of the weight in more than half
/// of the groups. Example: with three groups of three servers of weight 1, two servers from each of two groups are a
/// quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Hierarchy {
    /// The group of each voter.
    group: BTreeMap<ServerId, i64>,
    /// The weight of each voter. With weight 0, a server has no vote and can't lead.
    weight: BTreeMap<ServerId, i64>,
}

/// The weight in one group.
#[derive(Default)]
struct GroupWeight {
    /// The weight of those servers of the group that are in the set which is tested for a quorum.
    present: i64,
    /// The weight of all voters of the group.
    total: i64,
}

/// The members of an ensemble and the rules for its quorums.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ensemble {
    members: BTreeMap<ServerId, Member>,
    /// `None` without groups and weights. Then any majority of the voters is a quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hierarchy: Option<Hierarchy>,
    version: i64,
}

/// Why a text is not a valid configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextError(pub &'static str);

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}
impl core::error::Error for TextError {}

const SPEC: TextError = TextError(
    "expected host:quorumPort:electionPort[:participant|:observer][;[clientHost:]clientPort]. Ports range from 1 to \
     65535. Write an IPv6 address as [::1]",
);

impl Member {
    /// A member without an address for clients.
    pub fn new(kind: MemberKind, address: String) -> Member {
        Member { kind, address, client: None }
    }

    /// Parses the value of `server.N=`.
    ///
    /// # Errors
    /// If the value is not valid.
    pub fn parse(spec: &str) -> Result<Member, TextError> {
        let spec = MemberSpec::parse(spec).ok_or(SPEC)?;
        let address = format!("{}:{}:{}", spec.host, spec.quorum_port, spec.election_port);
        let client = match (spec.client, spec.secure) {
            (None, None) => None,
            (Some(plain), None) => Some(format!("{plain}")),
            (None, Some(secure)) => Some(format!(";{secure}")),
            (Some(plain), Some(secure)) => Some(format!("{plain};{secure}")),
        };
        Ok(Member { kind: spec.kind, address, client })
    }

    /// The addresses where the member listens, as `host:port`, for finding members that share an address. A client
    /// address with the wildcard host `0.0.0.0` or `[::]` is left out.
    fn places(&self) -> Vec<String> {
        let (host, ports) = split_host(&self.address).unwrap_or((&self.address, ""));
        let mut places: Vec<String> = ports.split(':').map(|port| format!("{host}:{port}")).collect();

        for client in self.client.as_deref().unwrap_or_default().split(';') {
            if client.is_empty() || client.starts_with("0.0.0.0:") || client.starts_with("[::]:") {
                continue;
            }
            if is_loopback(client) && !is_loopback(host) {
                // Two machines can both use `127.0.0.1:2181`. So put the member's host in front, to tell them apart.
                places.push(format!("{host}/{client}"));
            } else {
                places.push(client.into());
            }
        }
        places
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            MemberKind::Participant => "participant",
            MemberKind::Observer => "observer",
        };
        write!(f, "{}:{kind}", self.address)?;
        if let Some(client) = &self.client {
            write!(f, ";{client}")?;
        }
        Ok(())
    }
}

fn is_loopback(address: &str) -> bool {
    ["127.", "[::1]", "localhost"].iter().any(|start| address.starts_with(start))
}

/// The parts of a list separated by commas.
fn parts(list: Option<&str>) -> impl Iterator<Item = &str> {
    list.unwrap_or_default().split(',').map(str::trim).filter(|part| !part.is_empty())
}

fn parse_id(text: &str) -> Result<ServerId, TextError> {
    let id = text.trim().parse().ok().filter(|id| *id >= 0);
    id.map(ServerId).ok_or(TextError("a server id must be a whole number, 0 or greater"))
}

impl Hierarchy {
    fn weight(&self, server: ServerId) -> i64 {
        self.weight.get(&server).copied().unwrap_or(0)
    }

    /// For each group, the weight of `servers` and the total weight. Groups without weight don't count.
    fn groups(&self, servers: &BTreeSet<ServerId>) -> BTreeMap<i64, GroupWeight> {
        let mut groups: BTreeMap<i64, GroupWeight> = BTreeMap::new();
        for (server, group) in &self.group {
            let weight = groups.entry(*group).or_default();
            weight.total += self.weight(*server);
            if servers.contains(server) {
                weight.present += self.weight(*server);
            }
        }
        groups.retain(|_, weight| weight.total > 0);
        groups
    }

    fn has_quorum(&self, servers: &BTreeSet<ServerId>) -> bool {
        let groups = self.groups(servers);
        let won_groups = groups.values().filter(|weight| weight.present > weight.total / 2).count();
        won_groups > groups.len() / 2
    }

    /// The smallest number of servers that can be a quorum.
    fn smallest_quorum(&self) -> usize {
        let groups = self.groups(&BTreeSet::new());
        let mut needed: Vec<usize> =
            groups.iter().map(|(group, weight)| self.fewest_to_win(*group, weight.total)).collect();
        order::sort_by(&mut needed, |a, b| a.cmp(b));
        needed.iter().take(groups.len() / 2 + 1).sum()
    }

    /// The smallest number of servers that have more than half of the weight of `group`.
    fn fewest_to_win(&self, group: i64, total_weight: i64) -> usize {
        let in_group = self.group.iter().filter(|(_, other)| **other == group);
        let mut weights: Vec<i64> = in_group.map(|(server, _)| self.weight(*server)).collect();
        order::sort_by(&mut weights, |a, b| b.cmp(a));

        let mut sum = 0;
        let mut servers = 0;
        for weight in weights {
            sum += weight;
            servers += 1;
            if sum > total_weight / 2 {
                break;
            }
        }
        servers
    }
}

impl Ensemble {
    /// An ensemble with configuration version 0, which means that it is from the static file.
    pub fn new(members: BTreeMap<ServerId, Member>) -> Ensemble {
        Ensemble { members, hierarchy: None, version: 0 }
    }

    /// Parses a configuration: lines with `server.N=`, `group.N=` and `weight.N=`, and a version in hex (0 if missing).
    ///
    /// # Errors
    /// If a line is not valid, a member comes twice, a voter is not in exactly one group, or there are no members.
    pub fn parse(text: &str) -> Result<Ensemble, TextError> {
        let mut ensemble = Ensemble::new(BTreeMap::new());
        let mut groups = Vec::new();
        let mut weights = Vec::new();

        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (key, value) = line.split_once('=').ok_or(TextError("each line must have the form key=value"))?;
            let key = key.trim();
            let value = value.trim();
            match key.split_once('.') {
                Some(("server", number)) => {
                    let earlier = ensemble.members.insert(parse_id(number)?, Member::parse(value)?);
                    if earlier.is_some() {
                        return Err(TextError("a server is listed twice"));
                    }
                }
                Some(("group", number)) => {
                    let group = number.trim().parse().map_err(|_| TextError("a group id must be a number"))?;
                    groups.push((group, value));
                }
                Some(("weight", number)) => {
                    let weight: u32 =
                        value.parse().map_err(|_| TextError("a weight must be a whole number, 0 or greater"))?;
                    weights.push((parse_id(number)?, i64::from(weight)));
                }
                None if key == "version" => {
                    ensemble.version = i64::from_str_radix(value, 16)
                        .map_err(|_| TextError("the version must be a hexadecimal number"))?;
                }
                _ => return Err(TextError("only server, group, weight and version lines are allowed")),
            }
        }

        if ensemble.voters().next().is_none() {
            return Err(TextError("the configuration has no voter"));
        }
        if !groups.is_empty() || !weights.is_empty() {
            ensemble.hierarchy = Some(ensemble.hierarchy_of(&groups, &weights)?);
        }
        Ok(ensemble)
    }

    fn hierarchy_of(&self, groups: &[(i64, &str)], weights: &[(ServerId, i64)]) -> Result<Hierarchy, TextError> {
        let hierarchy = Hierarchy { group: self.groups_of_voters(groups)?, weight: self.weights_of_voters(weights) };
        if hierarchy.groups(&BTreeSet::new()).is_empty() {
            return Err(TextError("at least one voter must have a weight above 0"));
        }
        Ok(hierarchy)
    }

    /// The group of each voter, from the `group.N` lines.
    fn groups_of_voters(&self, lines: &[(i64, &str)]) -> Result<BTreeMap<ServerId, i64>, TextError> {
        if lines.is_empty() {
            // Weights without groups: all voters are in one group.
            return Ok(self.voters().map(|server| (server, 0)).collect());
        }

        let mut groups = BTreeMap::new();
        for (group, servers) in lines {
            for server in servers.split(':') {
                let server = parse_id(server)?;
                if !self.members.contains_key(&server) {
                    return Err(TextError("a group contains an unknown server (one without a server.N line)"));
                }
                if groups.insert(server, *group).is_some() {
                    return Err(TextError("a server is in two groups"));
                }
            }
        }

        groups.retain(|server, _| self.is_voter(*server));
        if self.voters().any(|server| !groups.contains_key(&server)) {
            return Err(TextError("a voter is in no group; add its id to a group.N line"));
        }
        Ok(groups)
    }

    /// The weight of each voter, from the `weight.N` lines. Without a line it is 1.
    fn weights_of_voters(&self, lines: &[(ServerId, i64)]) -> BTreeMap<ServerId, i64> {
        let mut weights: BTreeMap<ServerId, i64> = self.voters().map(|server| (server, 1)).collect();
        for (server, weight) in lines {
            // Apache's server keeps the weight of a server whose line was removed, and sends it to the others.
            if self.is_voter(*server) {
                weights.insert(*server, *weight);
            }
        }
        weights
    }

    /// The configuration after servers join (`server.N=spec`, separated by commas) and leave (ids, separated by
    /// commas).
    ///
    /// # Errors
    /// If a list is not valid, a joining server has no client port or uses the address of another member, or there are
    /// groups.
    pub fn changed(&self, joining: Option<&str>, leaving: Option<&str>) -> Result<Ensemble, TextError> {
        if self.hierarchy.is_some() {
            return Err(TextError("with groups, a reconfiguration needs a complete list of servers"));
        }

        let mut next = self.clone();
        for leaver in parts(leaving) {
            next.members.remove(&parse_id(leaver)?);
        }
        for joiner in parts(joining) {
            let (name, spec) =
                joiner.split_once('=').ok_or(TextError("a joining server must be given as server.N=spec"))?;
            let server = parse_id(name.rsplit('.').next().unwrap_or_default())?;
            let member = Member::parse(spec)?;
            if member.client.is_none() {
                return Err(TextError("a joining server needs a client port"));
            }
            next.members.insert(server, member);
        }
        Ok(next)
    }

    /// Whether no two members listen at the same address.
    pub fn has_unique_addresses(&self) -> bool {
        let mut taken = BTreeSet::new();
        self.members.values().flat_map(Member::places).all(|place| taken.insert(place))
    }

    /// Whether a real server could use the hosts of all members that are new or changed since `before`. A wrong host that
    /// was committed earlier must not block other changes.
    pub(crate) fn has_valid_new_hosts(&self, before: &Ensemble) -> bool {
        let mut changed = self.members().filter(|(id, member)| before.member(*id) != Some(member));
        changed.all(|(_, member)| {
            let line = format!("{member}");
            MemberSpec::parse(&line).is_some_and(|spec| !spec.has_stray_bracket())
        })
    }

    /// This configuration with another version.
    pub fn with_version(self, version: i64) -> Ensemble {
        Ensemble { version, ..self }
    }

    /// This configuration with other addresses, as `host:quorumPort:electionPort`. Servers that are not members are
    /// skipped.
    #[must_use]
    pub fn with_addresses(mut self, addresses: impl IntoIterator<Item = (ServerId, String)>) -> Ensemble {
        for (id, address) in addresses {
            if let Some(member) = self.members.get_mut(&id) {
                member.address = address;
            }
        }
        self
    }

    /// Whether members, roles, addresses, groups and weights are the same. The versions may differ.
    pub fn is_like(&self, other: &Ensemble) -> bool {
        self.members == other.members && self.hierarchy == other.hierarchy
    }

    /// All members in order of id.
    pub fn members(&self) -> impl Iterator<Item = (ServerId, &Member)> {
        self.members.iter().map(|(id, m)| (*id, m))
    }

    /// The voting members in order of id.
    pub fn voters(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.members.iter().filter(|(_, m)| m.kind == MemberKind::Participant).map(|(id, _)| *id)
    }

    /// Whether `id` is a voter.
    pub fn is_voter(&self, id: ServerId) -> bool {
        self.members.get(&id).is_some_and(|m| m.kind == MemberKind::Participant)
    }

    /// The group of a voter, if there are groups or weights. With weights alone, all voters are in group 0.
    pub fn group(&self, id: ServerId) -> Option<i64> {
        self.hierarchy.as_ref()?.group.get(&id).copied()
    }

    /// The weight of a voter, if there are groups or weights.
    pub fn weight(&self, id: ServerId) -> Option<u32> {
        let weight = self.hierarchy.as_ref()?.weight.get(&id)?;
        u32::try_from(*weight).ok()
    }

    /// Whether `id` can lead: it is a voter with a weight above 0.
    pub fn may_lead(&self, id: ServerId) -> bool {
        self.is_voter(id) && self.hierarchy.as_ref().is_none_or(|h| h.weight(id) > 0)
    }

    /// The member `id`, if there is one.
    pub fn member(&self, id: ServerId) -> Option<&Member> {
        self.members.get(&id)
    }

    /// The configuration's version: the zxid of its reconfiguration, or 0 for the static file.
    pub fn version(&self) -> i64 {
        self.version
    }

    /// The number of votes for a majority. With groups, the smallest number of servers that can be a quorum.
    pub fn quorum_size(&self) -> usize {
        match &self.hierarchy {
            Some(hierarchy) => hierarchy.smallest_quorum(),
            None => self.voters().count() / 2 + 1,
        }
    }

    /// Whether `servers` include more than half of all voters, or more than half of the weight in more than half of the
    /// groups.
    pub fn has_quorum(&self, servers: &BTreeSet<ServerId>) -> bool {
        match &self.hierarchy {
            Some(hierarchy) => hierarchy.has_quorum(servers),
            None => servers.iter().filter(|s| self.is_voter(**s)).count() >= self.quorum_size(),
        }
    }

    /// The text in notifications, NEWLEADER and `/zookeeper/config`: a `server.<id>=` line for each member, groups,
    /// weights, and the version in hex, without a newline at the end.
    pub fn text(&self) -> String {
        format!("{}version={:x}", self.lines(), self.version)
    }

    /// The text without the version, as in a dynamic configuration file.
    pub fn lines(&self) -> String {
        let mut text = String::new();
        for (id, member) in &self.members {
            text.push_str(&format!("server.{id}={member}\n"));
        }
        if let Some(hierarchy) = &self.hierarchy {
            let mut groups: BTreeMap<i64, Vec<String>> = BTreeMap::new();
            for (server, group) in &hierarchy.group {
                groups.entry(*group).or_default().push(format!("{server}"));
            }
            for (group, servers) in &groups {
                text.push_str(&format!("group.{group}={}\n", servers.join(":")));
            }
            for (server, weight) in &hierarchy.weight {
                text.push_str(&format!("weight.{server}={weight}\n"));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ensemble(voters: i64, observers: i64) -> Ensemble {
        Ensemble::new(
            (1..=voters + observers)
                .map(|i| {
                    let kind = if i <= voters { MemberKind::Participant } else { MemberKind::Observer };
                    (ServerId(i), Member::new(kind, format!("s{i}:2888:3888")))
                })
                .collect(),
        )
    }

    fn set(ids: &[i64]) -> BTreeSet<ServerId> {
        ids.iter().copied().map(ServerId).collect()
    }

    #[test]
    fn more_than_half_of_the_voters_is_a_quorum() {
        for (voters, observers, needed) in [(1, 0, 1), (2, 0, 2), (3, 2, 2), (4, 0, 3), (5, 1, 3)] {
            let e = ensemble(voters, observers);
            assert_eq!(e.quorum_size(), needed as usize);
            let enough: BTreeSet<_> = (1..=needed).map(ServerId).collect();
            assert!(e.has_quorum(&enough));
            let mut short: BTreeSet<_> = (1..needed).map(ServerId).collect();
            short.extend((voters + 1..=voters + observers).map(ServerId));
            assert!(!e.has_quorum(&short), "observers do not count");
        }
    }

    #[test]
    fn the_text_has_apaches_format() {
        assert_eq!(
            ensemble(1, 1).text(),
            "server.1=s1:2888:3888:participant\nserver.2=s2:2888:3888:observer\nversion=0"
        );
    }

    #[test]
    fn members_are_printed_in_full() {
        for (spec, printed) in [
            ("h:2888:3888", Some("h:2888:3888:participant")),
            ("h:2888:3888:OBSERVER;2181", Some("h:2888:3888:observer;0.0.0.0:2181")),
            ("h:1:2;127.0.0.1:2181", Some("h:1:2:participant;127.0.0.1:2181")),
            ("h:1:2:participant;2181;2281", Some("h:1:2:participant;0.0.0.0:2181;0.0.0.0:2281")),
            ("h:1:2:participant;;h:2281", Some("h:1:2:participant;;h:2281")),
            ("[::1]:1:2;[::1]:3", Some("[::1]:1:2:participant;[::1]:3")),
            ("h:1:1", None),
            ("h:1", None),
            ("h:1:2:king", None),
            ("h:1:2;", None),
            ("h:1:2;x", None),
            ("h:1:2;;", None),
            ("h:0:2", None),
            ("h:1:65536", None),
            ("::1:1:2", None),
            ("[::zz]:1:2", None),
            ("a|b:1:2", None),
            ("h=x:1:2", None),
            ("", None),
        ] {
            assert_eq!(Member::parse(spec).ok().map(|m| format!("{m}")).as_deref(), printed, "{spec}");
        }
    }

    #[test]
    fn printed_configurations_can_be_parsed() {
        let hierarchical = "server.1=a:1:2:participant;0.0.0.0:3\nserver.2=b:1:2:participant\nserver.3=c:1:2:observer\n\
                            group.1=1\ngroup.2=2\nweight.1=2\nweight.2=0\nversion=1a00000002";
        for text in [hierarchical, "server.7=h:1:2:participant\nversion=0", &ensemble(5, 2).text()] {
            assert_eq!(Ensemble::parse(text).map(|e| e.text()).as_deref(), Ok(text));
        }
        assert_eq!(Ensemble::parse(hierarchical).map(|e| e.version()), Ok(0x1a_0000_0002));
        for wrong in [
            "",
            "version=1",
            "server.1=a:1:2:observer",
            "server.1=a:1:2\nserver.1=b:1:2",
            "server.-1=a:1:2",
            "server.1=a:1:2\nversion=zz",
            "server.1=a:1:2\nclientPort=2181",
            "server.1=a:1:2\ngroup.1=2",
            "server.1=a:1:2\nserver.2=b:1:2\ngroup.1=1",
            "server.1=a:1:2\ngroup.1=1\ngroup.2=1",
            "server.1=a:1:2\nweight.1=-1",
            "server.1=a:1:2\nweight.1=0",
            "server.1",
        ] {
            assert!(Ensemble::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_quorum_needs_more_than_half_of_the_groups() {
        let line = |id: i64| format!("server.{id}=s{id}:1:2\n");
        let servers: String = (1..=9).map(line).collect();
        let three = format!("{servers}group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\n");
        let heavy = format!("{servers}group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.1=5\n");
        let zero =
            format!("{servers}group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.7=0\nweight.8=0\nweight.9=0\n");
        let weights = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nweight.1=3\n";
        for (text, servers, quorum, fewest) in [
            (&three[..], &[1, 2, 4, 5][..], true, 4),
            (&three, &[1, 2, 4, 7], false, 4),
            (&three, &[1, 2, 3, 4, 7], false, 4),
            (&heavy, &[1, 4, 5], true, 3),
            (&heavy, &[2, 3, 4, 5], false, 3),
            (&zero, &[1, 2, 4, 5], true, 4),
            (&zero, &[1, 2, 7, 8, 9], false, 4),
            (weights, &[1], true, 1),
            (weights, &[2, 3], false, 1),
        ] {
            let e = Ensemble::parse(text).unwrap();
            assert_eq!((e.has_quorum(&set(servers)), e.quorum_size()), (quorum, fewest), "{text} {servers:?}");
        }
        let zero = Ensemble::parse(&zero).unwrap();
        assert!(zero.is_voter(ServerId(7)) && !zero.may_lead(ServerId(7)) && zero.may_lead(ServerId(1)));
    }

    #[test]
    fn servers_join_and_leave() {
        let e = ensemble(3, 0);
        let names = |e: Ensemble| e.members().map(|(id, m)| format!("{id}={m}")).collect::<Vec<_>>().join(" ");
        let one = "1=s1:2888:3888:participant";
        for (joining, leaving, after) in [
            (None, Some("2,3"), Some(String::from(one))),
            (Some("server.3=x:1:2:observer;9"), Some("2"), Some(format!("{one} 3=x:1:2:observer;0.0.0.0:9"))),
            (Some("server.2=x:1:2;9"), Some("2, 3"), Some(format!("{one} 2=x:1:2:participant;0.0.0.0:9"))),
            (Some("some thing"), None, None),
            (Some("server.4=x:1:2"), None, None),
            (Some("server.x=x:1:2;9"), None, None),
            (None, Some("two"), None),
        ] {
            assert_eq!(e.changed(joining, leaving).ok().map(names), after, "{joining:?} {leaving:?}");
        }
        let same = |joining| e.changed(Some(joining), None).unwrap().has_unique_addresses();
        assert!(same("server.4=s4:2888:3888;2181,server.5=s5:2888:3888;2181"));
        assert!(same("server.4=s4:2888:3888;127.0.0.1:2181,server.5=s5:2888:3888;127.0.0.1:2181"));
        assert!(!same("server.4=s4:2888:3888;127.0.0.1:2181,server.5=s4:2889:3889;127.0.0.1:2181"));
        assert!(!same("server.4=127.0.0.1:2888:3888;127.0.0.1:2888"));
        assert!(!same("server.4=s3:2887:3888;2181"));
        assert!(!same("server.4=s4:2888:3888;s3:2888"));
        assert!(!same("server.4=s4:2888:3888;s4:2888"));
    }

    #[test]
    fn a_new_host_with_a_stray_bracket_is_not_valid() {
        let before = Ensemble::parse("server.1=old:1:2").unwrap();
        for (line, is_valid) in [
            ("h:1:2;c:3;c:4", true),
            ("[::1]:1:2;[::1]:3", true),
            ("h:1:2;;4", true),
            ("h]:1:2", false),
            ("h[1]:1:2", false),
            ("h:1:2;c[:3", false),
            ("h:1:2;;c]:3", false),
        ] {
            let ensemble = Ensemble::parse(&format!("server.1={line}")).unwrap();
            assert_eq!(ensemble.has_valid_new_hosts(&before), is_valid, "{line}");
            assert!(ensemble.has_valid_new_hosts(&ensemble), "{line} is no change");
        }
    }
}
