//! Quotas as clients set and show them: the znodes that contain them, and their text form. That quotas must not be
//! nested is a rule for clients; servers accept it.

use alloc::format;
use alloc::string::String;
use zebu_protocol::tree::path;
pub use zebu_protocol::tree::quota::{LIMITS, QuotaLimits, STATS};

/// The znode that contains the quota of `of`.
pub fn node(of: &str) -> String {
    format!("{}{of}", path::QUOTA)
}

/// The path whose quota is in `node`.
pub fn path_of(node: &str) -> &str {
    node.strip_prefix(path::QUOTA).filter(|rest| !rest.is_empty()).unwrap_or(path::ROOT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    fn track(count: i64, bytes: i64, count_hard: i64, bytes_hard: i64) -> QuotaLimits {
        let limit = |n: i64| (n >= 0).then_some(n);
        let (count, bytes) = (limit(count), limit(bytes));
        QuotaLimits { count, bytes, count_hard: limit(count_hard), bytes_hard: limit(bytes_hard) }
    }

    #[test]
    fn limits_are_read_and_written_like_apaches() {
        for (text, want, shown) in [
            ("count=3,bytes=-1", track(3, -1, -1, -1), "count=3,bytes=-1"),
            ("count=,bytes=5", track(-1, 5, -1, -1), "count=-1,bytes=5"),
            (
                "count=-1,bytes=5=;byteHardLimit=9;countHardLimit=0",
                track(-1, 5, 0, 9),
                "count=-1,bytes=5=;byteHardLimit=9;countHardLimit=0",
            ),
            (
                "count=1,bytes=2=;countHardLimit=7",
                track(1, 2, 7, -1),
                "count=1,bytes=2=;byteHardLimit=-1;countHardLimit=7",
            ),
            ("", QuotaLimits::default(), "count=-1,bytes=-1"),
            ("count=x,bytes,,=;=", QuotaLimits::default(), "count=-1,bytes=-1"),
        ] {
            assert_eq!(QuotaLimits::parse(text.as_bytes()), want, "{text:?}");
            assert_eq!(want.to_string(), shown, "{text:?}");
        }
    }

    #[test]
    fn limits_change_one_by_one() {
        assert_eq!(track(1, 2, 3, -1).changed(track(-1, 5, -1, 7)), track(1, 5, 3, 7));
    }

    #[test]
    fn soft_and_hard_limits_can_be_exceeded() {
        for (limits, used, want) in [
            (track(3, 10, -1, -1), track(3, 10, -1, -1), (false, false)),
            (track(3, 10, -1, -1), track(4, 10, -1, -1), (true, false)),
            (track(-1, -1, 3, 9), track(4, 10, -1, -1), (true, true)),
            (track(-1, -1, -1, -1), track(4, 10, -1, -1), (false, false)),
        ] {
            assert_eq!(limits.exceeded(&used), want);
        }
    }

    #[test]
    fn a_quota_has_its_own_znode() {
        assert_eq!(node("/a/b"), "/zookeeper/quota/a/b");
        for (node, want) in [("/zookeeper/quota/a", "/a"), ("/zookeeper/quota", "/"), ("/else", "/")] {
            assert_eq!(path_of(node), want);
        }
    }
}
