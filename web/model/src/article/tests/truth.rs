//! Checks every part of a sentence against what a witness has seen: what it states, its cause, and its order.

use super::witness::Witness;
use crate::article::facts::{LOCK, PRICE};
use crate::article::moves::{A, B, Move};
use crate::article::verdict::Sentence;
use crate::islands::{self, is_established};
use crate::texts::Key;
use zebu_core::error::ZkError;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::{ProtocolEvent, SyncKind, VoteCriterion};
use zebu_core::recipe::State;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{ClientView, DisplayState, ServerView, WorldView};
use zebu_core::time::Instant;

const ONE: ServerId = ServerId(1);
const TWO: ServerId = ServerId(2);
const THREE: ServerId = ServerId(3);

/// Whether the goal of a figure holds now, by whatever way.
pub(super) fn is_reached(figure: &str, witness: &Witness, rule_holds: bool) -> bool {
    let nothing = Sentence::new(Key::FigureLeads);
    let claim = Claim { sentence: &nothing, witness, rule_holds };
    let values = || witness.asked().map(|(_, value)| value);
    let waits = |wanted| witness.asked().any(|(client, value)| client == wanted && witness.waits(value));

    match figure {
        "one-server" => claim.running().is_empty() && (waits(A) || waits(B)),
        "two-copies" | "majority" => witness.is_done("A") && witness.is_done("B"),
        "write" | "disks" => values().any(|value| witness.is_done(value) && witness.is_left_out(value)),
        "failures" => claim.running().len() == 2 && waits(A),
        "election" => witness.is_left_out("20"),
        "epochs" => values().any(|value| witness.is_committed(value) && claim.is_behind_a_back(value)),
        "partition-1" => waits(A) && witness.asked().any(|(client, value)| client == B && witness.is_done(value)),
        "catching-up" => claim.holders("30").is_empty(),
        "watch" => claim.is_watched() && values().any(|value| !claim.reads().contains(&value.to_owned())),
        "lock" => [(A, B), (B, A)].into_iter().any(|(earlier, heir)| claim.has_inherited(earlier, heir)),
        "paused-owner" => !rule_holds && witness.has_a_saved_after_b(),
        other => panic!("no goal for {other}"),
    }
}

/// A sentence without a check fails.
pub(super) fn holds(sentence: &Sentence, witness: &Witness, rule_holds: bool) -> bool {
    let claim = Claim { sentence, witness, rule_holds };
    let checks = [
        Claim::about_seat,
        Claim::about_writes,
        Claim::about_elections,
        Claim::about_epochs,
        Claim::about_recovery,
        Claim::about_watch,
        Claim::about_lock,
    ];
    checks.iter().find_map(|check| check(&claim)).unwrap_or_else(|| panic!("no check for {:?}", sentence.key))
}

/// Whether what a film points out about a woken leader is true at that time.
pub(super) fn remark_holds(remark: &Sentence, at: Instant, witness: &Witness) -> bool {
    let claim = Claim { sentence: remark, witness, rule_holds: true };
    let old = claim.id("old");
    let epoch = claim.before(old).epoch;
    let when = |is_it: &dyn Fn(&TraceEvent) -> bool| {
        witness.news().iter().find(|record| is_it(&record.event)).map_or(Instant(u64::MAX), |record| record.at)
    };
    let gives_up = when(
        &|event| matches!(event, TraceEvent::Note { server, what: ProtocolEvent::StoodDown { .. } } if *server == old),
    );
    let is_followed = when(
        &|event| matches!(event, TraceEvent::Serving { server, epoch: own } if *server != old && *own == Some(epoch)),
    );

    claim.has_woken(old)
        && match remark.key {
            Key::FigureEpochsCalls => at <= gives_up && at <= is_followed,
            Key::FigureEpochsTries => at <= gives_up && witness.zxid(claim.word("v")).unwrap().epoch() == epoch,
            Key::FigureEpochsFollowed => is_followed <= at && at <= gives_up,
            Key::FigureEpochsGivesUp => gives_up <= at && at < is_followed,
            other => panic!("no check for {other:?}"),
        }
}

struct Claim<'a> {
    sentence: &'a Sentence,
    witness: &'a Witness,
    rule_holds: bool,
}

impl Claim<'_> {
    fn about_seat(&self) -> Option<bool> {
        let (seen, named, serving) = (self.witness, &self.sentence.servers, self.ids(|server| server.serving));
        let is_free = self.holders("A").is_empty() && self.holders("B").is_empty();
        let has_ticket = || seen.is_done(self.word("owner"));
        let rival = || if self.word("c") == "A" { "B" } else { "A" };
        let sellers = || self.holders(self.word("owner"));
        let is_refused_after = |owner: &str| {
            seen.answer(self.word("c")).is_some_and(|(refused, response)| {
                response.error() == Some(ZkError::BadVersion)
                    && seen.commit(owner).is_some_and(|(sold, _)| sold < refused)
            })
        };

        Some(match self.sentence.key {
            Key::FigureSeatFree => is_free,
            Key::FigureSeatTwice => seen.is_done("A") && seen.is_done("B"),
            Key::FigureOneSold => has_ticket() && sellers() == [ONE],
            Key::FigureOneRefused => has_ticket() && is_refused_after(self.word("owner")),
            Key::FigureOneStopped => self.running().is_empty(),
            Key::FigureOneNoAnswer => self.running().is_empty() && seen.waits(self.word("c")),
            Key::FigureTwoAlone => islands::is_cut(self.view(), ONE, TWO) && serving.len() == 2,
            Key::FigureTwoUnknown => has_ticket() && sellers() == *named && named.len() == 1,
            Key::FigureTwoRefused => is_refused_after(rival()) && self.holders(rival()).len() == 2,
            Key::FigureMajorityCable => self.leads() && self.is_cut_off(self.id("other")),
            Key::FigureTwoCopied => has_ticket() && sellers().len() == 2,
            Key::FigureMajorityAll => is_free && serving.len() == 3,
            Key::FigureMajorityDetour => {
                serving.len() == 3 && self.view().links.iter().filter(|link| link.cut).count() == 2
            }
            Key::FigureMajoritySome => serving == *named && named.len() == 2,
            Key::FigureMajorityNone => serving.is_empty(),
            Key::FigureMajoritySold => has_ticket() && sellers() == *named && named.len() > 1,
            Key::FigureMajorityWaits => {
                let server = self.client(self.client_id("c")).server.unwrap();
                let island = islands::of(self.view()).into_iter().find(|island| island.contains(&server)).unwrap();
                seen.waits(self.word("c")) && island.iter().filter(|id| serving.contains(id)).count() < 2
            }
            Key::FigureMajorityRefused => is_refused_after(rival()) && self.holders(rival()).len() > 1,
            _ => return None,
        })
    }

    fn about_writes(&self) -> Option<bool> {
        let (seen, named, running) = (self.witness, &self.sentence.servers, self.running());
        let value = || self.word("v");
        let holders = || self.holders(value());
        let (is_done, waits) = (|| seen.is_done(value()), || seen.waits(value()));
        let got_no_answer = || self.got_no_answer(value());
        let disks = |view: &WorldView| -> Vec<ServerId> {
            let has = |server: &&ServerView| seen.has(server, value()) && seen.zxid(value()) <= Some(server.synced);
            view.servers.iter().filter(has).map(|server| server.id).collect()
        };
        let is_in_memory = || !holders().is_empty() && disks(self.view()).is_empty();
        let is_acknowledged = || {
            let is_ack = |note: &ProtocolEvent| matches!(note, ProtocolEvent::Acked { zxid, .. } if Some(*zxid) == seen.zxid(value()));
            seen.notes().any(|(.., note)| is_ack(note))
        };
        let is_side = || {
            let server = self.client(self.client_id("c")).server.unwrap();
            islands::of(self.view()).contains(named) && named.contains(&server)
        };
        let side_serves = || named.len() > 2 && named.iter().all(|id| seen.server(*id).serving);
        let side_stands = || named.len() < 3 && named.iter().all(|id| !seen.server(*id).serving);

        Some(match self.sentence.key {
            Key::FigureCommitLost => is_done() && seen.is_left_out(value()),
            Key::FigureCommitOnlyCopy => is_done() && holders() == *named && named.len() == 1,
            Key::FigureCommitWaits => waits() && !seen.is_committed(value()) && holders() == *named && named.len() == 1,
            Key::FigureCommitUnnoticed => self.leader().is_some_and(|leader| {
                running.iter().all(|id| *id == leader.id || islands::is_cut(self.view(), leader.id, *id))
            }),
            Key::FigureCommitSafe => holders() == *named && named.len() > 1,
            Key::FigureCommitCutOff => self.is_cut_off(self.id("s")),
            Key::FigureWriteUnanswered => waits(),
            Key::FigureWriteNotSent => waits() && !self.client(A).connected && holders().is_empty(),
            Key::FigureWriteUnknown => got_no_answer(),
            Key::FigureWriteCommitted => got_no_answer() && seen.is_committed(value()) && !seen.is_left_out(value()),
            Key::FigureWriteNotCarriedOut => got_no_answer() && seen.is_left_out(value()) && !self.is_any_lost(),

            Key::FigureDisksStart => {
                self.view().servers.iter().all(|own| price(own) == Some("10") && own.synced == own.logged)
            }
            Key::FigureDisksWaits => waits() && is_in_memory() && !is_acknowledged(),
            Key::FigureDisksEarly => is_done() && is_in_memory(),
            Key::FigureDisksStored => is_done() && disks(self.view()) == *named && !named.is_empty(),
            Key::FigureDisksSurvived => {
                seen.last_move() == Some(Move::PowerFailure)
                    && !disks(&seen.view_before).is_empty()
                    && holders().len() > 1
            }
            Key::FigureDisksLost => is_done() && disks(&seen.view_before).is_empty() && holders().is_empty(),

            Key::FigureFailuresRunning => running == *named,
            Key::FigureFailuresCommitted => {
                running == *named
                    && named.len() > 2
                    && seen.commit(value()).is_some_and(|(index, _)| seen.is_news(index))
            }
            Key::FigureFailuresWaits => running == *named && named.len() < 3 && waits() && !seen.is_committed(value()),
            Key::FigurePartitionCommitted => is_side() && is_done() && seen.is_committed(value()),
            Key::FigurePartitionWaits => is_side() && side_stands() && waits(),
            Key::FigurePartitionMajority => is_side() && side_serves(),
            Key::FigurePartitionMinority => is_side() && side_stands(),
            _ => return None,
        })
    }

    fn about_elections(&self) -> Option<bool> {
        let seen = self.witness;
        let has_got = || self.got(TWO, "20");
        let won_by = |wanted| {
            let is_adoption = |note: &ProtocolEvent| matches!(note, ProtocolEvent::VoteAdopted { vote, by, .. } if vote.leader == self.id("s") && *by == wanted);
            let has_adopted = seen
                .notes()
                .any(|(index, server, note)| seen.is_news(index) && server == self.id("other") && is_adoption(note));
            has_adopted && self.new_leader() == Some(self.id("s"))
        };
        let (winner, loser) = (|| self.before(self.id("s")), || self.before(self.id("other")));

        Some(match self.sentence.key {
            Key::FigureLeads => self.leads(),
            Key::FigureNoLeader => self.leader().is_none() && !self.has_majority(),
            Key::FigureNoLeaderYet => self.leader().is_none() && self.has_majority(),
            Key::FigureElectionBehind => {
                self.leads() && !self.holders("20").contains(&TWO) && !self.running().contains(&TWO)
            }
            Key::FigureElectionAlone => {
                self.running() == [TWO] && seen.server(TWO).vote.is_some_and(|vote| vote.leader == TWO)
            }
            Key::FigureElectionNewer => {
                won_by(VoteCriterion::Zxid) && seen.has(winner(), "20") && !seen.has(loser(), "20")
            }
            Key::FigureElectionLater => won_by(VoteCriterion::Epoch) && winner().current > loser().current,
            Key::FigureElectionTie => {
                won_by(VoteCriterion::ServerId) && winner().id > loser().id && winner().logged == loser().logged
            }
            Key::FigureElectionGot => {
                has_got() && self.new_leader().is_some() && seen.server(TWO).leader == self.new_leader()
            }
            Key::FigureElectionJoined => has_got() && self.new_leader().is_none() && seen.server(TWO).serving,
            Key::FigureElectionAll => self.holders("20").len() == 3,
            _ => return None,
        })
    }

    fn about_epochs(&self) -> Option<bool> {
        let seen = self.witness;
        let (named, old) = (|| seen.server(self.id("s")), || seen.server(self.id("old")));
        let epoch = || Epoch(self.word("epoch").parse().unwrap());
        let latest = || seen.reigns.iter().max_by_key(|(_, epoch, _)| *epoch).unwrap();
        let is_latest_and_paused = || named().paused && is_established(named()) && latest().0 == named().id;
        let has_given_up = |id| {
            let is_stand_down = |note: &ProtocolEvent| matches!(note, ProtocolEvent::StoodDown { .. });
            seen.notes().any(|(index, server, note)| seen.is_news(index) && server == id && is_stand_down(note))
        };

        Some(match self.sentence.key {
            Key::FigureEpochsLeads => self.leads() && named().epoch == epoch(),
            Key::FigureEpochsPaused => is_latest_and_paused() && latest().1 == epoch(),
            Key::FigureEpochsReplaced => old().paused && is_established(old()) && old().epoch < latest().1,
            Key::FigureEpochsCommitted => {
                let value = self.word("v");
                seen.is_committed(value) && seen.is_left_out(value) && seen.zxid(value).unwrap().epoch() == epoch()
            }
            Key::FigureEpochsUnknown => {
                let other = self.leader().filter(|other| price(other) == Some(self.word("v")));
                other.is_some() && named().paused && is_established(named()) && !seen.has(named(), self.word("v"))
            }
            Key::FigureEpochsRemoved => {
                let value = self.word("v");
                self.holders(value).is_empty() && seen.zxid(value).is_some() && !seen.is_committed(value)
            }
            Key::FigureEpochsIgnored => {
                self.has_woken(old().id) && has_given_up(old().id) && self.leads() && old().leader == Some(named().id)
            }
            Key::FigureEpochsOutvoted => {
                let has_promised = self.rule_holds && self.before(named().id).accepted > epoch();
                has_promised && self.new_leader() == Some(named().id)
            }
            Key::FigureEpochsGoneBack => named().current == epoch() && self.before(named().id).current > epoch(),
            _ => return None,
        })
    }

    fn about_recovery(&self) -> Option<bool> {
        let seen = self.witness;
        let is_removed_by = |wanted| {
            let mut syncs = seen.notes().filter_map(|(_, server, note)| match note {
                ProtocolEvent::Syncing { kind, .. } if server == THREE => Some(*kind),
                _ => None,
            });
            self.holders("30").is_empty()
                && seen.is_left_out("30")
                && !seen.is_committed("30")
                && syncs.next() == Some(wanted)
        };

        Some(match self.sentence.key {
            Key::FigureRecoveryStart => {
                self.running().is_empty() && !self.holders("20").contains(&ONE) && self.holders("30") == [THREE]
            }
            Key::FigureRecoverySent => {
                self.leads() && self.got(ONE, "20") && seen.server(ONE).leader == Some(self.id("s"))
            }
            Key::FigureRecoveryWithout => self.leads() && !self.holders("30").contains(&self.id("s")),
            Key::FigureRecoverySurvived => {
                seen.is_committed("30") && self.got_no_answer("30") && self.holders("30").len() > 1
            }
            Key::FigureRecoveryCaughtUp => {
                let (server, leader) = (seen.server(self.id("s")), self.leader().unwrap());
                !self.before(server.id).serving && server.serving && price(server) == price(leader)
            }
            Key::FigureRecoveryRemoved => is_removed_by(SyncKind::Trunc),
            Key::FigureRecoverySnapshot => is_removed_by(SyncKind::Snap),
            _ => return None,
        })
    }

    fn about_watch(&self) -> Option<bool> {
        let seen = self.witness;
        let is_price = || price(seen.server(ONE)) == Some(self.word("v"));
        let is_last_read = || self.reads().last().is_some_and(|read| read == self.word("v"));
        let has_fired =
            || seen.news().iter().any(|record| matches!(record.event, TraceEvent::WatchFired { client: A, .. }));

        Some(match self.sentence.key {
            Key::FigureWatchSet => self.is_watched() && is_last_read(),
            Key::FigureWatchFired => has_fired() && !self.is_watched(),
            Key::FigureWatchSilent => is_price() && !self.is_watched() && !has_fired(),
            Key::FigureWatchSkipped => {
                let skipped = self.word("skipped");
                is_price() && is_last_read() && seen.is_done(skipped) && !self.reads().contains(&skipped.to_owned())
            }
            _ => return None,
        })
    }

    fn about_lock(&self) -> Option<bool> {
        let seen = self.witness;
        let (owner, other) = (|| self.client_id("owner"), || self.client_id("c"));
        let state = |id| self.client(id).recipe.as_ref().filter(|_| !self.client(id).ended).map(|recipe| recipe.state);
        let is_mistaken = || state(A) == Some(State::Holding) && self.has_inherited(A, B);
        let has_higher_token = || seen.acquisition(B).unwrap().1 > seen.acquisition(A).unwrap().1;
        let is_late_save = || seen.last_move() == Some(Move::Save(A)) && is_mistaken();
        let has_b_saved = || seen.moves.iter().any(|(step, _)| *step == Move::Save(B));

        Some(match self.sentence.key {
            Key::FigureLockFree => !self.owns(A) && !self.owns(B),
            Key::FigureLockExpired => {
                let is_last = seen.acquisition(other()) == seen.acquisition(A).max(seen.acquisition(B));
                is_last && self.has_expired_with_lock(other()).is_some() && !self.owns(A) && !self.owns(B)
            }
            Key::FigureLockHeld => self.owns(owner()),
            Key::FigureLockWaits => self.owns(owner()) && state(other()) == Some(State::Waiting) && self.is_watched(),
            Key::FigureLockOrphaned => {
                self.owns(owner()) && self.client(owner()).ended && seen.expiry(owner()).is_none()
            }
            Key::FigureLockInherited => self.has_inherited(other(), owner()),

            Key::FigureFencingHolds => self.owns(A) && state(B) == Some(State::Waiting),
            Key::FigureFencingPaused => self.owns(A) && self.client(A).paused && seen.expiry(A).is_none(),
            Key::FigureFencingBoth => is_mistaken(),
            Key::FigureFencingAwake => is_mistaken() && !self.client(A).paused,
            Key::FigureFencingSaved => seen.last_move() == Some(Move::Save(B)) && has_higher_token(),
            Key::FigureFencingLearned => seen.expiry(A).is_some() && state(A) != Some(State::Holding),
            Key::FigureFencingUnnoticed => is_late_save() && !has_b_saved(),
            Key::FigureFencingRefused => is_late_save() && has_b_saved() && has_higher_token() && self.rule_holds,
            Key::FigureFencingOverwritten => is_late_save() && has_b_saved() && !self.rule_holds,
            _ => return None,
        })
    }

    fn word(&self, name: &str) -> &str {
        &self.sentence.values.iter().find(|(own, _)| *own == name).unwrap().1
    }

    fn id(&self, name: &str) -> ServerId {
        ServerId(self.word(name).parse().unwrap())
    }

    fn client_id(&self, name: &str) -> ClientId {
        if self.word(name) == "A" { A } else { B }
    }

    fn view(&self) -> &WorldView {
        &self.witness.view
    }

    fn client(&self, id: ClientId) -> &ClientView {
        self.view().clients.iter().find(|client| client.id == id).unwrap()
    }

    fn before(&self, id: ServerId) -> &ServerView {
        self.witness.view_before.servers.iter().find(|server| server.id == id).unwrap()
    }

    fn ids(&self, is_wanted: impl Fn(&ServerView) -> bool) -> Vec<ServerId> {
        self.view().servers.iter().filter(|server| is_wanted(server)).map(|server| server.id).collect()
    }

    fn running(&self) -> Vec<ServerId> {
        self.ids(|server| server.state != DisplayState::Down)
    }

    fn has_majority(&self) -> bool {
        let awake = self.ids(|server| server.state != DisplayState::Down && !server.paused);
        awake.iter().any(|one| awake.iter().any(|other| one != other && !islands::is_cut(self.view(), *one, *other)))
    }

    fn leader(&self) -> Option<&ServerView> {
        self.view().servers.iter().filter(|own| is_established(own) && !own.paused).max_by_key(|server| server.epoch)
    }

    fn leads(&self) -> bool {
        self.leader().is_some_and(|leader| leader.id == self.id("s"))
    }

    fn is_cut_off(&self, id: ServerId) -> bool {
        let is_cut = self.leader().is_some_and(|leader| islands::is_cut(self.view(), id, leader.id));
        is_cut && self.running().contains(&id) && !self.witness.server(id).serving
    }

    fn new_leader(&self) -> Option<ServerId> {
        let mut news = self.witness.notes().filter(|(index, ..)| self.witness.is_news(*index));
        news.rfind(|(.., note)| matches!(note, ProtocolEvent::Established { .. })).map(|(_, server, _)| server)
    }

    /// Whether the last move has woken a leader that was replaced.
    fn has_woken(&self, old: ServerId) -> bool {
        let before = self.before(old);
        let was_replaced = self.witness.notes().any(|(index, _, note)| {
            !self.witness.is_news(index)
                && matches!(note, ProtocolEvent::Established { epoch, .. } if *epoch > before.epoch)
        });
        self.witness.last_move() == Some(Move::Wake(old)) && is_established(before) && was_replaced
    }

    /// Whether a later leader has begun without a value, or a paused leader of its epoch lacks it.
    fn is_behind_a_back(&self, value: &str) -> bool {
        let epoch = self.witness.zxid(value).map(Zxid::epoch);
        let rivals = self.ids(|server| server.paused && is_established(server) && Some(server.epoch) == epoch);
        self.witness.is_left_out(value) || rivals.iter().any(|id| !self.holders(value).contains(id))
    }

    fn holders(&self, value: &str) -> Vec<ServerId> {
        self.ids(|server| self.witness.has(server, value))
    }

    fn got(&self, id: ServerId, value: &str) -> bool {
        self.holders(value).contains(&id) && !self.witness.has(self.before(id), value)
    }

    fn got_no_answer(&self, value: &str) -> bool {
        self.witness.answer(value).is_some_and(|(_, response)| response.error() == Some(ZkError::ConnectionLoss))
    }

    fn is_any_lost(&self) -> bool {
        self.witness.asked().any(|(_, value)| self.witness.is_done(value) && self.witness.is_left_out(value))
    }

    fn is_watched(&self) -> bool {
        self.view().servers[0].tree.iter().any(|znode| znode.watches > 0)
    }

    /// What A has read, oldest first.
    fn reads(&self) -> Vec<String> {
        let data = self.witness.events().filter_map(|event| match event {
            TraceEvent::Answered { client: A, response, .. } => response.data(),
            _ => None,
        });
        data.map(|data| String::from_utf8_lossy(data).into()).collect()
    }

    fn owns(&self, id: ClientId) -> bool {
        let lock = self.view().servers[0].tree.iter().find(|znode| znode.path == LOCK);
        lock.is_some_and(|lock| lock.owner == self.client(id).session)
    }

    /// When the session of a client expired, if it had the lock until then.
    fn has_expired_with_lock(&self, id: ClientId) -> Option<usize> {
        let (acquired, _) = self.witness.acquisition(id)?;
        let has_released = self.witness.events().skip(acquired).any(
            |event| matches!(event, TraceEvent::Command { command: Command::ControlRecipe { client, .. } } if *client == id),
        );
        self.witness.expiry(id).filter(|expired| acquired < *expired && !has_released)
    }

    fn has_inherited(&self, earlier: ClientId, heir: ClientId) -> bool {
        let Some((expired, (acquired, _))) = self.has_expired_with_lock(earlier).zip(self.witness.acquisition(heir))
        else {
            return false;
        };
        expired < acquired && self.owns(heir)
    }
}

pub(super) fn price(server: &ServerView) -> Option<&str> {
    Some(&server.tree.iter().find(|znode| znode.path == PRICE)?.data)
}
