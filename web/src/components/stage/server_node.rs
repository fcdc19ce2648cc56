//! One server on the stage: role by shape and word, epoch by colour and number.

use crate::components::{Dispatch, opens};
use crate::scene::layout::{BLOCK, CLASS_TEXT, Layout, Side};
use crate::scene::ledger::Stamp;
use crate::scene::space::{ASCENT, LINE, mono_width, shortened, width};
use crate::scene::stage::disc::DiscText;
use crate::scene::stage::{Server, halo_radius};
use crate::state::Target;
use crate::texts::Texts;
use crate::texts::captions::phase_key;
use crate::texts::protocols;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::id::Zxid;
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::view::DisplayState;
use zebu_core::sim::view::protocol::{Fact, Stage};
use zebu_core::status::TimerKind;

/// A server and what is needed to draw it.
#[derive(Properties, PartialEq)]
pub struct Props {
    /// Texts.
    pub texts: Rc<Texts>,
    /// The server.
    pub server: Server,
    /// Radius of its disc.
    pub radius: f64,
    /// Size of what its badge says.
    pub badge_text: f64,
    /// No letters are smaller.
    pub smallest: f64,
    /// Nothing is written beside the disc.
    pub is_bare: bool,
    /// It is the selected one.
    pub selected: bool,
    /// Where actions go.
    pub send: Dispatch,
}

/// The words beside a disc: two lines, or in front of a class one line and the log.
pub fn label(t: &Texts, s: &Server, layout: &Layout) -> Html {
    if layout.label_width == 0.0 {
        return html! {};
    }
    let Layout { radius, text, .. } = layout;
    let compact = &(layout.compact || s.logged.counter() >= 100);
    let line = |pattern: &str, zxid| with_zxid(pattern, zxid, *text, layout.label_width);
    let logged = match (s.snapshot.filter(|z| *z == s.logged), compact) {
        (Some(_), true) => "stage.snapshot.upto.short",
        (Some(_), false) => "stage.snapshot.upto",
        (None, true) => "stage.logged.short",
        (None, false) => "stage.logged",
    };
    let committed = if *compact { "stage.committed.short" } else { "stage.committed" };
    let votes = if *compact || layout.blocks > 0 && layout.blocks < 4 { "stage.votes.short" } else { "stage.votes" };
    let (first, second) = if let (Some((_, have, need)), Some((new, of))) = (s.acks, s.joint) {
        (
            t.fill(
                if *compact { "stage.acks.old.short" } else { "stage.acks.old" },
                &[("have", &have), ("need", &need)],
            ),
            t.fill(if *compact { "stage.acks.new.short" } else { "stage.acks.new" }, &[("have", &new), ("need", &of)]),
        )
    } else if let Some((zxid, have, need)) = s.acks {
        (line(&t.fill("stage.acks", &[("have", &have), ("need", &need)]), zxid), line(&t.t(committed), s.committed))
    } else if let Some((leader, _)) = s.votes_for {
        (t.fill(votes, &[("id", &leader)]), line(&t.t(logged), s.logged))
    } else {
        (line(&t.t(logged), s.logged), line(&t.t(committed), s.committed))
    };
    let (first, second) = match s.protocol.as_ref().filter(|m| m.badge.is_some()) {
        // A stopped coordinator collects no votes.
        Some(model) if s.state == DisplayState::Down && model.stage == Stage::Collecting => {
            (t.t("cmp.undecided"), model.about.clone())
        }
        Some(model) if s.state == DisplayState::Down && model.stage == Stage::Idle => Default::default(),
        Some(model) => protocols::beside(t, model, s.acks, |line| mono_width(line, *text) <= layout.label_width),
        None => (first, second),
    };
    if layout.blocks > 0 && s.protocol.as_ref().is_none_or(|m| m.badge.is_none()) {
        let said = (s.acks.is_some() || s.votes_for.is_some()).then_some(first);
        return with_blocks(t, s, layout, said);
    }
    let room = layout.label_width;
    let (first, second) = (shortened(&first, *text, room), shortened(&second, *text, room));
    let strong = s.acks.is_some() || s.votes_for.is_some() || s.protocol.is_some();
    let (x, y, anchor) = match layout.side(s.at) {
        Side::Left => (-radius * layout.reach(), text * 0.1, "end"),
        Side::Right => (radius * layout.reach(), text * 0.1 - layout.raised(s.at), "start"),
        Side::Below => (0.0, radius + text * 1.75, "middle"),
    };
    html! {
        <g key={s.id.0} class={classes!("label", (s.state == DisplayState::Down).then_some("faint"))}
            transform={format!("translate({:.1} {:.1})", s.at.x + x, s.at.y + y)} aria-hidden="true">
            <text class={classes!("mono", strong.then_some("strong"))} text-anchor={anchor} y={(-text * 0.3).to_string()}
                font-size={text.to_string()}>{ first }</text>
            <text class="mono" text-anchor={anchor} y={(text * 1.0).to_string()} font-size={text.to_string()}>
                { second }
            </text>
        </g>
    }
}

/// Puts a zxid in place of `{z}`. Of a long one, only the end is kept, since that is where servers differ.
fn with_zxid(pattern: &str, zxid: Zxid, size: f64, room: f64) -> String {
    let whole = zxid.to_string();
    let mut line = pattern.replace("{z}", &whole);
    for kept in (2..zxid.counter().to_string().len() + usize::from(zxid.counter() >= 100)).rev() {
        if mono_width(&line, size) > room {
            line = pattern.replace("{z}", &format!("…{}", &whole[whole.len() - kept..]));
        }
    }
    line
}

/// A line of words, if there is something to say, and the newest transactions of the log below it: a colour for each
/// epoch, solid if committed.
fn with_blocks(t: &Texts, s: &Server, layout: &Layout, said: Option<String>) -> Html {
    let text = layout.text;
    let area = layout.words(s.at);
    let side = layout.side(s.at);
    let (width, gap, height) = (text * BLOCK.0, text * BLOCK.1, text * 1.42);
    let said = said.or_else(|| s.snapshot.map(|z| t.fill("stage.snapshot.to", &[("z", &z)])));
    // The log of a server on the left begins so far to the right that it ends beside its disc.
    let count = s.blocks.len() as f64;
    let whole = count * (width + gap) - gap;
    let (left, x, anchor) = match side {
        Side::Left => (area.right - whole, area.right, "end"),
        Side::Right => (area.left, area.left, "start"),
        Side::Below => (s.at.x - whole / 2.0, s.at.x, "middle"),
    };
    let top = area.top + if said.is_some() || side == Side::Below { text * LINE } else { text * 0.6 };
    let top = if side == Side::Below && said.is_none() { area.top + text * 0.3 } else { top };
    let has_log = s.snapshot.is_some() || s.blocks.iter().any(Option::is_some);
    // Without a log the line stands in the middle.
    let line = if has_log || side == Side::Below { area.top } else { area.top + text * 0.7 };
    // What a snapshot covers is one block: there is no log of it.
    let covered = s.blocks.iter().take_while(|b| b.as_ref().is_some_and(|b| b.stamp == Stamp::Folded)).count();
    let place = |n: usize| left + n as f64 * (width + gap);
    let block = |x: f64, width: f64, stamp: Stamp, colour: &'static str, said: String| {
        html! {
            <g class={classes!("block", stamp.class(), colour)}>
                <rect x={format!("{:.1}", x + 1.5)} y={format!("{:.1}", top + 1.5)} width={format!("{:.1}", width - 3.0)} height={format!("{:.1}", height - 3.0)} rx="4"/>
                <text text-anchor="middle" x={format!("{:.1}", x + width / 2.0)} y={format!("{:.1}", top + height / 2.0 + text * 0.35)}
                    font-size={format!("{:.1}", text.min(CLASS_TEXT.max(text * 0.9)))}>{ said }</text>
                if stamp == Stamp::Void {
                    <path class="struck" d={format!("M{:.1} {:.1}L{:.1} {:.1}", x + 1.0, top + height - 1.0, x + width - 1.0, top + 1.0)}/>
                }
            </g>
        }
    };
    html! {
        <g key={s.id.0} class={classes!("label", "with-blocks", (s.state == DisplayState::Down).then_some("faint"))} aria-hidden="true" data-log={s.id.to_string()}>
            if let Some(said) = said {
                <text class="mono strong" text-anchor={anchor} x={format!("{x:.1}")} y={format!("{:.1}", line + text * ASCENT)} font-size={format!("{text:.1}")}>
                    { shortened(&said, text, layout.label_width) }
                </text>
            }
            if s.blocks.is_empty() && s.snapshot.is_some() {
                { block(if side == Side::Right { area.left } else { x - text * if side == Side::Left { 5.4 } else { 2.7 } }, text * 5.4, Stamp::Folded, "e0", t.t("stage.snapshot")) }
            }
            if covered > 0 {
                { block(left, covered as f64 * (width + gap) - gap, Stamp::Folded, "e0", snapshot(t, covered)) }
            }
            { for s.blocks.iter().enumerate().skip(covered).filter_map(|(n, b)| {
                let b = b.as_ref()?;
                // A block has room for two digits.
                let digits = if b.counter < 100 { b.counter.to_string() } else { format!("{:02}", b.counter % 100) };
                Some(block(place(n), width, b.stamp, b.colour, digits))
            }) }
        </g>
    }
}

/// What stands on a block for this many transactions of a snapshot.
fn snapshot(t: &Texts, covered: usize) -> String {
    match covered {
        1 => "…".into(),
        2 => t.t("stage.snapshot.short"),
        _ => t.t("stage.snapshot"),
    }
}

/// The disc with everything on it.
#[component]
pub fn ServerDisc(props: &Props) -> Html {
    let Props { texts: t, server: s, radius: r, badge_text, smallest, is_bare, selected, send } = props;
    let (r, text) = (*r, *badge_text);
    let id = s.id;
    let word = match (s.state, s.follows) {
        (DisplayState::Looking, _) => t.t("state.looking"),
        (DisplayState::Following, Some(l)) => t.fill("state.follows", &[("id", &l)]),
        (DisplayState::Following, None) => t.t("state.following"),
        (DisplayState::Leading, _) => t.t("state.LEADING"),
        (DisplayState::Observing, Some(l)) => t.fill("state.observes", &[("id", &l)]),
        (DisplayState::Observing, None) => t.t("state.observing"),
        (DisplayState::Down, _) => t.t("state.down"),
    };
    let word = match &s.protocol {
        Some(model) if s.state != DisplayState::Down => protocols::role(t, model),
        _ => word,
    };
    let leads = s.state == DisplayState::Leading;
    let crowned = leads && s.protocol.as_ref().is_none_or(|m| m.crown);
    let down = s.state == DisplayState::Down;
    let second = if s.paused { Some(t.t("state.paused")) } else { s.phase.map(|p| t.t(phase_on_a_disc(p))) };
    let blocked = !down && s.protocol.as_ref().is_some_and(|m| m.stage == Stage::Blocked);
    // The name says what is written on the disc, in that order.
    let written = DiscText::new(r, *smallest, text * 0.84, &word, second.as_deref());
    let state = match &second {
        Some(second) if written.role.is_none() && written.phase.is_some() => second.clone(),
        Some(second) => format!("{word} {second}"),
        None => word.clone(),
    };
    // The name contains what can be read on the disc, in the same order.
    let has_only_number = written.role.is_none() && written.phase.is_none();
    let name = t.fill(
        if has_only_number { "stage.server.label.bare" } else { "stage.server.label" },
        &[("id", &id), ("state", &state), ("epoch", &s.epoch), ("logged", &s.logged), ("committed", &s.committed)],
    );
    let name = match &s.protocol {
        Some(model) => protocols::label(t, id, model, &word),
        None => name,
    };
    let (onclick, onkeydown) = opens(Target::Server(id), send);
    let shape = if s.observer {
        "observer"
    } else if s.state == DisplayState::Looking {
        "looking"
    } else {
        "voter"
    };
    let room = 13.0 * text * 0.6;
    let badge = match s.protocol.as_ref().and_then(|model| Some((model, model.badge.as_ref()?))) {
        // With room for only one of them, that a participant is blocked matters more than its transaction's number.
        Some((model, (Fact::Transaction, _))) if *is_bare && !down => {
            shortened(&protocols::stage(t, model), text, room)
        }
        // What would reach the neighbours is said in short.
        Some((_, badge)) => {
            let whole = protocols::fact(t, badge);
            let whole =
                if mono_width(&whole, text) <= room.min(r * 2.4) { whole } else { protocols::short_fact(t, badge) };
            shortened(&whole, text, room)
        }
        None => t.fill("stage.epoch", &[("n", &s.epoch)]),
    };
    let badge_width = width(&badge, text) + text * 1.1;
    let crown = r / 64.0;
    let number = written.number;
    html! {
        <g class={classes!("server", s.colour, shape, leads.then_some("leads"), down.then_some("down"), blocked.then_some("blocked"),
                s.paused.then_some("paused"), selected.then_some("selected"), s.spoken.then_some("spoken"))}
            transform={format!("translate({:.1} {:.1})", s.at.x, s.at.y)}
            role="button" tabindex="0" aria-label={name} aria-haspopup="true" data-id={id.to_string()}
            {onclick} {onkeydown}>
            <circle class="halo" r={halo_radius(r).to_string()}/>
            if leads {
                <circle class="second-ring" r={(r * 1.14).to_string()}/>
                if crowned {
                <path class={if s.reigns { "crown" } else { "crown hollow" }}
                    transform={format!("translate(0 {:.1}) scale({:.3})", -r * 1.2, crown)}
                    d="M-24 0l-4-22 13 10 9-18 6 0 9 18 13-10-4 22z"/>
                }
            }
            <circle class="ring" r={r.to_string()}/>
            { clock(t, s, r, text) }
            if let Some(side) = s.lit { <circle class={classes!("lit-ring", side.class())} r={(r + 22.0).to_string()}/> }
            if down {
                <path class="crossed" d={format!("M{0:.1} {0:.1}L{1:.1} {1:.1}M{0:.1} {1:.1}L{1:.1} {0:.1}", -r * 0.68, r * 0.68)}/>
            }
            <text class="number" text-anchor="middle" y={format!("{:.1}", number.y)} font-size={format!("{:.1}", number.size)}>
                { id.to_string() }
            </text>
            { " " }
            if let Some(line) = written.role {
                <text class="word" text-anchor="middle" y={format!("{:.1}", line.y)} font-size={format!("{:.1}", line.size)}>{ word }</text>
            }
            { " " }
            if let Some((line, second)) = written.phase.zip(second) {
                <text class="second" text-anchor="middle" y={format!("{:.1}", line.y)} font-size={format!("{:.1}", line.size)}>{ second }</text>
            }
            if s.paused {
                <path class="bars" d={format!("M{0:.1} {1:.1}v{2:.1}M{3:.1} {1:.1}v{2:.1}", r * 0.78, -r * 1.06, r * 0.42, r * 0.98)}/>
            }
            { " " }
            <g class={classes!("badge", (s.colour == "e0").then_some("hollow"))} transform={format!("translate(0 {:.1})", r)}>
                <rect x={format!("{:.1}", -badge_width / 2.0)} y={format!("{:.1}", -text * 0.84)} width={format!("{badge_width:.1}")}
                    height={format!("{:.1}", text * 1.68)} rx={format!("{:.1}", text * 0.84)}/>
                <text text-anchor="middle" y={format!("{:.1}", text * 0.35)} font-size={format!("{text:.1}")}>{ badge }</text>
            </g>
        </g>
    }
}

/// A phase's name where there is little room.
fn phase_on_a_disc(phase: PhaseName) -> &'static str {
    if phase == PhaseName::Synchronization { "phase.synchronization.short" } else { phase_key(phase) }
}

/// The arc of the clock that matters: what is left of it, from the top, clockwise.
fn clock(t: &Texts, s: &Server, r: f64, text: f64) -> Html {
    // A patience that is wound up again all the time would only look like a second ring.
    let Some(clock) = s.clock.filter(|c| c.share < 0.78 || matches!(c.what, TimerKind::Votes | TimerKind::Finalize))
    else {
        return html! {};
    };
    let radius = r * if s.state == DisplayState::Leading { 1.24 } else { 1.12 };
    // In steps that the eye can tell apart, so that a disc is not drawn anew for less.
    let share = (clock.share * 48.0).round() / 48.0 * 100.0;
    let key = match clock.what {
        TimerKind::Votes => "see.clock.votes",
        TimerKind::Finalize => "see.clock.finalize",
        TimerKind::Join => "see.clock.join",
        TimerKind::LeaderSilent | TimerKind::QuorumSilent => "see.clock.silent",
        TimerKind::Tick | TimerKind::Redial => return html! {},
    };
    let tenths = format!("{:.1}", clock.left as f64 / 1e6);
    let words = t.fill(key, &[("time", &t.fill("time.s", &[("n", &tenths)]))]);
    html! {
        <g aria-hidden="true" class={classes!("clock", clock.urgent.then_some("urgent"))} data-clock={format!("{share:.0}")}>
            <circle r={format!("{radius:.1}")} pathLength="100" stroke-dasharray={format!("{share:.1} 100")} transform="rotate(-90)"/>
            if let Some(at) = s.clock_room.filter(|_| clock.urgent) {
                <text text-anchor="middle" x={format!("{:.1}", at.x - s.at.x)} y={format!("{:.1}", at.y - s.at.y + text * (ASCENT - LINE / 2.0))}
                    font-size={format!("{text:.1}")}>{ words }</text>
            }
        </g>
    }
}
