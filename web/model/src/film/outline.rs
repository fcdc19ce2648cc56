//! The shapes of SVG as paths, which a canvas can paint.

use std::fmt::Write;

/// The number of `12px` or `12`.
pub fn pixels(text: &str) -> Option<f64> {
    text.trim().trim_end_matches("px").parse().ok()
}

/// The outline of a shape as the data of a path; `None` for everything else.
pub fn outline(tag: &str, attribute: impl Fn(&str) -> Option<String>) -> Option<String> {
    let number = |name: &str| attribute(name).and_then(|n| pixels(&n)).unwrap_or(0.0);
    Some(match tag {
        "path" => attribute("d")?,
        "circle" => {
            let (x, y, r) = (number("cx"), number("cy"), number("r"));
            format!("M{} {y}a{r} {r} 0 1 1 {} 0a{r} {r} 0 1 1 {} 0z", x + r, -2.0 * r, 2.0 * r)
        }
        "rect" => {
            let (x, y, width, height) = (number("x"), number("y"), number("width"), number("height"));
            let r = number("rx").min(width / 2.0).min(height / 2.0);
            let (across, down) = (width - 2.0 * r, height - 2.0 * r);
            format!(
                "M{} {y}h{across}a{r} {r} 0 0 1 {r} {r}v{down}a{r} {r} 0 0 1 -{r} {r}h-{across}a{r} {r} 0 0 1 -{r} \
                 -{r}v-{down}a{r} {r} 0 0 1 {r} -{r}z",
                x + r
            )
        }
        "line" => format!("M{} {}L{} {}", number("x1"), number("y1"), number("x2"), number("y2")),
        "polygon" | "polyline" => {
            let mut path = String::from("M");
            // Writing into a string never fails.
            let _ = write!(path, "{}", attribute("points")?);
            path + if tag == "polygon" { "z" } else { "" }
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shapes_become_paths() {
        let shape = |tag: &str, attributes: &[(&str, &str)]| {
            outline(tag, |name| attributes.iter().find(|(key, _)| *key == name).map(|(_, value)| value.to_string()))
        };
        for (tag, attributes, path) in [
            ("path", &[("d", "M1 2L3 4")][..], "M1 2L3 4"),
            ("circle", &[("r", "5"), ("cx", "1")], "M6 0a5 5 0 1 1 -10 0a5 5 0 1 1 10 0z"),
            ("line", &[("x2", "9"), ("y2", "8px")], "M0 0L9 8"),
            ("polygon", &[("points", "0,0 1,1 2,0")], "M0,0 1,1 2,0z"),
        ] {
            assert_eq!(shape(tag, attributes).as_deref(), Some(path));
        }
        let pill = shape("rect", &[("width", "10"), ("height", "4"), ("rx", "9")]).unwrap();
        assert!(pill.starts_with("M2 0h6a2 2 0 0 1 2 2v0a2 2"), "{pill}");
        assert_eq!(shape("path", &[]), None);
        assert_eq!(shape("title", &[]), None);
    }
}
