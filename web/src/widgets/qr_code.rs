//! A QR code in the dialog that shares a run, and as large as the screen for a class.

use crate::widgets::context::use_lab;
use crate::widgets::icons;
use yew::prelude::*;
use zebu_lab_model::sharing::links::{Reach, reach};
use zebu_lab_model::sharing::qr_code::{self, Code};
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct QrCodeProps {
    pub page: String,
    /// What opens this moment: the text after `#`.
    pub moment: String,
    /// What opens the lesson from its beginning, if there is one.
    pub lesson: Option<String>,
}

/// The QR code. If the link is too long for one, it explains that and offers the link of the lesson.
#[component]
pub fn QrCode(QrCodeProps { page, moment, lesson }: &QrCodeProps) -> Html {
    let t = &use_lab().texts;
    let large = use_state(|| false);
    let reach = reach(page);
    if reach == Reach::File {
        return html! { <p class="quiet small" data-testid="qr-note">{ t.t(Key::QrFile) }</p> };
    }
    let to_moment = format!("{page}{moment}");
    let to_lesson = lesson.as_ref().map(|lesson| format!("{page}{lesson}"));
    let (code, address, about) = match (qr_code::code(&to_moment), to_lesson) {
        (Some(code), _) => (Some(code), to_moment, Key::QrAbout),
        (None, Some(address)) => (qr_code::code(&address), address, Key::QrLongLesson),
        (None, None) => (None, to_moment, Key::QrLong),
    };
    let set = |to: bool| {
        let large = large.clone();
        Callback::from(move |_: MouseEvent| large.set(to))
    };
    html! {
        <div class="qr">
            if let Some(code) = &code {
                <button type="button" class="qr-code" aria-label={t.t(Key::QrLarge)} title={t.t(Key::QrLarge)} onclick={set(true)}>
                    { picture(code) }
                </button>
            }
            <div>
                <p class="quiet small" data-testid="qr-note">{ t.t(about) }</p>
                if reach == Reach::ThisComputer { <p class="small" data-testid="qr-local">{ t.t(Key::QrLocal) }</p> }
                if code.is_some() { <button type="button" class="btn" onclick={set(true)}>{ t.t(Key::QrLarge) }</button> }
            </div>
            if let Some(code) = code.as_ref().filter(|_| *large) {
                <div class="qr-screen" data-testid="qr-screen" onclick={set(false)}>
                    { picture(code) }
                    <p>{ &address }</p>
                    <button type="button" class="btn icon-only" aria-label={t.t(Key::CommandClose)} onclick={set(false)}>{ icons::close() }</button>
                </div>
            }
        </div>
    }
}

fn picture(code: &Code) -> Html {
    let side = code.size + 8;
    html! {
        <svg viewBox={format!("-4 -4 {side} {side}")} shape-rendering="crispEdges" aria-hidden="true">
            <path fill="#fff" d={format!("M-4 -4h{side}v{side}h-{side}z")}/>
            <path fill="#000" d={code.path.clone()}/>
        </svg>
    }
}
