//! A part of the page that is only drawn again when its version changes.

use yew::prelude::*;

/// Shows markup with its version.
pub fn kept((version, html): (u32, Html)) -> Html {
    html! { <Kept {version} {html}/> }
}

/// What is the same as long as its version is.
#[derive(Properties)]
struct KeptProps {
    version: u32,
    html: Html,
}

impl PartialEq for KeptProps {
    fn eq(&self, other: &KeptProps) -> bool {
        self.version == other.version
    }
}

#[component]
fn Kept(props: &KeptProps) -> Html {
    props.html.clone()
}
