//! A server or the clients of a site on their way to another site.

use web_sys::{Element, PointerEvent};
use yew::TargetCast;
use zebu_lab_model::explore::designer::edit::{DeploymentEdit, SitePiece};

/// A pointer that moves fewer pixels makes a click.
const SHORTEST: i32 = 6;

#[derive(Clone)]
pub(super) struct Drag {
    pub piece: SitePiece,
    /// How far it has moved, once it is more than a click.
    pub offset: Option<(i32, i32)>,
    /// The site under the pointer.
    pub over: Option<usize>,
    start: (i32, i32),
    picture: Element,
}

impl Drag {
    pub fn begin(piece: SitePiece, event: &PointerEvent) -> Option<Drag> {
        let element = event.target_dyn_into::<Element>().filter(|_| event.button() == 0 && event.is_primary())?;
        element.set_pointer_capture(event.pointer_id()).ok()?;

        let picture = element.closest(".design-sites").ok()??;
        Some(Drag { piece, offset: None, over: None, start: (event.client_x(), event.client_y()), picture })
    }

    pub fn follow(&mut self, x: i32, y: i32) {
        let offset = (x - self.start.0, y - self.start.1);
        if self.offset.is_none() && offset.0.abs().max(offset.1.abs()) < SHORTEST {
            return;
        }

        let mut sites = std::iter::successors(self.picture.first_element_child(), Element::next_element_sibling);
        self.offset = Some(offset);
        self.over = sites.position(|site| {
            let area = site.get_bounding_client_rect();
            (area.left()..area.right()).contains(&x.into()) && (area.top()..area.bottom()).contains(&y.into())
        });
    }

    pub fn end(self) -> Option<DeploymentEdit> {
        Some(DeploymentEdit::Move(self.piece, self.over?))
    }
}
