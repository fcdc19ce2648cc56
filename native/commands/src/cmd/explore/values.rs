//! Parses the values of options, and prints times.

use serde_json::Value;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Location, Site};
use zebu_core::sim::timed_fault::{FailureSpec, FaultSpec};

const HOUR_US: f64 = 3.6e9;

/// The faults of one run.
pub type Faults = Vec<FaultSpec>;

/// The value of `--site`.
#[derive(Clone, Debug)]
pub struct SitePlacement {
    pub site: String,
    pub servers: Vec<ServerId>,
}

/// The value of `--round-trip`.
#[derive(Clone, Debug)]
pub struct Distance {
    /// `None` stands for all sites.
    pub between: Option<[Location; 2]>,
    pub us: u32,
}

#[derive(Debug, thiserror::Error)]
pub enum ValueError {
    #[error("expected {0}")]
    Expected(&'static str),
    #[error(r#"{0}; write {{"crash":{{"server":1}}}} or {{"what":{{"pause":{{"site":"A"}}}},"for_ms":8000}}"#)]
    Fault(#[from] serde_json::Error),
}

/// The unit is required: `zoo.cfg` has milliseconds, but people think of outages in seconds.
pub fn micros(text: &str) -> Result<u32, ValueError> {
    let in_unit = |(unit, us): (&str, f64)| Some(text.trim().strip_suffix(unit)?.trim().parse::<f64>().ok()? * us);
    let us = [("us", 1.0), ("ms", 1e3), ("s", 1e6), ("m", 6e7)].into_iter().find_map(in_unit);
    let us = us.or((text == "0").then_some(0.0)).filter(|us| (0.0..=HOUR_US).contains(us));
    us.map(|us| us.round() as u32).ok_or(ValueError::Expected("a time with its unit, such as 0.5ms or 30s, up to 60m"))
}

pub fn millis(text: &str) -> Result<u32, ValueError> {
    let us = micros(text)?;
    if us.is_multiple_of(1000) { Ok(us / 1000) } else { Err(ValueError::Expected("whole milliseconds")) }
}

/// A time, rounded as in the lab.
pub fn time(us: impl Into<u64>) -> String {
    match us.into() {
        us @ 50..10_000 => format!("{:.1} ms", us as f64 / 1e3),
        us @ ..999_500 => format!("{:.0} ms", us as f64 / 1e3),
        us => format!("{:.1} s", us as f64 / 1e6),
    }
}

pub fn placement(text: &str) -> Result<SitePlacement, ValueError> {
    const WRONG: ValueError = ValueError::Expected("a name and server ids, such as east=1,2");
    let (site, ids) = text.rsplit_once('=').ok_or(WRONG)?;
    let ids = ids.split([',', ':', ' ']).filter(|id| !id.is_empty());
    let servers = ids.map(|id| id.parse().map(ServerId).map_err(|_| WRONG)).collect::<Result<_, _>>()?;
    Ok(SitePlacement { site: site.trim().into(), servers })
}

pub fn clients(text: &str) -> Result<Site, ValueError> {
    let site =
        |(name, count): (&str, &str)| Some(Site { name: name.trim().into(), clients: count.trim().parse().ok()? });
    text.rsplit_once('=').and_then(site).ok_or(ValueError::Expected("a site and a number, such as A=20"))
}

pub fn distance(text: &str) -> Result<Distance, ValueError> {
    let Some((sites, time)) = text.rsplit_once('=') else { return Ok(Distance { between: None, us: micros(text)? }) };
    let (a, b) = sites.split_once(',').ok_or(ValueError::Expected("two sites and a time, such as east,west=80ms"))?;
    Ok(Distance { between: Some([a, b].map(|name| Location::Site(name.trim().into()))), us: micros(time)? })
}

pub fn faults(text: &str) -> Result<Faults, ValueError> {
    match serde_json::from_str(text)? {
        Value::Array(list) if list.is_empty() => Err(ValueError::Expected("at least one fault")),
        Value::Array(list) => list.into_iter().map(fault).collect(),
        one => Ok(vec![fault(one)?]),
    }
}

fn fault(json: Value) -> Result<FaultSpec, ValueError> {
    match json.get("what") {
        Some(_) => Ok(serde_json::from_value(json)?),
        None => Ok(serde_json::from_value::<FailureSpec>(json)?.into()),
    }
}
