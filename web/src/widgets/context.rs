//! What every component needs: the texts, and where its actions go.

use crate::widgets::Dispatch;
use std::rc::Rc;
use yew::prelude::*;
use zebu_lab_model::texts::Texts;

/// Each page provides this to its components.
#[derive(Clone, PartialEq)]
pub struct Lab {
    pub texts: Rc<Texts>,
    pub send: Dispatch,
}

impl Lab {
    /// Provides this context to `children`.
    pub fn around(self, children: Html) -> Html {
        html! { <ContextProvider<Lab> context={self}>{ children }</ContextProvider<Lab>> }
    }
}

#[hook]
pub fn use_lab() -> Lab {
    use_context::<Lab>().expect("each page provides the context")
}
