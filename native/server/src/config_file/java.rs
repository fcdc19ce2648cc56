//! Collects the Java properties that Apache's start scripts would pass to the server.

use super::error::ConfigError;
use super::finding::{Finding, SettingVerdict};
use super::jmx;
use super::origin::Origin;
use super::shell::{Shell, Word};
use super::text;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Apache's start script turns this variable into `-Dzookeeper.datadir.autocreate=false`.
const NO_AUTOCREATE: &str = "ZOO_DATADIR_AUTOCREATE_DISABLE";

/// Ends every error about a script or a variable.
pub const IGNORE_HINT: &str = "to read only zoo.cfg and -D options, use --ignore-java-env";

/// The options for settings outside of `zoo.cfg`.
#[derive(clap::Args, Debug, Default)]
pub struct JavaArgs {
    /// Set a system property as you would for Apache ZooKeeper, for example -Dzookeeper.snapCount=1000.
    #[arg(short = 'D', value_name = "NAME=VALUE")]
    pub properties: Vec<String>,
    /// Don't read java.env, zookeeper-env.sh or environment variables such as JVMFLAGS.
    #[arg(long)]
    pub ignore_java_env: bool,
}

/// An option `-Dname=value`.
#[derive(Debug)]
pub struct Property {
    /// Where it was written.
    pub origin: Origin,
    /// Its name.
    pub name: String,
    /// Its value.
    pub value: String,
    /// Why it is uncertain, if it is.
    pub doubt: Option<String>,
}

/// The settings outside of `zoo.cfg`.
#[derive(Debug, Default)]
pub struct JavaSettings {
    /// The properties. Later ones take precedence.
    pub properties: Vec<Property>,
    /// All other options, variables and commands.
    pub findings: Vec<Finding>,
}

impl JavaSettings {
    /// Reads the scripts next to `zoo_cfg`, the environment and the command line.
    ///
    /// # Errors
    /// A script can't be read, or has a syntax error.
    pub fn read(
        zoo_cfg: &Path,
        args: &JavaArgs,
        environment: BTreeMap<String, String>,
    ) -> Result<JavaSettings, ConfigError> {
        let mut settings = JavaSettings::default();
        if !args.ignore_java_env {
            settings.read_scripts(zoo_cfg, environment).map_err(with_hint)?;
        }
        for property in &args.properties {
            settings.add(Word { origin: Origin::CommandLine, text: format!("-D{property}"), doubt: None });
        }
        Ok(settings)
    }

    fn read_scripts(&mut self, zoo_cfg: &Path, mut environment: BTreeMap<String, String>) -> Result<(), ConfigError> {
        let folder = zoo_cfg.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        environment.insert("ZOOCFGDIR".into(), folder.display().to_string());
        if let Some(bin) = bin_dir(folder) {
            let prefix =
                format!("{}/..", environment.entry("ZOOBINDIR".into()).or_insert_with(|| bin.display().to_string()));
            environment.entry("ZOOKEEPER_PREFIX".into()).or_insert(prefix);
        }
        let mut shell = Shell::new(&environment);
        // Java itself reads these two before its command line, and _JAVA_OPTIONS after it.
        let mut lists = vec!["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"];
        // JAVA_OPTS and KAFKA_OPTS may be meant for other programs. They only count with Debian's or Kafka's files.
        let debian = zoo_cfg.with_file_name("environment");
        if text::read(&debian).is_ok_and(|text| text.contains("ZOOMAIN=")) {
            shell.read(&debian)?;
            lists.push("JAVA_OPTS");
        }
        if zoo_cfg.extension().is_some_and(|extension| extension == "properties") {
            lists.push("KAFKA_OPTS");
        }
        lists.extend(["SERVER_JVMFLAGS", "JVMFLAGS", "_JAVA_OPTIONS"]);
        for script in ["zookeeper-env.sh", "java.env"].map(|name| zoo_cfg.with_file_name(name)) {
            if script.exists() {
                shell.read(&script)?;
            }
        }
        if let Some(word) = shell.words(NO_AUTOCREATE).pop().filter(|word| !word.text.is_empty()) {
            self.add(Word { text: "-Dzookeeper.datadir.autocreate=false".into(), ..word });
        }
        lists.iter().flat_map(|list| shell.words(list)).for_each(|word| self.add(word));
        for (origin, name) in &shell.assignments {
            if lists.iter().chain([&NO_AUTOCREATE]).any(|list| shell.uses(list, origin)) {
                continue;
            }
            let is_list = lists.contains(&name.as_str());
            let is_setting = |word: &Word| word.text.starts_with("-Dzookeeper.") || word.text.starts_with("-Djute.");
            let (verdict, reason) = if is_list {
                (SettingVerdict::Irrelevant, "this line adds no Java option, or a later line overwrites the variable")
            } else if name != "CLIENT_JVMFLAGS" && shell.words(name).iter().any(is_setting) {
                (
                    SettingVerdict::Ignored,
                    "Zebu doesn't read this variable; add its options to SERVER_JVMFLAGS or JVMFLAGS",
                )
            } else if let Some(reason) = jmx::of_variable(name, &shell.words(name)) {
                (SettingVerdict::Ignored, reason)
            } else {
                (SettingVerdict::Irrelevant, "this variable is not passed to the server as a Java option")
            };
            // The options of a list that spans lines have their own findings.
            let is_last =
                shell.assignments.iter().rfind(|(_, other)| other == name).is_some_and(|(at, _)| at == origin);
            let is_used = |word: &Word| lists.iter().any(|list| shell.uses(list, &word.origin));
            if !(is_last && shell.words(name).iter().any(is_used)) {
                self.findings.push(Finding::new(origin.clone(), name, verdict, reason));
            }
        }
        self.find_jmx_variables(&environment, &shell, &lists);
        self.findings.append(&mut shell.findings);
        Ok(())
    }

    /// Adds the environment variables that turn on JMX, unless they have a finding as a script's variable or as options.
    fn find_jmx_variables(&mut self, environment: &BTreeMap<String, String>, shell: &Shell<'_>, lists: &[&str]) {
        for name in environment.keys() {
            let origin = Origin::Variable(name.as_str().into());
            let is_known = shell.assignments.iter().any(|(_, assigned)| assigned == name)
                || lists.iter().any(|list| shell.uses(list, &origin));
            if let Some(reason) = jmx::of_variable(name, &shell.words(name)).filter(|_| !is_known) {
                self.findings.push(Finding::new(origin, name, SettingVerdict::Ignored, reason));
            }
        }
    }

    fn add(&mut self, Word { origin, text, doubt }: Word) {
        let (option, value) = text.split_once('=').unwrap_or((&text, ""));
        let (setting, verdict, reason) = if text.is_empty() {
            ("a variable", SettingVerdict::Ignored, doubt.unwrap_or_default())
        } else if let Some(reason) =
            jmx::of_option(option).filter(|_| !option.contains(Word::COMPUTED) || !option.starts_with("-D"))
        {
            (option, SettingVerdict::Ignored, reason.into())
        } else if option.contains(Word::COMPUTED) && (option.starts_with("-D") || !option.starts_with('-')) {
            (
                option,
                SettingVerdict::Refused,
                "only a shell can compute these options, and Zebu runs no shell; use literal values".into(),
            )
        } else if option.starts_with('@') || option == "-XX:VMOptionsFile" {
            (
                option,
                SettingVerdict::Refused,
                "Java argument files are not read; copy the options from the file into JVMFLAGS".into(),
            )
        } else if let Some(name) = option.strip_prefix("-D") {
            self.properties.push(Property { origin, name: name.into(), value: value.into(), doubt });
            return;
        } else if !option.starts_with('-')
            && ["Dzookeeper.", "Djute.", "Djava.security."].iter().any(|d| option.contains(d))
        {
            (
                option,
                SettingVerdict::Refused,
                "the option must begin with -D; remove quotes from within the variable's value".into(),
            )
        } else {
            // A word without a dash may be the rest of a password.
            let shown = if option.starts_with('-') { option } else { "an argument" };
            (shown, SettingVerdict::Irrelevant, "Zebu doesn't use a Java virtual machine".into())
        };
        self.findings.push(Finding::new(origin, setting, verdict, reason));
    }
}

/// The directory of Apache's start scripts, if `folder` is laid out as in Apache's archive.
fn bin_dir(folder: &Path) -> Option<PathBuf> {
    let folder = std::path::absolute(folder).ok()?;
    let bin = folder.with_file_name("bin");
    let is_archive = folder.ends_with("conf") || bin.join("zkEnv.sh").exists();
    // `$ZOOBINDIR/../conf` must still lead there after Apache's programs are removed.
    is_archive.then(|| if bin.is_dir() { bin } else { folder })
}

fn with_hint(mut error: ConfigError) -> ConfigError {
    if let ConfigError::Syntax { what, .. } = &mut error {
        *what = format!("{what} ({IGNORE_HINT})");
    } else if let ConfigError::Unreadable { error: cause, .. } = &mut error {
        *cause = std::io::Error::new(cause.kind(), format!("{cause} ({IGNORE_HINT})"));
    }
    error
}

/// The environment variables of this process.
pub fn environment() -> BTreeMap<String, String> {
    std::env::vars_os().map(|(name, value)| (name.to_string_lossy().into(), value.to_string_lossy().into())).collect()
}
