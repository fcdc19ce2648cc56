//! How the logs decide an election: which two are compared, and why one wins.

use crate::follow::Presentation;
use crate::follow::reaction::Consequence;
use crate::history::waves::WaveKind;
use crate::islands::Island;
use crate::pictures::diagrams::events;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::server::vote_of;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, VoteCriterion};
use zebu_core::sim::view::ServerView;
use zebu_core::wire::notification::Vote;

impl StageCanvas<'_> {
    /// Whether the votes of an island are the story. Beside a leader or without a majority they decide nothing, and
    /// would only draw the eye away.
    fn tells_election(&self, island: &Island<'_>) -> bool {
        if self.keeps_answer() {
            return false;
        }
        if self.scene.options.follows {
            return true;
        }

        let is_headline = self.scene.wave.is_some_and(|wave| matches!(wave.kind, WaveKind::Failover(_)));
        let matters = island.has_quorum(&self.rule) || (is_headline && self.scene.side.is_some());
        matters && island.is_electing(&self.rule) && self.is_on_told_side(island)
    }

    /// Whether the headline is about this island, or about all.
    pub(super) fn is_on_told_side(&self, island: &Island<'_>) -> bool {
        self.scene.side.is_none_or(|side| island.servers.iter().any(|server| server.id == side))
    }

    /// Why a server votes for another one, or why others vote for it.
    pub(super) fn reason_for_vote(&self, server: &ServerView, island: &Island<'_>) -> Option<String> {
        let vote = vote_of(server)?;
        let own = offer(server);
        // A broken rule can prefer the worse log.
        if !self.tells_election(island) || vote < own || !island.voters.contains(&server.id) {
            return None;
        }

        let key = if vote.leader == server.id {
            let convinced = island.servers.iter().filter(|other| other.id != server.id && vote_of(other) == Some(vote));
            // The arrow ends at these words, so they are about the log at its other end.
            let compared = self.last_comparison(island);
            if compared.is_some_and(|(_, loser)| loser == server.id) {
                return None;
            }
            let compared = compared.filter(|(winner, _)| *winner == server.id);
            let compared =
                compared.and_then(|(_, loser)| self.scene.view.servers.iter().find(|other| other.id == loser));
            let rival =
                compared.map(offer).or(convinced.map(|other| offer(other)).max()).filter(|rival| *rival < vote)?;
            match VoteCriterion::between(&vote, &rival) {
                VoteCriterion::Epoch => Key::StageWinsEpoch,
                VoteCriterion::Zxid => Key::StageWinsLog,
                VoteCriterion::ServerId => Key::StageWinsNumber,
            }
        } else {
            match VoteCriterion::between(&vote, &own) {
                VoteCriterion::Epoch => Key::StageLosesEpoch,
                VoteCriterion::Zxid => Key::StageLosesLog,
                VoteCriterion::ServerId => Key::StageLosesNumber,
            }
        };
        Some(self.scene.texts.fill(key, &[("id", &vote.leader), ("own", &server.id)]))
    }

    /// The candidate that has won, and the one that has lost.
    pub(super) fn last_comparison(&self, island: &Island<'_>) -> Option<(ServerId, ServerId)> {
        if !self.tells_election(island) || island.servers.iter().all(|server| vote_of(server).is_none()) {
            return None;
        }
        if let Some((followed, Presentation::Done)) = self.scene.focus.shown
            && let Consequence::KeepsVote { received, own } = followed.reaction.change
        {
            return Some((own.leader, received.leader));
        }

        let still_holds =
            |voter, vote| island.servers.iter().any(|server| server.id == voter && vote_of(server) == Some(vote));
        events::notes(self.scene.recent).find_map(|(voter, note)| match *note {
            ProtocolEvent::VoteAdopted { vote, over, .. } if still_holds(voter, vote) => {
                Some((vote.leader, over.leader))
            }
            _ => None,
        })
    }

    /// Whether a student is being asked.
    pub(super) fn keeps_answer(&self) -> bool {
        let decides =
            self.scene.focus.you.is_some() && !matches!(self.scene.focus.shown, Some((_, Presentation::Done)));
        self.scene.is_asking || decides
    }
}

/// The vote of a server for itself.
fn offer(server: &ServerView) -> Vote {
    Vote { epoch: server.current, zxid: server.logged, leader: server.id }
}
