use crate::action::{Action, View};
use crate::drawing::check;
use crate::state::State;
use crate::texts::Lang;

fn words_after(lesson: &str, passages: usize) -> String {
    let mut state = State::at_start_of(lesson, Lang::En);
    (0..passages).for_each(|_| assert!(state.finish_passage()));
    check::words(&state.scene().draw(View::Seat))
}

#[test]
fn the_picture_shows_what_each_server_and_customer_knows() {
    for (lesson, passages, tickets, expected) in [
        ("one-server", 0, 0, &["Server 1|free"][..]),
        ("one-server", 2, 1, &["B|“Already sold”", "Server 1|sold to A"]),
        ("one-server", 3, 1, &["A|no answer", "Server 1|broken"]),
        ("two-copies", 4, 2, &["Server 1|sold to A", "Server 2|sold to B"]),
        ("a-majority", 3, 1, &["2 of 3: a majority|1 of 3|", "B|waits", "Server 3|free"]),
        ("a-majority", 5, 1, &["A|“It is yours”", "Server 3|sold to A"]),
    ] {
        let words = words_after(lesson, passages);
        assert!(expected.iter().all(|part| words.contains(part)), "{lesson}, {passages}: {words}");
        assert_eq!(words.matches("Ticket").count(), tickets, "{lesson}, {passages}");
    }
}

#[test]
fn the_messages_of_a_sale_have_everyday_words() {
    let (mut state, mut seen) = (State::at_start_of("a-majority", Lang::En), Vec::new());
    while state.timeline().driver().outcome().is_none() {
        state.reduce(Action::Step);
        for (_, words) in super::sale::messages(state.view(), &state.texts) {
            if let Some(name) = words
                && !seen.contains(&name)
            {
                seen.push(name);
            }
        }
    }
    seen.sort();
    assert_eq!(seen, ["Answer", "Buy", "Copy", "May I?", "No", "Noted", "Sold", "Ticket", "Whose?"]);
}
