//! Collects the evidence on which `zebu status --can-stop` and the lab's Live judge an ensemble.
//!
//! A current Zebu server checks itself. Other servers are watched for a moment: their figures show whether the writes of
//! that moment reach their disks.

use super::contact::{Contact, Counters};
use super::roster::{MemberStatus, Presence, Roster};
use super::server_status::{Role, ServerStatus, StatusError, concern_of};
use super::time_limit::timeout;
use super::{ClientOptions, start};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use zebu_live::checkup::{Checkup, LONGEST_SYNC};
use zebu_live::health::{Concern, Evidence, Examined, ServerConcern, StopVerdict};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::Request;

/// The pauses between the readings of a server that can't check itself. Apache's server logs each of them. The last one
/// is only for a write that waits for its disk.
const PAUSES: [Duration; 3] = [Duration::from_millis(250), Duration::from_secs(1), LONGEST_SYNC];

/// The time between two questions to a follower that is behind.
const RETRY: Duration = Duration::from_millis(100);

/// A checkup may take this long, whatever the limit for other answers is.
const CHECKUP_TIME: Duration = Duration::from_secs(3);

/// A commit within so many milliseconds shows that writes succeed.
const RECENT_MS: u64 = 3000;

/// Writes that have no response after this time count as waiting.
const WAITING: Duration = Duration::from_secs(1);

/// One look at the servers of a roster.
pub struct Examination<'a> {
    pub roster: &'a Roster,
    /// How long a server may take to answer, and a follower to catch up.
    pub limit: Duration,
    /// Where to make one write, if the user has asked for that: at the leader, or else at a follower, since a leader may
    /// take no clients.
    pub probes: Vec<ClientOptions>,
}

/// A server that serves clients.
struct Serving {
    contact: Contact,
    status: ServerStatus,
    own: Own,
}

/// What a server tells about itself.
enum Own {
    Checkup(Box<Checkup>),
    /// What its configuration shows, and its counters if it has any.
    Figures(Box<Examined>, Option<Counters>),
}

impl Examination<'_> {
    /// Asks all servers at the same time.
    pub async fn run(self) -> Evidence {
        let Examination { roster, limit, probes } = self;
        let presences = roster.members.iter().map(|(id, member)| (*id, member.presence)).collect();
        let mut evidence = Evidence { members: roster.ensemble.clone(), presences, ..Evidence::default() };
        let servers = contacts(roster);

        let mut serving = BTreeMap::new();
        for (id, result) in each(servers, |contact| async move { first_look(contact?, limit).await }).await {
            match result {
                Ok(server) => _ = serving.insert(id, server),
                Err(concern) => _ = evidence.servers.insert(id, concern.into()),
            }
        }

        let leaders = serving.iter().filter(|(_, server)| server.status.role.leads());
        let leader = leaders.map(|(id, server)| (server.status.zxid, *id)).max();
        let is_answered = write_once(probes, limit).await;

        // Each follower must also get the probe's write.
        let newest = leader.map(|(zxid, _)| zxid);
        let mut goal = newest;
        if let (Some((_, id)), Some(true)) = (leader, is_answered) {
            goal = goal.max(serving[&id].zxid(limit).await);
        }

        let (are_waiting, looks) = tokio::join!(
            Backlog::of(&serving, leader.map(|(_, id)| id)).lasts(limit),
            each(serving, |server| server.second_look(newest, goal, limit))
        );

        let mut has_any_written = false;
        for (id, (mut examined, has_written)) in looks {
            examined.leads = leader.is_some_and(|(_, leader)| leader == id);
            if examined.leads {
                evidence.has_committed = has_written || is_answered == Some(true);
                if is_answered == Some(false) && !evidence.has_committed {
                    examined.concerns.push(Concern::WritesWait(millis(limit)));
                } else if are_waiting && !evidence.has_committed {
                    examined.concerns.push(Concern::WritesWait(millis(WAITING)));
                }
            }
            has_any_written |= has_written;
            evidence.servers.insert(id, examined);
        }

        if leader.is_none() && has_any_written {
            evidence.has_committed = true;
            find_silent_leader(&mut evidence);
        }
        evidence
    }
}

/// How to ask each server, or why it can't be asked. A member without an address is left out.
fn contacts(roster: &Roster) -> BTreeMap<ServerId, Result<Contact, Concern>> {
    let mut servers = BTreeMap::new();
    for (id, member) in &roster.members {
        if let Some(contact) = contact_of(member, roster) {
            servers.insert(*id, contact);
        }
    }
    for (id, address) in &roster.outsiders {
        servers.insert(*id, roster.contact(address).ok_or(Concern::NotFound));
    }
    servers
}

fn contact_of(member: &MemberStatus, roster: &Roster) -> Option<Result<Contact, Concern>> {
    if member.is_displaced && member.presence.is_missing() {
        return Some(Err(Concern::Down));
    }
    // Its port may only be a guess, but the leader misses it too.
    if member.presence == Presence::NotWithLeader && member.is_down() {
        return Some(Err(Concern::Down));
    }
    Some(match member.status.as_ref()? {
        Ok(_) => Ok(roster.contact(member.address.as_ref()?)?),
        // The other servers have it, so only the way from here is closed.
        Err(StatusError::Connect(_)) if member.presence.has_contact() => Err(Concern::NoAnswer),
        Err(error) => Err(concern_of(error)),
    })
}

/// Whether the ensemble keeps its quorum without a server.
pub fn verdict_for(id: ServerId, roster: &Roster, evidence: &Evidence) -> StopVerdict {
    let verdict = evidence.can_stop(id);
    if verdict == StopVerdict::AlreadyOut && may_work_unseen(id, roster) {
        let unseen = roster.unknown().into_iter().map(|server| ServerConcern { server, concern: Concern::NotFound });
        return StopVerdict::Unchecked(unseen.collect());
    }
    verdict
}

/// Whether a server that seems to be out may work with members that can't be asked. A firewall can refuse connections
/// to it, and Apache's leader with `leaderServes=no` answers as if it had no leader.
fn may_work_unseen(id: ServerId, roster: &Roster) -> bool {
    let is_sure = roster.given.iter().any(|server| server.id == Some(id) && server.has_view);
    if is_sure || !roster.present().is_empty() {
        return false;
    }

    let mut unseen = roster.unknown();
    unseen.insert(id);
    unseen.len() > 1 && roster.ensemble.as_ref().is_some_and(|members| members.has_quorum(&unseen))
}

/// The signs of waiting writes at a leader that can't check itself. Neither is enough: proposals of an earlier
/// leadership stay open in its counters, and outstanding requests may be reads.
#[derive(Default)]
struct Backlog {
    /// The leader, if it has open proposals.
    leader: Option<Contact>,
    /// A server with outstanding requests, and their number.
    requests: Option<(Contact, u64)>,
}

impl Backlog {
    fn of(serving: &BTreeMap<ServerId, Serving>, leader: Option<ServerId>) -> Backlog {
        let mut backlog = Backlog::default();
        for (id, server) in serving {
            let Own::Figures(_, Some(counters)) = &server.own else { continue };
            if leader == Some(*id) && counters.uncommitted > Some(0) {
                backlog.leader = Some(server.contact.clone());
            }
            if let Some(count @ 1..) = counters.outstanding {
                backlog.requests = Some((server.contact.clone(), count));
            }
        }
        backlog
    }

    /// Whether both signs are still there after [`WAITING`].
    async fn lasts(self, limit: Duration) -> bool {
        let (Some(leader), Some((server, count))) = (self.leader, self.requests) else { return false };
        sleep(WAITING).await;

        let (at_leader, at_server) = tokio::join!(leader.counters(limit), server.counters(limit));
        at_leader.is_ok_and(|now| now.uncommitted > Some(0))
            && at_server.is_ok_and(|now| now.outstanding >= Some(count))
    }
}

/// Apache's leader with `leaderServes=no` answers as if it had no leader. Commits show that there is one.
fn find_silent_leader(evidence: &mut Evidence) {
    let is_unread = |server: &Examined| matches!(server.concerns[..], [Concern::NoLeader | Concern::NoAnswer]);
    let are_all_found = evidence.members.iter().flat_map(Ensemble::voters).all(|id| evidence.servers.contains_key(&id));

    let mut unread: Vec<&mut Examined> = evidence.servers.values_mut().filter(|server| is_unread(server)).collect();
    if let [server] = &mut unread[..]
        && server.concerns == [Concern::NoLeader]
        && are_all_found
    {
        **server = Examined { leads: true, refuses_clients_as_leader: true, ..Concern::TakesNoClients.into() };
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

async fn each<T, U: Send + 'static, F: Future<Output = U> + Send + 'static>(
    servers: BTreeMap<ServerId, T>,
    ask: impl Fn(T) -> F,
) -> Vec<(ServerId, U)> {
    let asking = servers.into_iter().map(|(id, server)| {
        let answer = ask(server);
        async move { (id, answer.await) }
    });
    asking.collect::<JoinSet<_>>().join_all().await
}

async fn first_look(contact: Contact, limit: Duration) -> Result<Serving, Concern> {
    let status = contact.status(limit).await.ok_or(Concern::NotFound)?.map_err(|error| concern_of(&error))?;
    if status.role == Role::ReadOnly {
        return Err(status.standing.aside.map_or(Concern::NoLeader, Concern::SteppedAside));
    }

    let own = match contact.checkup(&status, limit.max(CHECKUP_TIME)).await? {
        Some(checkup) => Own::Checkup(Box::new(checkup)),
        None => figures(&contact, limit).await,
    };
    Ok(Serving { contact, status, own })
}

async fn figures(contact: &Contact, limit: Duration) -> Own {
    let mut examined = Examined::default();
    let counters = contact.counters(limit).await.and_then(|all| all.syncs.map(|_| all).ok_or(Concern::NoFigures));
    match contact.installation(limit).await {
        Ok((members, has_files)) => {
            examined.members.extend(members);
            let has_logged = counters.as_ref().is_ok_and(|all| all.syncs > Some(0));
            examined.concerns.extend(lacks_files(has_files, has_logged).then_some(Concern::LacksFiles));
        }
        Err(concern) => examined.concerns.push(concern),
    }

    examined.concerns.extend(counters.clone().err());
    Own::Figures(Box::new(examined), counters.ok())
}

/// One directory is rightly empty until the first transaction is logged. Which one is not certain, since some versions of
/// Apache's server swap the two sizes.
fn lacks_files(has_files: [bool; 2], has_logged: bool) -> bool {
    if has_logged { has_files.contains(&false) } else { !has_files.contains(&true) }
}

/// A check of the root's version goes to every disk like any write, whether it succeeds or not, and changes nothing.
/// Returns whether it was answered in time, or `None` if no server has kept the connection, as at `maxClientCnxns`.
async fn write_once(places: Vec<ClientOptions>, limit: Duration) -> Option<bool> {
    let mut is_answered = None;
    for options in places.into_iter().take(2) {
        let (client, _events) = start(options);
        let check = Request::Check { path: path::ROOT.into(), version: -1 };
        let answer = timeout(limit, client.request(Request::Multi { ops: vec![check] })).await;
        let was_refused = !client.status().connect_errors.is_empty();

        client.close(limit.min(RETRY * 5)).await;
        if answer.is_ok() {
            return Some(true);
        }
        if !was_refused {
            is_answered = Some(false);
        }
    }
    is_answered
}

impl Serving {
    /// Returns what speaks against the server, and whether it has applied a write just now. `newest` is the leader's zxid
    /// at the first look, and `goal` the one that the server must reach.
    async fn second_look(self, newest: Option<Zxid>, goal: Option<Zxid>, limit: Duration) -> (Examined, bool) {
        let (mut examined, has_written) = match &self.own {
            Own::Checkup(checkup) => (Examined::from(&**checkup), checkup.idle_ms.is_some_and(|ms| ms < RECENT_MS)),
            Own::Figures(examined, counters) => self.watch_disk(Examined::clone(examined), *counters, limit).await,
        };

        let is_deposed = self.status.role.leads() && Some(self.status.zxid) != newest;
        if is_deposed || !self.catches_up(goal, limit).await {
            examined.concerns.push(Concern::Behind);
        }
        (examined, has_written)
    }

    /// The same rule as in a checkup: the disk must complete a write within [`LONGEST_SYNC`].
    async fn watch_disk(&self, mut examined: Examined, before: Option<Counters>, limit: Duration) -> (Examined, bool) {
        let (mut has_written, mut concern) = (false, Concern::NoRecentWrite);
        for pause in PAUSES {
            if has_written {
                concern = Concern::DiskWaits(millis(pause));
            } else if pause == LONGEST_SYNC {
                break;
            }
            sleep(pause).await;
            has_written |= self.zxid(limit).await.is_some_and(|zxid| zxid > self.status.zxid);

            let Some(before) = before else { continue };
            match self.contact.counters(limit).await {
                Ok(now) if now.syncs > before.syncs => {
                    examined.sync_us = now.mean_sync_us_since(before);
                    let slow = examined.sync_us.map(Duration::from_micros).filter(|took| *took > LONGEST_SYNC);
                    examined.concerns.extend(slow.map(|took| Concern::DiskWaits(millis(took))));
                    return (examined, has_written || self.zxid(limit).await > Some(self.status.zxid));
                }
                Ok(_) => {}
                Err(why) => concern = why,
            }
        }

        examined.concerns.extend(before.map(|_| concern));
        (examined, has_written)
    }

    /// A follower that is cut off from its leader keeps its role until `syncLimit`. It counts only if it keeps up.
    async fn catches_up(&self, goal: Option<Zxid>, limit: Duration) -> bool {
        let (deadline, mut zxid) = (Instant::now() + limit, self.status.zxid);
        while goal.is_some_and(|goal| ServerStatus::lacks(zxid, goal)) {
            sleep(RETRY).await;
            match self.zxid(limit).await {
                Some(newer) if Instant::now() < deadline => zxid = newer,
                Some(_) | None => return false,
            }
        }
        true
    }

    async fn zxid(&self, limit: Duration) -> Option<Zxid> {
        Some(self.contact.status(limit).await?.ok()?.zxid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_directory_is_a_loss_only_after_a_transaction_was_logged() {
        let cases = [([true, false], false), ([true, false], true), ([false, false], false), ([true, true], true)];
        assert_eq!(cases.map(|(has_files, has_logged)| lacks_files(has_files, has_logged)), [false, true, true, false]);
    }
}
