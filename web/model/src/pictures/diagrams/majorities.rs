//! Two quorums of the run as frames around their servers, so that their overlap can be seen. During a reconfiguration
//! the frames are the old and the new voters.

use super::quorums::{self, Quorum, QuorumResult};
use super::roster::{self, Member};
use super::sheet::{self, Sheet, SheetTally};
use crate::action::View;
use crate::drawing::Group;
use crate::geometry::Area;
use crate::pictures::{Scene, log_entries};
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::{ConfigView, MembersView, WorldView};

/// Servers with a frame around them.
#[derive(Default)]
struct FramedServers {
    title: String,
    members: Vec<ServerId>,
    /// The write that they have logged.
    write: Option<Zxid>,
    /// Those who have acknowledged a change of the voters, and how many must.
    acknowledged: Option<(Vec<ServerId>, usize)>,
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let Some((frames, sentence)) = reconfiguration(scene).or_else(|| decisions(scene)) else {
        return roster::empty(scene, View::Majorities, &scene.texts.t(Key::MajoritiesNone));
    };
    let mut members = roster::members(scene);
    let is_in = |member: &Member<'_>| frames.each_ref().map(|frame| frame.members.contains(&member.server.id));
    order::sort_by_key(&mut members, |member| match is_in(member) {
        [true, false] => 0_usize,
        [true, true] => 1,
        [false, true] => 2,
        [false, false] => 3,
    });

    let mut sheet = Sheet::new(scene, (members.len() as f64 * 5.0).max(36.0), 16.0);
    let mut root = sheet::root(View::Majorities);
    let footer = sheet.take_bottom(2.6);
    let titles = [sheet.take_top(2.6), sheet.take_bottom(2.6)];
    let band =
        Area::around(sheet.free.middle(), sheet.free.width() - sheet.size, sheet.free.height() - sheet.size * 2.0);
    let place = |index| sheet::column(band, index, members.len(), sheet.size * 0.6);
    let around = |holds: &dyn Fn([bool; 2]) -> bool| {
        let first = members.iter().position(|member| holds(is_in(member)))?;
        let last = members.iter().rposition(|member| holds(is_in(member)))?;
        Some(Area { right: place(last).right, ..place(first) })
    };

    if let Some(common) = around(&|sides| sides == [true, true]) {
        root.rect("majority-overlap", common, sheet.size * 0.6);
    }
    for (side, (frame, title)) in frames.iter().zip(titles).enumerate() {
        if let Some(area) = around(&|sides| sides[side]) {
            root.add(frame.draw(&sheet, area, title));
        }
    }
    for (index, member) in members.iter().enumerate() {
        let write = frames[0].write.and_then(|zxid| log_entries::find(member.server, zxid));
        let detail = match is_in(member) {
            [true, true] => scene.texts.t(Key::MajoritiesBoth),
            [false, _] if write.is_some_and(|cell| cell.committed) => scene.texts.t(Key::MajoritiesHasWrite),
            _ => String::new(),
        };
        root.add(member.standing(&sheet, place(index), ("good-text", &detail)));
    }
    root.add(sheet.verdict("verdict", footer, None, ("bold-text", &sentence)));
    root
}

impl FramedServers {
    /// The frame reaches from its servers to its title, which is above or below them.
    fn draw(&self, sheet: &Sheet<'_>, servers: Area, title: Area) -> Group {
        let (mut group, outline) = if title.top < servers.top {
            (Group::new("first", "majority-first"), Area { top: title.bottom, ..servers.grown(sheet.size * 0.1) })
        } else {
            (Group::new("second", "majority-second"), Area { bottom: title.top, ..servers.grown(sheet.size * 0.35) })
        };
        group.rect("majority-frame", outline, sheet.size * 0.8);

        let width = servers.width().max(sheet.size * 20.0).min(title.width());
        let left = (servers.middle().x - width / 2.0).min(title.right - width).max(title.left);
        let voters = self.members.len();
        let tally = self.acknowledged.as_ref().map(|(answered, need)| SheetTally { answered, need: *need, voters });
        group.add(sheet.verdict("title", sheet::span(title, left, width), tally, ("epoch-text", &self.title)));
        group
    }
}

/// The old and the new voters, while they change and just afterwards.
fn reconfiguration(scene: &Scene<'_>) -> Option<([FramedServers; 2], String)> {
    let now = configuration(scene.view)?;
    let (old, new, sentence) = match &now.proposed {
        Some(proposed) => (&now.committed, proposed, Key::MajoritiesChanging),
        None => (&configuration(scene.before?)?.committed, &now.committed, Key::MajoritiesChanged),
    };
    if old.voters == new.voters {
        return None;
    }

    let answered = quorums::acknowledged_by(scene.events, new.version);
    let frame = |key: Key, config: &ConfigView| {
        let own = |all: &Vec<ServerId>| all.iter().copied().filter(|id| config.voters.contains(id)).collect();
        FramedServers {
            title: scene.texts.fill(key, &[("need", &config.quorum), ("n", &config.voters.len())]),
            members: config.voters.clone(),
            write: None,
            acknowledged: answered.as_ref().map(|all| (own(all), config.quorum)),
        }
    };
    Some(([frame(Key::MajoritiesOld, old), frame(Key::MajoritiesNew, new)], scene.texts.t(sentence)))
}

fn configuration(view: &WorldView) -> Option<&MembersView> {
    roster::leader(view)?.details.members.as_ref()
}

/// The last election and a write. The write before the election matters most, because it must survive.
fn decisions(scene: &Scene<'_>) -> Option<([FramedServers; 2], String)> {
    let (texts, need) = (scene.texts, roster::quorum(scene.view));
    let write = quorums::last_write(scene.events, need);
    let (first, second) = match quorums::last_election(scene.events) {
        None => (write.as_ref().and_then(|write| quorums::last_write(write.earlier, need)), write?),
        Some(election) => {
            let is_recent = election.earlier.len() + scene.recent.len() >= scene.events.len();
            let before =
                quorums::last_write(election.earlier, need).or_else(|| quorums::last_election(election.earlier));
            match write.filter(|write| write.earlier.len() > election.earlier.len()) {
                Some(write) if !is_recent || before.is_none() => (Some(election), write),
                _ => (before, election),
            }
        }
    };

    let frame = |quorum: Quorum<'_>| {
        let write = if let QuorumResult::Committed(zxid) = quorum.decision { Some(zxid) } else { None };
        let content = write.and_then(|zxid| log_entries::content(scene, zxid)).map(|content| format!(" · {content}"));
        FramedServers {
            title: quorum.title(texts) + &content.unwrap_or_default(),
            members: quorum.members,
            write,
            acknowledged: None,
        }
    };
    let Some(first) = first else {
        return Some(([frame(second), FramedServers::default()], texts.t(Key::MajoritiesOne)));
    };

    let common = first.members.iter().filter(|id| second.members.contains(id)).count();
    let (one, other, voters) = (first.members.len(), second.members.len(), roster::voters(scene.view));
    // The voters may have changed between the two, or a rule may be broken on purpose.
    let is_forced = one + other > voters && common >= one + other - voters && one.max(other) <= voters;
    let sentence = if is_forced {
        texts.fill(Key::MajoritiesOverlap, &[("one", &one), ("other", &other), ("n", &voters)])
    } else {
        texts.fill(Key::MajoritiesCommon, &[("n", &common)])
    };
    let (mut first, mut second) = (frame(first), frame(second));
    first.title = texts.fill(Key::MajoritiesFirst, &[("what", &first.title)]);
    second.title = texts.fill(Key::MajoritiesThen, &[("what", &second.title)]);
    Some(([first, second], sentence))
}
