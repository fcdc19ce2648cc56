//! QR codes for a projector: only those that phones can read from the last row.

use qrcode::{Color, EcLevel, QrCode};
use std::fmt::Write;

/// The most squares along a side. The last row of a room is about eight times as far away as the picture is high. There
/// a phone's camera has about 160 pixels for a code as high as the picture, and needs three for each square.
const MAX_SQUARES: usize = 49;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Code {
    /// Squares along a side, without the white border of four that it needs.
    pub size: usize,
    /// The dark squares as an SVG path. A square has the length 1.
    pub path: String,
}

/// The code for an address; `None` if it is too long to be read from the last row.
pub fn code(address: &str) -> Option<Code> {
    let code = QrCode::with_error_correction_level(address, EcLevel::L).ok()?;
    let size = code.width();
    if size > MAX_SQUARES {
        return None;
    }
    let mut path = String::new();
    for (y, row) in code.into_colors().chunks(size).enumerate() {
        let mut x = 0;
        for run in row.chunk_by(|a, b| a == b) {
            if run.first() == Some(&Color::Dark) {
                // Writing into a string never fails.
                let _ = write!(path, "M{x} {y}h{0}v1h-{0}z", run.len());
            }
            x += run.len();
        }
    }
    Some(Code { size, path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_has_its_three_corners_and_long_addresses_have_none() {
        let code = code("http://192.168.1.20:8080/#/s/leader-crash?step=330").unwrap();
        assert!(code.size <= 33, "{} squares", code.size);
        for (x, y) in [(0, 0), (code.size - 7, 0), (0, code.size - 7)] {
            assert!(code.path.contains(&format!("M{x} {y}h7v1h-7z")), "the corner at {x}, {y}");
        }
        assert_eq!(super::code(&"x".repeat(193)), None);
        assert_eq!(super::code(&"x".repeat(10_000)), None);
        assert!(super::code(&"x".repeat(190)).is_some());
    }
}
