//! The lab embedded in another page: its options.

/// The options after `?` in the address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// Only the picture, its controls and its captions.
    pub embed: bool,
    /// The language, if the page around has one.
    pub lang: Option<String>,
    /// The equivalent text after `#`.
    pub hash: Option<String>,
    /// What belongs to a saved run after `#`: its scenario, and another moment.
    beside: Vec<String>,
}

impl Query {
    /// What to open: the text after `#`, or else what the options say. A saved run gets the options that belong to it.
    pub fn route(&self, hash: String) -> String {
        if takes_options(&hash) && !self.beside.is_empty() {
            return format!("{hash}?{}", self.beside.join("&"));
        }
        self.hash.clone().filter(|_| hash.len() < 2).unwrap_or(hash)
    }
}

/// Whether an address is that of a saved run without options of its own.
pub fn takes_options(hash: &str) -> bool {
    hash.starts_with("#/r/") && !hash.contains('?')
}

/// Parses the options after `?`. Unknown ones are ignored.
pub fn parse(search: &str) -> Query {
    let mut query = Query::default();
    let mut settings = Vec::new();
    let (mut scenario, mut run) = ("", "");
    for pair in search.trim_start_matches('?').split('&') {
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        match key {
            "embed" => query.embed = value != "0",
            "lang" => query.lang = Some(value.to_string()).filter(|v| !v.is_empty()),
            "scenario" => scenario = value,
            "run" => run = value,
            "seed" | "servers" | "observers" | "step" | "v" | "paused" => settings.push(pair),
            _ => {}
        }
    }
    if !scenario.is_empty() {
        query.beside.push(format!("scenario={scenario}"));
    }
    query.beside.extend(settings.iter().filter(|pair| pair.starts_with("step=")).map(|pair| (*pair).to_string()));
    if !run.is_empty() {
        let hash = format!("#/r/{run}");
        query.hash = Some(query.route(hash));
    } else if !scenario.is_empty() || !settings.is_empty() {
        let path = if scenario.is_empty() { String::new() } else { format!("s/{scenario}") };
        query.hash = Some(format!("#/{path}?{}", settings.join("&")));
    }
    query
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_embedded_run_knows_its_scenario_and_its_moment() {
        let open = |search: &str, hash: &str| parse(search).route(hash.to_string());
        for (search, hash, opened) in [
            ("?embed=1&scenario=leader-crash", "", "#/s/leader-crash?"),
            ("?embed=1&scenario=leader-crash&step=40", "#/r/abc", "#/r/abc?scenario=leader-crash&step=40"),
            ("?embed=1&run=abc&scenario=leader-crash&seed=5", "", "#/r/abc?scenario=leader-crash"),
            ("?embed=1&scenario=leader-crash", "#/s/quorum-lost?step=9", "#/s/quorum-lost?step=9"),
            ("?embed=1", "#/r/abc", "#/r/abc"),
        ] {
            assert_eq!(open(search, hash), opened, "{search} {hash}");
        }
        assert_eq!(parse("?embed=1&lang=zh-CN").lang.as_deref(), Some("zh-CN"));
        assert_eq!(parse("?embed=1&lang=").lang, None);
    }

    #[test]
    fn options_stand_for_an_address() {
        let query = parse("?embed=1&scenario=leader-crash&seed=7&utm=x");
        assert_eq!((query.embed, query.hash.as_deref()), (true, Some("#/s/leader-crash?seed=7")));
        assert_eq!(parse(""), Query::default());
        assert_eq!(parse("?embed=0"), Query::default());
        assert_eq!(parse("?paused&seed=3").hash.as_deref(), Some("#/?paused&seed=3"));
    }
}
