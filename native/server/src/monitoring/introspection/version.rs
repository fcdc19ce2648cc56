//! The version that clients and operators see.

use jiff::Timestamp;
use std::sync::LazyLock;

/// The version and build time in Apache's format. It starts with 3.8.0, whose features this server has.
pub fn version() -> &'static str {
    static VERSION: LazyLock<String> = LazyLock::new(|| {
        let built = env!("ZEBU_BUILT").parse().ok().and_then(|seconds| Timestamp::from_second(seconds).ok());
        let built = built.unwrap_or_default().strftime("%Y-%m-%d %H:%M UTC");
        format!("3.8.0-zebu-{}, built on {built}", env!("CARGO_PKG_VERSION"))
    });
    &VERSION
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_has_apaches_format() {
        let (version, built) = version().split_once(", built on ").expect("two parts");
        assert_eq!(version, concat!("3.8.0-zebu-", env!("CARGO_PKG_VERSION")));
        let built = jiff::civil::DateTime::strptime("%Y-%m-%d %H:%M UTC", built).expect("a date");
        assert!(built.year() >= 2025, "{built}");
    }
}
