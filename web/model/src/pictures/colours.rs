//! The colours of epochs and of candidates. No server or message shows both at once.

use zebu_core::id::Epoch;

/// How many epoch colours there are before they come round again.
pub const COLOURS: i64 = 6;

/// The style class of an epoch's colour: `e0` (no epoch yet) or `e1` to `e6`, in turn. The number is always written
/// beside it, because colours repeat.
pub fn epoch_class(epoch: Epoch) -> &'static str {
    const NAMES: [&str; COLOURS as usize] = ["e1", "e2", "e3", "e4", "e5", "e6"];
    if epoch.0 <= 0 {
        return "e0";
    }
    usize::try_from((epoch.0 - 1) % COLOURS).ok().and_then(|i| NAMES.get(i)).copied().unwrap_or("e0")
}

/// The style class of the votes for a server. Its number is always written beside the colour.
pub fn candidate_class(candidate: zebu_core::id::ServerId) -> &'static str {
    const NAMES: [&str; 6] = ["c6", "c1", "c2", "c3", "c4", "c5"];
    NAMES[candidate.0.rem_euclid(6) as usize]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbouring_epochs_have_different_colours() {
        assert_eq!(epoch_class(Epoch(0)), "e0");
        assert_eq!(epoch_class(Epoch(-1)), "e0");
        for e in 1..40 {
            assert_ne!(epoch_class(Epoch(e)), epoch_class(Epoch(e + 1)));
            assert_ne!(epoch_class(Epoch(e)), "e0");
        }
        assert_eq!(epoch_class(Epoch(1)), epoch_class(Epoch(7)));
    }
}
