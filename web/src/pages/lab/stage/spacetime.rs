//! The space-time diagram: the same run as on the stage, as lanes over time, with the same selection.

use crate::widgets::Button;
use crate::widgets::context::use_lab;
use crate::widgets::picture::Picture;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::{Pick, ViewAction};
use zebu_lab_model::pictures::spacetime::Diagram;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct SpaceTimeProps {
    pub diagram: Rc<Diagram>,
    pub pick: Option<Pick>,
    /// Acknowledgements that commit.
    pub need: usize,
    /// The width of the picture's box.
    pub width: f64,
}

/// The diagram with its scroll bar.
#[component]
pub fn SpaceTime(SpaceTimeProps { diagram, pick, need, width }: &SpaceTimeProps) -> Html {
    let texts = &use_lab().texts;
    let (width, scroller) = (width.floor(), use_node_ref());
    let overflow = diagram.overflow(width);
    use_effect_with((overflow, scroller.clone()), |(end, scroller)| {
        if let Some(element) = scroller.cast::<Element>() {
            element.set_scroll_left(*end as i32);
        }
    });

    // Measured from the end, so that a growing diagram shows its newest part at once.
    let from_end = use_state_eq(|| 0.0_f64);
    let drawing = diagram.draw(texts, *pick, *need, width, (overflow - *from_end).max(0.0));
    let onscroll = Callback::from(move |event: Event| {
        if let Some(element) = event.target_dyn_into::<Element>() {
            from_end.set(f64::from(element.scroll_width() - element.client_width() - element.scroll_left()));
        }
    });

    html! {
        <section class="space-time" data-testid="spacetime" aria-label={texts.t(Key::ViewSpaceTime)}>
            <div class="space-time-scroller" ref={scroller} {onscroll} onfocusin={|event| _ = reveal(&event)} tabindex="0"
                role="group" aria-label={texts.t(Key::ViewSpaceTime)}>
                <div style={format!("width:{:.0}px", width + overflow)}>
                    <div class="space-time-picture" style={format!("width:{width:.0}px;height:{:.0}px", diagram.height)}>
                        <Picture {drawing}/>
                    </div>
                </div>
            </div>
            if let Some(pick) = pick {
                <div class="space-time-footer" role="status">
                    <p data-testid="picked">{ diagram.describe(texts, *pick, *need) }</p>
                    <Button label={texts.t(Key::SpaceTimeGo)} action={Action::Seek(pick.moment)}/>
                    <Button label={texts.t(Key::SpaceTimeUnpick)} action={Action::View(ViewAction::Pick(None))}/>
                </div>
            } else {
                <p class="space-time-footer">{ texts.t(Key::SpaceTimePickHint) }</p>
            }
        </section>
    }
}

/// Scrolls to an event that gets the focus while it is hidden. The browser can't, because the picture stands still.
fn reveal(focus: &FocusEvent) -> Option<()> {
    let event = focus.target_dyn_into::<Element>()?.closest(".space-time-event").ok()??;
    let scroller = event.closest(".space-time-scroller").ok()??;
    let names = scroller.query_selector(".space-time-margin").ok()??;

    let [event, names, window] = [&event, &names, &scroller].map(Element::get_bounding_client_rect);
    let x = event.left() + event.width() / 2.0;
    if x < names.right() || x > window.right() {
        scroller.set_scroll_left(scroller.scroll_left() + (x - (names.right() + window.right()) / 2.0) as i32);
    }
    Some(())
}
