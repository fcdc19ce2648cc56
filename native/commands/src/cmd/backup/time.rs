//! Parses the time of `--until-time`.

use jiff::Timestamp;
use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;

const EXPECTED: &str = "expected a time such as 14:02, \"2026-03-01 14:02:30\", \"2026-03-01 14:02 Europe/Berlin\", \
     2026-03-01T14:02:30.250+01:00 or 2026-03-01T13:02Z";

/// Parses a time. Without a zone or an offset, it is in this machine's time zone.
pub fn parse(text: &str) -> Result<Timestamp, String> {
    parse_at(text.trim(), Timestamp::now(), TimeZone::system())
}

fn parse_at(text: &str, now: Timestamp, local_zone: TimeZone) -> Result<Timestamp, String> {
    // `date` and `ls` print a space before the offset.
    if let Ok(time) = text.replace(" +", "+").replace(" -", "-").parse() {
        return Ok(time);
    }

    let (text, zone) = match text.rsplit_once(' ') {
        Some((text, name)) if name.eq_ignore_ascii_case("UTC") => (text, TimeZone::UTC),
        Some((text, name)) if name.starts_with(char::is_alphabetic) => {
            (text, TimeZone::get(name).map_err(|_| format!("unknown time zone {name}; {EXPECTED}"))?)
        }
        _ => (text, local_zone),
    };
    let local = local_time(text, zone.to_datetime(now)).ok_or(EXPECTED)?;
    zone.to_ambiguous_timestamp(local).unambiguous().map_err(|_| {
        format!("{local} occurs twice or not at all in this time zone; add the offset from UTC, such as +01:00")
    })
}

/// A time without a date is the last one up to `now`.
fn local_time(text: &str, now: DateTime) -> Option<DateTime> {
    // The parsers would ignore a zone or an offset, and take a date alone for midnight.
    let (before_minutes, rest) = text.split_once(':')?;
    if rest.contains(['[', '+', '-']) {
        return None;
    }
    if before_minutes.len() > 2 {
        return text.parse().ok();
    }

    let time: Time = format!("{before_minutes:0>2}:{rest}").parse().ok()?;
    let date = if time <= now.time() { now.date() } else { now.date().yesterday().ok()? };
    Some(date.to_datetime(time))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> Result<String, String> {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").expect("a zone");
        let now = "2026-03-01T14:00Z".parse::<Timestamp>().expect("a time");
        parse_at(text, now, zone).map(|time| time.to_string())
    }

    #[test]
    fn a_time_is_local_unless_it_names_a_zone() {
        for (text, expected) in [
            ("14:02", "2026-03-01T13:02:00Z"),
            ("9:05:30", "2026-03-01T08:05:30Z"),
            ("23:50", "2026-02-28T22:50:00Z"),
            ("13:02 UTC", "2026-03-01T13:02:00Z"),
            ("2025-07-01 14:02", "2025-07-01T12:02:00Z"),
            ("2025-07-01 14:02:03,250", "2025-07-01T12:02:03.25Z"),
            ("2025-07-01T14:02:03.250Z", "2025-07-01T14:02:03.25Z"),
            ("2025-07-01 14:02:03 -0500", "2025-07-01T19:02:03Z"),
        ] {
            assert_eq!(parsed(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn an_unclear_time_is_refused() {
        for text in
            ["", "1402", "25:00", "14:02+05:00", "2026-03-01", "2:02 pm", "2025-10-26 02:30", "2025-03-30 02:30"]
        {
            assert!(parsed(text).is_err(), "{text}");
        }
    }
}
