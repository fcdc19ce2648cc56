//! The votes that one server has received, for its panel.

use yew::prelude::*;
use zebu_lab_model::pictures::vote_board::Board;
use zebu_lab_model::texts::captions::decided;
use zebu_lab_model::texts::{Key, Texts};

/// A cell for each answer that a quorum needs. With weights there is no such number.
pub(super) fn cells(t: &Texts, have: usize, need: usize) -> Html {
    let cell = |index| html! { <i class={classes!((index < have).then_some("on"))}></i> };
    html! { if !t.is_weighted { <span class="cells" aria-hidden="true">{ for (0..need).map(cell) }</span> } }
}

pub fn table(t: &Texts, board: &Board) -> Html {
    html! {
        <div class="ballots" data-testid="ballots">
            <table>
                <thead><tr>
                    <th scope="col">{ t.t(Key::InspectorBallotsVoter) }</th><th scope="col">{ t.t(Key::StageTextEpoch) }</th>
                    <th scope="col">{ "zxid" }</th><th scope="col">{ t.t(Key::InspectorBallotsVote) }</th>
                </tr></thead>
                <tbody>
                    { for board.ballots.iter().map(|b| html! {
                        <tr key={b.voter.0} class={classes!(b.best.then_some("best"))}>
                            <th scope="row">{ b.voter.to_string() }</th><td>{ b.vote.epoch.to_string() }</td>
                            <td>{ b.vote.zxid.to_string() }</td>
                            <td>{ b.vote.leader.to_string() }{ if b.best { " ✓" } else { "" } }</td>
                        </tr>
                    }) }
                </tbody>
            </table>
            if let Some((best, other, by)) = &board.decided {
                <p class="because" data-testid="decided">
                    { t.fill(Key::InspectorBallotsWins, &[("id", &best.leader), ("why", &decided(t, *by, best, other))]) }
                </p>
            }
            <p class="because">{ t.fill(Key::InspectorBallotsHave, &[("have", &board.have), ("need", &board.need)]) }</p>
        </div>
    }
}
