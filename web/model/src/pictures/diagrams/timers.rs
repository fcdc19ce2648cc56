//! The timer of each server and session as a bar. All have one scale, so the shortest bar ends first.

use super::roster::{self, Rows};
use super::sheet::{self, Sheet};
use crate::action::{Action, Target, View};
use crate::drawing::{Anchor, Group, parts, point};
use crate::geometry::Area;
use crate::pictures::Scene;
use crate::pictures::colours::epoch_class;
use crate::texts::{Key, Texts};
use zebu_core::collections::order;
use zebu_core::protocol_event::{ProtocolEvent, StandDown};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::Upcoming;
use zebu_core::sim::view::protocol::RaftStep;
use zebu_core::sim::view::{ClientView, DisplayState, Place, ServerView};
use zebu_core::status::TimerKind;
use zebu_core::time::Instant;

/// Sessions fill the diagram up to this many rows. At least one is shown.
const MAX_ROWS: usize = 9;

/// A timer. Its times are microseconds.
#[derive(Clone, Copy)]
struct TimerCountdown {
    /// The key of the text that says what it is for.
    purpose: Key,
    left: u64,
    whole: Option<u64>,
}

impl TimerCountdown {
    fn new(scene: &Scene<'_>, purpose: Key, ends: Instant, whole: Option<u64>) -> TimerCountdown {
        TimerCountdown { purpose, left: ends.0.saturating_sub(scene.view.at.0), whole }
    }

    fn length(self) -> u64 {
        self.left.max(self.whole.unwrap_or(0))
    }
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let (texts, servers) = (scene.texts, &scene.view.servers);
    let upcoming =
        if scene.world.spec().protocol.is_zookeeper() { Vec::new() } else { scene.world.upcoming(usize::MAX) };
    let timer_of = |server: &ServerView| match server.protocol {
        None => zookeeper_timer(scene, server),
        Some(_) => compared_timer(scene, server, &upcoming),
    };
    let mut clients = clients(scene);
    let hidden = clients.split_off(clients.len().min(MAX_ROWS.saturating_sub(servers.len()).max(1))).len();

    let Some(longest) = servers.iter().filter_map(timer_of).map(TimerCountdown::length).max() else {
        return roster::empty(scene, View::Timers, &texts.t(Key::TimersNone));
    };
    // A long session that is in no danger goes beyond the scale. It would make the other bars too short.
    let on_scale = |client: &&ClientView| {
        let length = session_timer(scene, client)?.length();
        (length / 3 <= longest || matters(scene, client)).then_some(length)
    };
    let longest = clients.iter().filter_map(on_scale).fold(longest, u64::max);

    let count = servers.len() + clients.len();
    let mut sheet = Sheet::new(scene, 42.0, 2.0 + 3.0 * count as f64);
    let mut root = sheet::root(View::Timers);
    if hidden > 0 {
        let footer = sheet.take_bottom(1.4);
        sheet.write_detail(&mut root, footer, ("soft-text", &texts.fill(Key::TimersMore, &[("n", &hidden)])));
    }
    let header = sheet.take_top(1.5);
    let rows = Rows::new(&sheet, count);
    let scale = TimerScale::new(&sheet, rows.body, longest);
    root.add(scale.axis(header));

    rows.draw(&sheet, &mut root, &|row, server| {
        if let Some(timer) = timer_of(server) {
            row.add(scale.bar(timer, timed_out(scene, server)).class(epoch_class(server.epoch)));
        }
    });
    for (index, client) in clients.iter().enumerate() {
        root.add(session_row(&scale, &rows, client).at(rows.origin(servers.len() + index)));
    }
    root
}

fn zookeeper_timer(scene: &Scene<'_>, server: &ServerView) -> Option<TimerCountdown> {
    let timer = server.details.timers.first()?;
    let purpose = match timer.what {
        TimerKind::Votes => Key::TimersResend,
        TimerKind::Finalize => Key::TimersBetterVote,
        TimerKind::Join => Key::TimersJoin,
        TimerKind::Tick => Key::TimersHeartbeat,
        TimerKind::LeaderSilent => Key::TimersLeader,
        TimerKind::QuorumSilent => Key::TimersQuorum,
        TimerKind::Redial => Key::TimersReconnect,
    };
    Some(TimerCountdown::new(scene, purpose, timer.at, u64::try_from(timer.whole.as_micros()).ok()))
}

/// The view of a compared protocol leaves out most timers, but they are among the upcoming events.
fn compared_timer(scene: &Scene<'_>, server: &ServerView, upcoming: &[Upcoming]) -> Option<TimerCountdown> {
    let timers = upcoming.iter().filter(|next| next.message.is_none()).map(|next| &next.event);
    let mut own = timers.filter(|event| event.place == Place::Server(server.id) && server.state != DisplayState::Down);
    let Some(timeout) = server.figures.election_timeout else {
        let next = own.next()?;
        return Some(TimerCountdown::new(
            scene,
            if next.quiet { Key::TimersHeartbeat } else { Key::TimersTimeout },
            next.at,
            None,
        ));
    };

    let whole = u64::try_from(timeout.as_micros()).ok();
    Some(TimerCountdown::new(scene, Key::TimersElection, server.figures.election_at?.max(scene.view.at), whole))
}

fn session_timer(scene: &Scene<'_>, client: &ClientView) -> Option<TimerCountdown> {
    let session = roster::leader(scene.view)?.sessions.iter().find(|session| Some(session.id) == client.session)?;
    let whole = u64::try_from(session.timeout_ms).ok().map(|ms| ms * 1000);
    Some(TimerCountdown::new(scene, Key::TimersSession, session.expires?, whole))
}

/// The clients whose session runs or has just expired. Those in danger come first.
fn clients<'a>(scene: &Scene<'a>) -> Vec<&'a ClientView> {
    let is_shown = |client: &&ClientView| session_timer(scene, client).is_some() || has_expired(scene, client);
    let mut clients: Vec<_> = scene.view.clients.iter().filter(is_shown).collect();
    order::sort_by_key(&mut clients, |client| !matters(scene, client));
    clients
}

fn matters(scene: &Scene<'_>, client: &ClientView) -> bool {
    !client.connected || client.cut || client.paused || scene.highlight.clients.contains(&client.id)
}

fn has_expired(scene: &Scene<'_>, client: &ClientView) -> bool {
    super::events::notes(scene.recent)
        .any(|(_, note)| matches!(note, ProtocolEvent::SessionExpired { session } if Some(*session) == client.session))
}

/// How often a timeout has recently made a server look for a new leader.
fn timed_out(scene: &Scene<'_>, wanted: &ServerView) -> usize {
    // Its timers are those of its new role, and follow no timeout.
    if wanted.protocol.is_none() && wanted.serving {
        return 0;
    }

    let timeouts = scene.recent.iter().filter(|entry| match &*entry.what {
        TraceEvent::Note { server, what: ProtocolEvent::StoodDown { why } } if *server == wanted.id => {
            matches!(why, StandDown::LeaderSilent | StandDown::NoQuorumInTime)
        }
        TraceEvent::ProtocolStep { server, what } if *server == wanted.id => {
            matches!(what.raft, Some(RaftStep::StartsElection | RaftStep::SplitVote))
        }
        _ => false,
    });
    timeouts.count()
}

fn session_row(scale: &TimerScale<'_>, rows: &Rows, client: &ClientView) -> Group {
    let (sheet, scene) = (scale.sheet, scale.sheet.scene);
    let [whole, face, words] = rows.name_areas(sheet.size);
    let label = scene.texts.fill(Key::PlaceClient, &[("id", &client.id)]);
    let mut name = Group::new("name", "").button(label.clone(), Action::Menu(Some(Target::Client(client.id))));
    name.rect("touch-area", whole, 0.0);
    name.add(parts::client(client, sheet.small * 0.92).at(face.middle()));
    if !sheet.is_narrow {
        sheet.write(&mut name, words, sheet.small, Anchor::Start, ("", &label));
    }

    let mut row =
        Group::new(format!("client-{}", client.id), "").class_if(scene.highlight.fades_client(client.id), "is-faded");
    row.add(name.at(rows.name_origin()));
    match session_timer(scene, client) {
        Some(timer) => row.add(scale.bar(timer, 0)),
        None => {
            let expired = scene.texts.t(Key::TimersExpired);
            sheet.write(&mut row, rows.body, sheet.size, Anchor::Start, ("alarm-text outlined-text", &expired));
        }
    }
    row
}

/// Where the parts of a row stand, and how much time the longest bar stands for.
struct TimerScale<'a> {
    sheet: &'a Sheet<'a>,
    purpose: Option<Area>,
    bar: Area,
    value: Area,
    /// Microseconds between two marks, and up to the end.
    step: u64,
    end: u64,
}

impl<'a> TimerScale<'a> {
    fn new(sheet: &'a Sheet<'a>, body: Area, longest: u64) -> TimerScale<'a> {
        let size = sheet.size;
        let value = Area { left: body.right - size * 5.0, ..body };
        let rest = Area { right: value.left - sheet.small * 1.9, ..body };
        let (purpose, bar) = if body.height() >= sheet.small * 1.8 {
            let both = sheet::flattened(rest, size * 2.3);
            let between = both.top + sheet.small * 1.3;
            (Some(Area { bottom: between, ..both }), Area { top: between, ..both })
        } else if sheet.is_narrow {
            (None, sheet::flattened(rest, size * 0.8))
        } else {
            (Some(sheet::column(rest, 0, 2, size)), sheet::flattened(sheet::column(rest, 1, 2, size), size * 0.8))
        };

        let marks = (bar.width() / (sheet.small * 5.5)).max(1.0) as u64;
        let mut steps = (3..12).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
        let step = steps.find(|step| step * marks >= longest).unwrap_or(longest);
        TimerScale { sheet, purpose, bar, value, step, end: longest.div_ceil(step).max(1) * step }
    }

    fn x(&self, time: u64) -> f64 {
        self.bar.left + self.bar.width() * time.min(self.end) as f64 / self.end as f64
    }

    fn axis(&self, header: Area) -> Group {
        let (sheet, texts) = (self.sheet, self.sheet.scene.texts);
        let mut axis = Group::new("axis", "");
        for time in (0..=self.end / self.step).map(|index| index * self.step) {
            let x = self.x(time);
            let label = if time == 0 { "0".into() } else { precise(texts, time) };
            axis.line("diagram-rule", &[point(x, header.bottom - sheet.size * 0.2), point(x, sheet.free.bottom)]);
            axis.text("soft-text", point(x, header.middle().y), sheet.small, Anchor::Middle, &label);
        }

        let heading = sheet::span(header, self.value.left, self.value.width());
        sheet.write(&mut axis, heading, sheet.small, Anchor::End, ("soft-text", &texts.t(Key::TimersLeft)));
        axis
    }

    fn bar(&self, timer: TimerCountdown, timeouts: usize) -> Group {
        let (sheet, texts) = (self.sheet, self.sheet.scene.texts);
        let mut purpose = texts.t(timer.purpose);
        if timeouts > 0 {
            let key = if timeouts == 1 { Key::TimersTimedOut } else { Key::TimersTimedOutOften };
            purpose = texts.fill(key, &[("n", &timeouts), ("next", &purpose)]);
        }
        let full = timer.whole.map_or(purpose.clone(), |whole| format!("{purpose} · {}", precise(texts, whole)));

        let mut group = Group::new("timer", "").label(full.clone());
        if let Some(area) = self.purpose {
            let class = if timeouts > 0 { "alarm-text outlined-text" } else { "outlined-text" };
            sheet.write(
                &mut group,
                area,
                sheet.small,
                Anchor::Start,
                (class, if sheet.fits(&full, area.width()) { &full } else { &purpose }),
            );
        }
        sheet.write(&mut group, self.value, sheet.size, Anchor::End, ("bold-text", &precise(texts, timer.left)));

        let track = Area { right: self.x(timer.length()), ..self.bar };
        let share = (self.x(timer.left) - track.left) / track.width().max(1.0);
        group.add(parts::timer("bar", track, share).class_if(timer.left < timer.length() / 4, "is-urgent"));
        if timer.left > self.end {
            let tip = point(track.right + sheet.size * 0.6, track.middle().y);
            parts::arrowhead(&mut group, "ink-line", track.middle(), tip, sheet.size * 0.4);
        }
        group
    }
}

/// Timeouts that compete differ by milliseconds.
fn precise(texts: &Texts, micros: u64) -> String {
    if micros >= 10_000_000 {
        texts.duration(micros)
    } else {
        texts.fill(Key::TimeMs, &[("n", &micros.div_ceil(1000))])
    }
}
