//! An election: the best vote against another one, field by field, and who supports it.

use super::sheet::{self, Sheet, SheetTally};
use super::{events, roster};
use crate::action::View;
use crate::drawing::{Anchor, Group, text};
use crate::geometry::Area;
use crate::islands::is_voter;
use crate::pictures::Scene;
use crate::pictures::vote_board::Board;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, VoteCriterion};
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::wire::notification::Vote;

/// The fields of a vote in the order in which they are compared.
const FIELDS: [(VoteCriterion, Key); 3] = [
    (VoteCriterion::Epoch, Key::VotesEpoch),
    (VoteCriterion::Zxid, Key::VotesZxid),
    (VoteCriterion::ServerId, Key::VotesId),
];

struct Election {
    best: Vote,
    rival: Option<Vote>,
    supporters: Vec<ServerId>,
    /// The key of the sentence about its state.
    outcome: Key,
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let board = Board::new(scene.view, &scene.quorum_rule());
    let running = board.as_ref().and_then(|board| Election::running(scene, board));
    let Some(election) = running.or_else(|| Election::ended(scene)).or_else(|| Election::unobserved(scene)) else {
        return roster::empty(scene, View::Votes, &scene.texts.t(Key::VotesNone));
    };

    let mut sheet = Sheet::new(scene, 38.0, 18.0);
    let mut root = sheet::root(View::Votes);
    let small = sheet.small;
    roster::strip(&mut sheet, &mut root, &|server, width| {
        let Some((class, keys, candidate)) = election.part_of(scene, server, board.as_ref()) else {
            return ("", String::new());
        };
        let [long, short] = keys.map(|key| scene.texts.fill(key, &[("id", &candidate)]));
        (class, if text::width(&long, small) <= width { long } else { short })
    });

    let (have, need, voters) = (election.supporters.len(), roster::quorum(scene.view), roster::voters(scene.view));
    let sentence =
        scene.texts.fill(election.outcome, &[("id", &election.best.leader), ("have", &have), ("need", &need)]);
    let tally = SheetTally { answered: &election.supporters, need, voters: voters.max(have) };
    let area = sheet.take_bottom(3.0);
    root.add(sheet.verdict(
        "verdict",
        area,
        Some(tally),
        (if scene.quorum_rule().is_met(&election.supporters, need) { "good-text" } else { "bold-text" }, &sentence),
    ));
    root.add(election.comparison(&sheet));
    root
}

impl Election {
    fn running(scene: &Scene<'_>, board: &Board) -> Option<Election> {
        let leading = || board.ballots.iter().filter(|row| row.best);
        let best = leading().next()?.vote;
        // Once a server leads by this vote, the others only have to notice it.
        let has_won = |server: &ServerView| server.state == DisplayState::Leading && server.vote == Some(best);
        if leading().any(|row| row.settled) || scene.view.servers.iter().any(has_won) {
            return None;
        }

        let votes = |id: &ServerId| scene.view.servers.iter().any(|server| server.id == *id && is_voter(server));
        let held = board.ballots.iter().filter(|row| !row.settled).map(|row| row.vote).collect();
        Some(Election {
            best,
            rival: rival(best, held, &mut events::notes(scene.events)),
            supporters: leading().map(|row| row.voter).filter(votes).collect(),
            outcome: Key::VotesRunning,
        })
    }

    fn ended(scene: &Scene<'_>) -> Option<Election> {
        let mut notes = events::notes(scene.events);
        let (best, supporters, runner_up) = notes.find_map(|(server, note)| match note {
            ProtocolEvent::Elected { leader, vote, voters, runner_up } if *leader == server => {
                Some((*vote, voters.clone(), runner_up.map(|(vote, _)| vote)))
            }
            _ => None,
        })?;
        let rival = rival(best, runner_up.into_iter().collect(), &mut notes);
        Some(Election { best, rival, supporters, outcome: Key::VotesElected })
    }

    /// Of an election before the known events, the leader still has the vote that won.
    fn unobserved(scene: &Scene<'_>) -> Option<Election> {
        let leader = roster::leader(scene.view)?;
        let following = scene.view.servers.iter().filter(|server| server.leader == Some(leader.id));
        let supporters = following.filter(|server| is_voter(server)).map(|server| server.id).collect();
        Some(Election { best: leader.vote?, rival: None, supporters, outcome: Key::VotesUnobserved })
    }

    /// What a server does in it: a style class, the key of a text, and the server's candidate.
    fn part_of(
        &self,
        scene: &Scene<'_>,
        server: &ServerView,
        board: Option<&Board>,
    ) -> Option<(&'static str, [Key; 2], ServerId)> {
        let candidate = server.vote.map(|vote| vote.leader).filter(|id| *id != ServerId::NONE)?;
        let is_void = board.is_some_and(|board| board.ballots.iter().any(|row| row.voter == server.id && row.void));
        let supports = self.supporters.contains(&server.id) && candidate == self.best.leader;
        let (class, keys) = match server.state {
            DisplayState::Looking if !is_voter(server) => return None,
            _ if is_void => ("alarm-text", [Key::VotesVoid, Key::VotesVoidShort]),
            DisplayState::Looking => {
                (if supports { "good-text" } else { "bold-text" }, [Key::VotesVotesFor, Key::VotesVotesForShort])
            }
            _ if supports => ("good-text", [Key::VotesVotedFor, Key::VotesVotedForShort]),
            DisplayState::Following if has_joined_later(scene, server.id) => {
                ("bold-text", [Key::VotesJoined, Key::VotesJoinedShort])
            }
            DisplayState::Following | DisplayState::Observing => {
                ("bold-text", [Key::VotesFollows, Key::VotesFollowsShort])
            }
            DisplayState::Leading | DisplayState::Down => return None,
        };
        Some((class, keys, candidate))
    }

    /// The two votes side by side, with a line for each field.
    fn comparison(&self, sheet: &Sheet<'_>) -> Group {
        let (texts, size) = (sheet.scene.texts, sheet.size);
        let area = Area::around(sheet.free.middle(), sheet.free.width().min(size * 40.0), sheet.free.height());
        let part = |area: Area, from: f64, to: f64| {
            sheet::span(area, area.left + area.width() * from, area.width() * (to - from))
        };
        let sides = [(Some(self.best), "vote-best", 0.2), (self.rival, "plain-box", 0.54)];
        let large = (size * 1.5).min(area.height() / 5.5).floor();
        let mut group = Group::new("comparison", "");

        for (vote, class, from) in sides {
            let card = part(area, from, from + 0.26);
            let Some(vote) = vote else {
                sheet.write_detail(&mut group, part(area, from, 1.0), ("soft-text", &texts.t(Key::VotesNoRival)));
                continue;
            };
            let title = texts
                .fill(if sheet.is_narrow { Key::VotesTitleShort } else { Key::VotesTitle }, &[("id", &vote.leader)]);
            group.rect(class, card, size * 0.5);
            sheet.write(
                &mut group,
                sheet::line(card, 0, 4).grown(-size * 0.3),
                size,
                Anchor::Middle,
                ("bold-text", &title),
            );
        }

        let deciding = self.rival.map(|rival| VoteCriterion::between(&self.best, &rival));
        let mut is_decided = false;
        for (index, (criterion, name)) in FIELDS.into_iter().enumerate() {
            let line = sheet::lowered(sheet::line(area, index + 1, 4), -size * 0.35);
            let mut field = Group::new(name, "");
            let (class, sign, result) = if deciding == Some(criterion) {
                field.rect("vote-deciding", line.grown(-size * 0.1), size * 0.5);
                ("good-text", ">", Key::VotesDecides)
            } else if is_decided {
                ("soft-text", "", Key::VotesIgnored)
            } else {
                ("bold-text", "=", Key::VotesEqual)
            };
            is_decided |= deciding == Some(criterion);

            sheet.write(&mut field, part(line, 0.02, 0.19), size, Anchor::Start, (class, &texts.t(name)));
            for (vote, _, from) in sides {
                let value = vote.map_or_default(|vote| value(vote, criterion));
                sheet.write(&mut field, part(line, from, from + 0.26), large, Anchor::Middle, (class, &value));
            }
            if deciding.is_some() {
                sheet.write(&mut field, part(line, 0.46, 0.54), large, Anchor::Middle, (class, sign));
                sheet.write(&mut field, part(line, 0.82, 0.99), size, Anchor::Start, (class, &texts.t(result)));
            }
            group.add(field);
        }
        group
    }
}

/// Whether a server found a leader that was already established.
fn has_joined_later(scene: &Scene<'_>, server: ServerId) -> bool {
    let own = events::notes(scene.events).filter(|(at, _)| *at == server).map(|(_, note)| note);
    let mut since_start = own.take_while(|note| !matches!(note, ProtocolEvent::ElectionStarted { .. }));
    since_start.any(|note| matches!(note, ProtocolEvent::JoinsLeader { .. }))
}

fn value(vote: Vote, field: VoteCriterion) -> String {
    match field {
        VoteCriterion::Epoch => vote.epoch.to_string(),
        VoteCriterion::Zxid => vote.zxid.to_string(),
        VoteCriterion::ServerId => vote.leader.to_string(),
    }
}

/// The beaten vote of this election that explains most: one with a larger zxid or id, or else the second best.
fn rival(
    best: Vote,
    mut votes: Vec<Vote>,
    notes: &mut dyn Iterator<Item = (ServerId, &ProtocolEvent)>,
) -> Option<Vote> {
    for (_, note) in notes {
        match note {
            ProtocolEvent::VoteAdopted { over, .. } => votes.push(*over),
            ProtocolEvent::Established { .. } | ProtocolEvent::Proposed { .. } => break,
            _ => {}
        }
    }

    votes.retain(|vote| *vote < best && vote.leader != best.leader && vote.leader != ServerId::NONE);
    votes.into_iter().max_by_key(|vote| (vote.zxid > best.zxid, vote.leader > best.leader, *vote))
}
