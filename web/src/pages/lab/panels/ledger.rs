//! The logs of all servers, aligned by zxid.

use crate::pages::lab::panels::votes;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::{Button, icons, power};
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::DisplayState;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, Panel};
use zebu_lab_model::pictures::ledger::{Cell, Column, Ledger as Model, Row};
use zebu_lab_model::texts::states::state_key;
use zebu_lab_model::texts::{Key, Texts};

/// Properties of [`Ledger`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// What to draw.
    pub ledger: Rc<Model>,
    /// The selected server.
    pub selected: ServerId,
    /// Sessions are folded.
    pub fold: bool,
}

/// The ledger.
#[component]
pub fn Ledger(props: &Props) -> Html {
    let Props { ledger, selected, fold } = props;
    let t = &use_lab().texts;
    let scroller = use_node_ref();
    {
        let scroller = scroller.clone();
        let last = ledger.columns.last().map(|c| c.zxid);
        use_effect_with((last, ledger.columns.len()), move |_| {
            if let Some(element) = scroller.cast::<Element>() {
                element.set_scroll_left(element.scroll_width());
            }
        });
    }
    let many = ledger.rows.len() > 6;
    let columns: Rc<[Column]> = Rc::from(ledger.columns.as_slice());
    html! {
        <section class="ledger-pane" aria-label={t.t(ledger.title)}>
            <div class="pane-head">
                <h2>{ t.t(ledger.title) }</h2>
                if ledger.sessions {
                    <Button class="tiny ghost" label={t.t(Key::LedgerFold)} action={Action::View(ViewAction::Fold)} pressed={*fold}/>
                }
                <ul class="legend" aria-hidden="true">
                    { for ledger.stamps.iter().map(|s| html! {
                        <li><i class={classes!("swatch", s.class())}></i>{ t.t(s.key()) }</li>
                    }) }
                </ul>
                <Button class="tiny ghost" label={t.t(Key::PanelClose)} action={Action::Hide(Panel::Logs)}>{ icons::close() }</Button>
            </div>
            <div class="ledger-scroll" ref={scroller} tabindex="0" role="group" aria-label={t.t(ledger.title)}>
                <table class={classes!("ledger", many.then_some("many"))}>
                    // All children of a row have keys: then those that stay are found, however many come or go.
                    <thead><tr>
                        <th key="who" class="who">
                            if ledger.older > 0 { <Button class="tiny ghost" label={t.fill(Key::LedgerOlder, &[("n", &ledger.older)])} action={Action::View(ViewAction::Older)}/> }
                        </th>
                        { for ledger.columns.iter().enumerate().map(|(place, c)| head(t, place, c)) }
                    </tr></thead>
                    <tbody>
                        { for ledger.rows.iter().map(|r| html! {
                            <LedgerRow key={r.server.0} row={r.clone()} columns={columns.clone()}
                                selected={r.server == *selected}/>
                        }) }
                    </tbody>
                </table>
                if ledger.columns.is_empty() { <p class="quiet">{ nothing(t, ledger) }</p> }
            </div>
        </section>
    }
}

/// Why there are no columns: nothing was written, or all of it is in snapshots.
fn nothing(t: &Texts, ledger: &Model) -> String {
    match ledger.rows.iter().filter_map(|r| r.snapshot).max() {
        Some(z) => t.fill(Key::LedgerSnapshot, &[("z", &z)]),
        None => t.t(Key::LedgerEmpty),
    }
}

/// A column's head: the zxid, and while it is not committed, how many have acknowledged it.
fn head(t: &Texts, place: usize, c: &Column) -> Html {
    let text = if c.folds > 0 { t.fill(Key::LedgerFolded, &[("n", &c.folds)]) } else { c.zxid.to_string() };
    html! {
        <th key={place} scope="col" class={classes!("z", c.opens.then_some("opens"), c.colour, (c.folds > 0).then_some("folds"))}>
            { text }
            { for [c.acks, c.joint].into_iter().flatten().map(|(have, need)| html! {
                <span class="meter" data-acks={format!("{have}/{need}")}>
                    { votes::cells(t, have, need) }
                    { t.fill(if have < need { Key::InspectorMeter } else { Key::InspectorMeterFull }, &[("have", &have), ("need", &need)]) }
                </span>
            }) }
        </th>
    }
}

#[derive(Properties, PartialEq)]
struct RowProps {
    row: Row,
    columns: Rc<[Column]>,
    selected: bool,
}

/// A component of its own: most events change one row only.
#[component]
fn LedgerRow(props: &RowProps) -> Html {
    let RowProps { row, columns, selected } = props;
    let Lab { texts: t, send } = &use_lab();
    let id = row.server;
    let choose = send.reform(move |_: MouseEvent| Action::Select(id));
    // What arrived as a snapshot has no log: it is one cell.
    let folded = if row.snapshot.is_some() { row.folded() } else { 0 };
    let state = match row.role {
        Some(role) if !row.paused && row.state != DisplayState::Down => {
            t.named(&format!("protocol.role.{}", role.name()))
        }
        _ => t.t(if row.paused { Key::StatePaused } else { state_key(row.state) }),
    };
    html! {
        <tr class={classes!(selected.then_some("selected"), (row.state == DisplayState::Down).then_some("down"))}>
            <th key="who" scope="row" class="who">
                <div class="who-row">
                    { power(t, id, row.state, row.paused, false) }
                    <button type="button" class="who-name" onclick={choose} title={t.fill(Key::CommandSelect, &[("id", &id)])}>
                        <span class="crown-sign" aria-hidden="true">{ if row.crown { "♛" } else { "" } }</span>
                        <b>{ id.to_string() }</b>
                        <span class="who-state">{ state }</span>
                    </button>
                </div>
            </th>
            if let Some(z) = row.snapshot.filter(|_| folded > 0) {
                <td key="snapshot" colspan={folded.to_string()} class="cell folded whole" title={t.fill(Key::LedgerSnapshot, &[("z", &z)])}>
                    { t.fill(if folded > 1 { Key::LedgerSnapshot } else { Key::LedgerSnapshotShort }, &[("z", &z)]) }
                </td>
            }
            { for columns.iter().zip(&row.cells).enumerate().skip(folded).map(|(place, (column, cell))| cell_of(t, place, column, cell.as_ref())) }
        </tr>
    }
}

/// A cell is known by its place: somewhere else in time all columns are others, and writing cells anew costs far less
/// than making new ones.
fn cell_of(t: &Texts, place: usize, column: &Column, cell: Option<&Cell>) -> Html {
    let Some(cell) = cell else { return html! { <td key={place}></td> } };
    let state = t.t(cell.stamp.key());
    let title = if cell.full.is_empty() { state.clone() } else { format!("{} · {state}", cell.full) };
    let label = if column.folds > 0 { format!("±{}", column.folds) } else { cell.label.clone() };
    html! {
        <td key={place} class={classes!("cell", cell.stamp.class(), column.colour)} {title}>
            { label }<span class="sr">{ format!(" {state}") }</span>
        </td>
    }
}
