//! "Can I stop this server now?"

use std::fmt;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;

/// What a server can do for a quorum now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    Leads,
    /// It serves clients, and keeps up with the leader.
    Follows,
    /// It is down, has no leader, or doesn't keep up.
    Out,
    Unknown,
}

/// The answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    Yes,
    No,
    Unknown,
}

/// The reason for the answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It has no vote.
    Observer,
    /// These other voters are a quorum.
    QuorumRemains(Vec<ServerId>),
    /// These other voters are a quorum, but have to elect a leader.
    Election(Vec<ServerId>),
    /// There is no quorum without it, even if all other voters run.
    Indispensable,
    /// There is no quorum without it, because these voters are out.
    TooFew(Vec<ServerId>),
    /// It depends on these voters, of which nothing is known.
    Unread(Vec<ServerId>),
    /// The members of the ensemble are not known.
    NoMembers,
}

impl Verdict {
    /// Judges whether writes can go on without `server`.
    pub fn of(server: ServerId, members: Option<&Ensemble>, health: &dyn Fn(ServerId) -> Health) -> Verdict {
        let Some(members) = members else { return Verdict::NoMembers };
        if !members.is_voter(server) {
            return Verdict::Observer;
        }

        let others = |wanted: &[Health]| -> Vec<ServerId> {
            members.voters().filter(|id| *id != server && wanted.contains(&health(*id))).collect()
        };
        let is_quorum = |wanted: &[Health]| members.has_quorum(&others(wanted).into_iter().collect());
        let [leads, follows, out, unknown] = [Health::Leads, Health::Follows, Health::Out, Health::Unknown];

        if is_quorum(&[leads, follows]) {
            let reason = if health(server) == leads { Verdict::Election } else { Verdict::QuorumRemains };
            reason(others(&[leads, follows]))
        } else if is_quorum(&[leads, follows, unknown]) {
            Verdict::Unread(others(&[unknown]))
        } else if is_quorum(&[leads, follows, unknown, out]) {
            Verdict::TooFew(others(&[out]))
        } else {
            Verdict::Indispensable
        }
    }

    /// Yes, no or unknown.
    pub fn answer(&self) -> Answer {
        match self {
            Verdict::Observer | Verdict::QuorumRemains(_) | Verdict::Election(_) => Answer::Yes,
            Verdict::Indispensable | Verdict::TooFew(_) => Answer::No,
            Verdict::Unread(_) | Verdict::NoMembers => Answer::Unknown,
        }
    }
}

impl Answer {
    /// One word.
    pub fn name(self) -> &'static str {
        match self {
            Answer::Yes => "yes",
            Answer::No => "no",
            Answer::Unknown => "unknown",
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |ids: &[ServerId]| {
            let names: Vec<String> = ids.iter().map(ToString::to_string).collect();
            format!("{} {}", if ids.len() == 1 { "server" } else { "servers" }, names.join(", "))
        };
        match self {
            Verdict::Observer => f.write_str("it has no vote; only its own clients have to reconnect"),
            Verdict::QuorumRemains(ids) => write!(f, "a quorum remains: {}", list(ids)),
            Verdict::Election(ids) => {
                write!(f, "a quorum remains: {}. It is the leader, so writes pause for an election", list(ids))
            }
            Verdict::Indispensable => f.write_str("this ensemble has no quorum without it, so writes would fail"),
            Verdict::TooFew(ids) => {
                write!(f, "the others are no quorum. Down, without a leader or behind: {}", list(ids))
            }
            Verdict::Unread(ids) => write!(f, "the quorum depends on {}, which can't be read", list(ids)),
            Verdict::NoMembers => f.write_str("the members of the ensemble can't be read"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Health::{Follows, Leads, Out, Unknown};

    /// Judges server 1. Server 9 is an observer that follows.
    fn verdict(healths: &[Health], more: &str) -> Verdict {
        let lines: String = (1..=healths.len()).map(|id| format!("server.{id}=zk{id}:2888:3888\n")).collect();
        let members = Ensemble::parse(&format!("{lines}server.9=zk9:2888:3888:observer\n{more}")).unwrap();
        Verdict::of(ServerId(1), Some(&members), &|id| healths.get(id.0 as usize - 1).copied().unwrap_or(Follows))
    }

    #[test]
    fn only_voters_that_are_known_to_serve_count() {
        let ids = |ids: &[i64]| ids.iter().copied().map(ServerId).collect();
        for (healths, expected) in [
            (&[Follows, Follows, Leads][..], Verdict::QuorumRemains(ids(&[2, 3]))),
            (&[Leads, Follows, Follows], Verdict::Election(ids(&[2, 3]))),
            (&[Out, Follows, Leads], Verdict::QuorumRemains(ids(&[2, 3]))),
            (&[Follows, Out, Leads], Verdict::TooFew(ids(&[2]))),
            (&[Follows, Unknown, Leads], Verdict::Unread(ids(&[2]))),
            (&[Follows, Unknown, Leads, Follows, Follows], Verdict::QuorumRemains(ids(&[3, 4, 5]))),
            (&[Follows, Leads], Verdict::Indispensable),
            (&[Leads], Verdict::Indispensable),
        ] {
            assert_eq!(verdict(healths, ""), expected, "{healths:?}");
        }
    }

    #[test]
    fn weights_decide() {
        assert_eq!(verdict(&[Leads, Follows, Follows], "group.1=1:2:3\nweight.1=3"), Verdict::Indispensable);
        assert_eq!(verdict(&[Follows, Out, Leads], "group.1=1:2:3\nweight.3=3").answer(), Answer::Yes);
    }
}
