//! The server's environment.

use super::version::version;
use crate::context::ServerContext;
use crate::platform::{socket, usage, user};

/// Names and values in the order of Apache's server, without those that only concern Java.
pub fn environment() -> Vec<(&'static str, String)> {
    let var = |name: &str| std::env::var(name).unwrap_or_default();
    let arch = match std::env::consts::ARCH {
        // As Java calls it.
        "x86_64" => "amd64",
        other => other,
    };
    let os = match std::env::consts::OS {
        "linux" => "Linux",
        "macos" => "Mac OS X",
        "windows" => "Windows",
        other => other,
    };
    let mut out = vec![
        ("zookeeper.version", version().into()),
        ("host.name", usage::host_name().unwrap_or_default()),
        ("java.io.tmpdir", std::env::temp_dir().display().to_string()),
        ("os.name", os.into()),
        ("os.arch", arch.into()),
        ("os.version", usage::kernel_version().unwrap_or_default()),
        ("user.name", std::env::var(user::NAME_VARIABLE).ok().or_else(user::name).unwrap_or_default()),
        ("user.home", var(user::HOME_VARIABLE)),
        ("user.dir", std::env::current_dir().map_or(String::new(), |dir| dir.display().to_string())),
    ];
    if let Some((free, total)) = memory_mib() {
        out.push(("os.memory.free", format!("{free}MB")));
        out.push(("os.memory.max", format!("{total}MB")));
        out.push(("os.memory.total", format!("{total}MB")));
    }
    out
}

/// The machine's available and total memory. Unlike a Java process, this one has no heap limit.
fn memory_mib() -> Option<(u64, u64)> {
    usage::available_and_total_memory().ok().map(|(available, total)| (available >> 20, total >> 20))
}

/// The number of open file descriptors and their limit; `None` if unknown.
pub fn file_descriptors() -> (Option<usize>, Option<u64>) {
    (usage::open_descriptors(), socket::descriptor_limit().ok())
}

impl ServerContext {
    /// The equivalent of Java's system properties: the environment, and the settings of `zoo.cfg` that are system
    /// properties in Apache's server.
    pub fn system_properties(&self) -> Vec<(String, String)> {
        let here = environment().into_iter().map(|(key, value)| (key.to_string(), value));
        here.chain(self.cfg.properties.iter().cloned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machine_has_memory_and_descriptors() {
        let (open, most) = file_descriptors();
        assert!(open.is_some_and(|n| n > 2) && most.is_some_and(|n| n > 2));
        let all = environment();
        let value = |key| all.iter().find(|(k, _)| *k == key).map(|(_, v)| v.clone()).unwrap_or_default();
        assert_eq!(value("zookeeper.version"), version());
        assert!(value("os.memory.total").trim_end_matches("MB").parse::<u64>().is_ok_and(|n| n > 0));
    }
}
