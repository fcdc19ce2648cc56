//! For tests: whether the texts of a drawing can be read.

use crate::drawing::{Drawing, Group, ShapeKind};
use crate::geometry::{Area, Point};

/// A text as it stands in the picture.
pub struct PlacedText {
    pub text: String,
    pub area: Area,
    pub size: f64,
}

pub fn texts(drawing: &Drawing) -> Vec<PlacedText> {
    let mut found = Vec::new();
    collect(&drawing.root, Point::default(), &mut found);
    found
}

/// All texts of a drawing, separated by `|`.
pub fn words(drawing: &Drawing) -> String {
    texts(drawing).iter().map(|placed| placed.text.as_str()).collect::<Vec<_>>().join("|")
}

fn collect(group: &Group, parent: Point, found: &mut Vec<PlacedText>) {
    let origin = parent.moved(group.at.x, group.at.y);
    for shape in &group.shapes {
        let ShapeKind::Text { size, text, .. } = &shape.kind else { continue };
        let area = super::overlap::area_of(&shape.kind, origin);
        found.extend(area.map(|area| PlacedText { text: text.clone(), area, size: *size }));
    }

    for (index, inner) in group.groups.iter().enumerate() {
        assert!(
            group.groups[..index].iter().all(|other| other.key != inner.key),
            "the key {} is used twice",
            inner.key
        );
        collect(inner, origin, found);
    }
}

/// The texts that are smaller than `smallest`, leave the picture, or overlap.
pub fn faults(drawing: &Drawing, smallest: f64) -> Vec<String> {
    let (texts, mut faults) = (texts(drawing), Vec::new());
    for (index, PlacedText { text, area, size }) in texts.iter().enumerate() {
        if *size < smallest - 0.05 {
            faults.push(format!("{text:?} has {size:.1} px"));
        }
        if !(area.left >= 0.0 && area.top >= 0.0 && area.right <= drawing.size.0 && area.bottom <= drawing.size.1) {
            faults.push(format!("{text:?} leaves the picture"));
        }
        let covered = texts[..index].iter().filter(|other| other.area.meets(area));
        faults.extend(covered.map(|other| format!("{text:?} overlaps {:?}", other.text)));
    }
    faults
}
