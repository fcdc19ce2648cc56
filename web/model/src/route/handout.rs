//! The addresses of handouts.

/// The address of a lesson's handout.
pub fn address(name: &str) -> String {
    format!("#/handout/{name}")
}

/// The lesson whose handout an address asks for.
pub fn asked(hash: &str) -> Option<&str> {
    hash.strip_prefix("#/handout/").map(|rest| rest.split(['?', '/']).next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handout_has_an_address() {
        assert_eq!(asked(&address("leader-crash")), Some("leader-crash"));
        assert_eq!(asked("#/handout/leader-crash?x"), Some("leader-crash"));
        assert_eq!(asked("#/s/leader-crash"), None);
    }
}
