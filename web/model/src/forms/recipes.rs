//! What the forms of recipes are filled in with.

use zebu_core::recipe::Kind;

/// The arguments of a recipe in its example.
pub fn example(kind: Kind) -> &'static str {
    kind.example().split_once(' ').map_or("", |(_, rest)| rest)
}

/// What can be told to a recipe of this kind beyond stopping it, to begin with.
pub fn order(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Producer => Some("put d"),
        Kind::Assigner => Some("add s9"),
        Kind::Collector => Some("load 9"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::recipe::{RecipeCommand, Spec};

    #[test]
    fn what_the_form_offers_can_be_started_and_told() {
        for kind in Kind::ALL {
            let spec: Spec = format!("{kind} {}", example(kind)).parse().unwrap();
            assert_eq!(spec.kind, kind);
            assert!(order(kind).is_none_or(|line| line.parse::<RecipeCommand>().is_ok()), "{kind}");
        }
    }
}
