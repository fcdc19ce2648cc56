//! The votes of an election, and the comparison that decides it.

use crate::quorum_rule::QuorumRule;
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::VoteCriterion;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};
use zebu_core::wire::notification::Vote;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterRow {
    pub voter: ServerId,
    pub vote: Vote,
    pub best: bool,
    /// Its voter already follows or leads, and doesn't wait for its candidate to end the same election.
    pub settled: bool,
    /// It elected a server that doesn't lead now: it no longer counts.
    pub void: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Board {
    /// The votes, by voter.
    pub ballots: Vec<VoterRow>,
    /// The best vote, the best other one, and what decides between them; none if all votes are equal.
    pub decided: Option<(Vote, Vote, VoteCriterion)>,
    /// How many servers have the best vote.
    pub have: usize,
    pub need: usize,
}

impl Board {
    /// The votes while a server looks for a leader; `None` otherwise.
    pub fn new(view: &WorldView, rule: &QuorumRule) -> Option<Board> {
        let looking = view.servers.iter().any(|s| s.state == DisplayState::Looking);
        let votes = view.servers.iter().filter(|s| s.state != DisplayState::Down).filter_map(|s| {
            let vote = s.vote.filter(|v| v.leader != ServerId::NONE)?;
            let is_early = view.servers.iter().any(|candidate| has_decided_before(s, candidate));
            Some((s.id, vote, s.state != DisplayState::Looking && !is_early))
        });
        let leads = |id: ServerId| view.servers.iter().any(|s| s.id == id && s.state == DisplayState::Leading);
        let need = view.servers.first().map_or(1, |s| s.quorum);
        Board::among(votes.collect(), need, rule, leads).filter(|_| looking)
    }

    /// Compares votes; `None` without any. Only votes of servers in an election are compared. The vote of a server that
    /// already follows is from an earlier election: it counts only for a leader that has a quorum, and that leader
    /// needs no comparison.
    pub fn of(votes: Vec<(ServerId, Vote, bool)>, need: usize) -> Option<Board> {
        Board::among(votes, need, &QuorumRule::default(), |_| true)
    }

    /// The same; `leads` tells who still leads. A vote that elected somebody else counts no longer.
    fn among(
        mut votes: Vec<(ServerId, Vote, bool)>,
        need: usize,
        rule: &QuorumRule,
        leads: impl Fn(ServerId) -> bool,
    ) -> Option<Board> {
        order::sort_by_key(&mut votes, |(voter, ..)| *voter);
        let followed = |leader: ServerId| -> Vec<ServerId> {
            votes.iter().filter(|(_, v, settled)| *settled && v.leader == leader).map(|(voter, ..)| *voter).collect()
        };
        let in_office = votes.iter().filter(|(_, v, settled)| *settled && leads(v.leader)).map(|(_, v, _)| *v);
        let in_office = in_office.clone().find(|v| rule.is_met(&followed(v.leader), need));
        let mut ranked: Vec<Vote> = votes.iter().filter(|(_, _, settled)| !settled).map(|(_, vote, _)| *vote).collect();
        order::sort_by(&mut ranked, |a, b| b.cmp(a));
        ranked.dedup();
        let best = in_office.or(ranked.first().copied())?;
        let decided = match in_office {
            Some(_) => None,
            None => ranked.get(1).map(|next| (best, *next, VoteCriterion::between(&best, next))),
        };
        let is_best = |vote: &Vote, settled: bool| match in_office {
            Some(office) => vote.leader == office.leader,
            None => !settled && *vote == best,
        };
        let ballots: Vec<VoterRow> = votes
            .iter()
            .map(|&(voter, vote, settled)| {
                let void = settled && !leads(vote.leader);
                VoterRow { voter, vote, best: is_best(&vote, settled), settled, void }
            })
            .collect();
        let have = ballots.iter().filter(|b| b.best).count();
        Some(Board { ballots, decided, have, need })
    }
}

/// Whether `voter` has elected `candidate`, which is still in the same election. Each server ends its election by
/// itself, so a follower can be first. Its vote still counts.
fn has_decided_before(voter: &ServerView, candidate: &ServerView) -> bool {
    // A leader that has just given up shows its old round and vote, but has collected no votes.
    let is_voting = candidate.state == DisplayState::Looking && !candidate.ballots.is_empty();
    // Rounds begin at 1 again after a restart. A voter that serves clients is from an earlier election.
    let is_same_election = !voter.serving && voter.round == candidate.round && voter.vote == candidate.vote;
    is_voting && is_same_election && voter.vote.is_some_and(|vote| vote.leader == candidate.id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::{five, zxid};
    use zebu_core::id::Epoch;

    fn vote(epoch: i64, counter: u32, leader: i64) -> Vote {
        Vote { epoch: Epoch(epoch), zxid: zxid(1, counter), leader: ServerId(leader) }
    }

    #[test]
    fn the_winning_comparison_is_named() {
        for (a, b, by) in [
            (vote(2, 1, 1), vote(1, 9, 5), VoteCriterion::Epoch),
            (vote(1, 8, 1), vote(1, 7, 5), VoteCriterion::Zxid),
            (vote(1, 8, 3), vote(1, 8, 2), VoteCriterion::ServerId),
        ] {
            let board = Board::of(vec![(ServerId(4), b, false), (ServerId(1), a, false)], 2).unwrap();
            assert_eq!(board.decided, Some((a, b, by)));
            assert_eq!(board.ballots.iter().map(|x| (x.voter.0, x.best)).collect::<Vec<_>>(), [(1, true), (4, false)]);
            assert_eq!((board.have, board.need), (1, 2));
        }
        let equal = Board::of(vec![(ServerId(1), vote(1, 1, 3), false), (ServerId(2), vote(1, 1, 3), false)], 2);
        assert_eq!(equal.map(|b| (b.decided, b.have)), Some((None, 2)));
        assert_eq!(Board::of(Vec::new(), 2), None);
    }

    #[test]
    fn votes_of_an_earlier_election_are_not_compared() {
        // 4 and 5 still follow 5, by votes from before there was anything in a log; 1, 2 and 3 are to agree on 3.
        let old = |voter| (ServerId(voter), vote(0, 0, 5), true);
        let new = |voter, leader| (ServerId(voter), vote(1, 3, leader), false);
        let board = Board::of(vec![old(4), old(5), new(1, 3), new(2, 2), new(3, 3)], 3).unwrap();
        assert_eq!(board.decided, Some((vote(1, 3, 3), vote(1, 3, 2), VoteCriterion::ServerId)));
        assert_eq!((board.have, board.ballots.iter().filter(|b| b.best).count()), (2, 2));
        // An established leader is not replaced because of a larger id.
        let board = Board::of(vec![old(1), old(2), old(4), (ServerId(9), vote(0, 0, 9), false)], 3).unwrap();
        assert_eq!((board.decided, board.have), (None, 3));
        assert!(!board.ballots[3].best);
    }

    #[test]
    fn votes_for_a_dead_leader_no_longer_count() {
        let mut view = five();
        view.servers[2].state = DisplayState::Down;
        view.servers[0].state = DisplayState::Looking;
        view.servers[0].vote = Some(vote(1, 2, 1));
        let board = Board::new(&view, &QuorumRule::default()).unwrap();
        let seen: Vec<_> = board.ballots.iter().map(|b| (b.voter.0, b.best, b.void)).collect();
        assert_eq!(seen, [(1, true, false), (2, false, true), (4, false, true), (5, false, true)]);
        assert_eq!((board.have, board.need), (1, 3));
    }

    /// All five vote for server 3. Only server 1 has ended its election.
    fn early_follower() -> WorldView {
        let mut view = five();
        for server in &mut view.servers {
            server.serving = false;
        }
        for server in &mut view.servers[1..] {
            server.state = DisplayState::Looking;
            server.ballots = vec![(server.id, vote(1, 2, 3))];
        }
        view
    }

    #[test]
    fn the_vote_of_a_follower_that_decides_before_its_leader_counts() {
        let board = Board::new(&early_follower(), &QuorumRule::default()).unwrap();
        assert!(board.ballots.iter().all(|b| b.best && !b.void), "{board:?}");
        assert_eq!((board.decided, board.have), (None, 5));
    }

    #[test]
    fn a_vote_is_void_once_its_candidate_has_left_that_election() {
        let changes: [fn(&mut WorldView); 5] = [
            |view| view.servers[2].state = DisplayState::Down,
            |view| view.servers[2].round += 1,
            |view| view.servers[2].vote = Some(vote(1, 2, 5)),
            |view| view.servers[2].ballots.clear(),
            |view| view.servers[0].serving = true,
        ];
        for (case, change) in changes.into_iter().enumerate() {
            let mut view = early_follower();
            change(&mut view);
            let row = Board::new(&view, &QuorumRule::default()).unwrap().ballots[0];
            assert!(row.void && !row.best, "case {case}");
        }
    }

    #[test]
    fn there_are_votes_only_while_a_server_looks_for_a_leader() {
        let mut view = five();
        assert_eq!(Board::new(&view, &QuorumRule::default()), None);
        view.servers[1].state = DisplayState::Looking;
        let board = Board::new(&view, &QuorumRule::default()).unwrap();
        assert_eq!(board.ballots.len(), 5);
        assert!(!board.ballots[1].settled && board.ballots[0].settled);
    }
}
