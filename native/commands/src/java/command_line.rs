//! Recognises a Java command line that starts Apache's server.

use super::words::{self, Syntax};
use std::collections::{BTreeMap, VecDeque};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use zebu_config_file::origin::Origin;
use zebu_server::config_file::{self, ConfigError, JavaSettings, Review, ZooCfg};
use zebu_server::support::files;
use zebu_server::support::user_file::SizeLimit;

/// Java's options before the class path.
const CLASS_PATH: [&str; 3] = ["-cp", "-classpath", "--class-path"];

/// Java's other options whose value is the next argument.
const WITH_VALUE: [&str; 11] = [
    "-p",
    "--module-path",
    "--upgrade-module-path",
    "--add-modules",
    "--limit-modules",
    "--enable-native-access",
    "--add-exports",
    "--add-opens",
    "--add-reads",
    "--patch-module",
    "--source",
];

/// Java's options with which it runs no class of its class path.
const OTHER_TASKS: [&str; 16] = [
    "-jar",
    "-m",
    "--module",
    "-d",
    "--describe-module",
    "--list-modules",
    "--validate-modules",
    "--dry-run",
    "-version",
    "--version",
    "-fullversion",
    "-h",
    "-help",
    "--help",
    "-?",
    "-X",
];

/// The keys for the arguments that a standalone server takes in place of a file.
const KEYS_OF_ARGUMENTS: [&str; 4] = ["clientPort", "dataDir", "tickTime", "maxClientCnxns"];

/// The classes that run Apache's server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MainClass {
    /// It runs a member or a standalone server, as the configuration says.
    QuorumPeerMain,
    /// It always runs a standalone server.
    ZooKeeperServerMain,
}

impl MainClass {
    fn named(name: &str) -> Option<MainClass> {
        match name.replace('/', ".").as_str() {
            "org.apache.zookeeper.server.quorum.QuorumPeerMain" => Some(MainClass::QuorumPeerMain),
            "org.apache.zookeeper.server.ZooKeeperServerMain" => Some(MainClass::ZooKeeperServerMain),
            _ => None,
        }
    }
}

/// A command line that starts Apache's server.
#[derive(Debug)]
pub struct ServerCommand {
    /// Java's own options, also those from variables and files. Later ones take precedence.
    options: Vec<(Origin, String)>,
    class_path: String,
    main_class: MainClass,
    /// What follows the name of the class.
    arguments: Vec<OsString>,
}

impl ServerCommand {
    /// Reads the arguments that follow `java`. Returns `None` if Java would do something else than run the server.
    pub fn parse(
        arguments: &[OsString],
        environment: &BTreeMap<String, String>,
        working_dir: &Path,
    ) -> Option<ServerCommand> {
        let mut options = options_in(environment, "JAVA_TOOL_OPTIONS");
        let mut rest = Arguments::new(arguments, environment, working_dir);
        let mut class_path = environment.get("CLASSPATH").cloned().unwrap_or_default();

        let main_class = loop {
            let (origin, word) = rest.next()?;
            let name = word.split_once('=').map_or(word.as_str(), |(name, _)| name);
            if !word.starts_with('-') {
                break MainClass::named(&word)?;
            } else if OTHER_TASKS.contains(&name) {
                return None;
            } else if CLASS_PATH.contains(&word.as_str()) {
                (_, class_path) = rest.next()?;
            } else if let Some(value) = word.strip_prefix("--class-path=") {
                class_path = value.into();
            } else if WITH_VALUE.contains(&word.as_str()) {
                rest.next()?;
            } else {
                options.push((origin, word));
            }
        };

        options.extend(options_in(environment, "_JAVA_OPTIONS"));
        let arguments = rest.words.into_iter().map(|word| word.text).collect();
        Some(ServerCommand { options, class_path, main_class, arguments })
    }

    /// The value of a system property.
    pub fn property(&self, name: &str) -> Option<&str> {
        let start = format!("-D{name}=");
        self.options.iter().rev().find_map(|(_, option)| option.strip_prefix(&start))
    }

    /// The names of the files in the class path.
    pub fn jars(&self) -> Vec<String> {
        let mut names = Vec::new();
        for entry in self.class_path.split(':') {
            if let Some(folder) = entry.strip_suffix('*') {
                // Java also skips a folder that it can't read.
                let files = files::listing(&Path::new(".").join(folder)).unwrap_or_default();
                names.extend(files.into_iter().map(|(name, _)| name));
            } else {
                names.extend(entry.rsplit('/').next().map(String::from));
            }
        }
        names
    }

    /// The file to which Apache's server would log.
    pub fn log_file(&self) -> Option<PathBuf> {
        let dir = Path::new(self.property("zookeeper.log.dir")?);
        Some(dir.join(self.property("zookeeper.log.file").unwrap_or("zookeeper.log")))
    }

    /// Java's own options.
    pub fn java_settings(&self) -> JavaSettings {
        JavaSettings::of_options(self.options.iter().cloned())
    }

    /// The configuration file, unless the settings are arguments.
    pub fn file(&self) -> Option<&Path> {
        match &self.arguments[..] {
            [file] => Some(Path::new(file)),
            _ => None,
        }
    }

    /// Reads and checks the configuration. Relative paths start in the working directory of this process.
    ///
    /// # Errors
    /// The arguments are wrong, or the file can't be read or has a syntax error.
    pub fn review(&self) -> Result<Review<ZooCfg>, ConfigError> {
        let (file, content) = match self.file() {
            Some(file) => (
                file,
                SizeLimit::SETTINGS.read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })?,
            ),
            None => (Path::new("the server's arguments"), self.arguments_as_lines()?.into_bytes()),
        };
        let review = ZooCfg::review_bytes(file, &content, self.java_settings())?;

        // Otherwise Zebu would join an ensemble with the data of a standalone server.
        let has_members = review.result.as_ref().is_ok_and(|cfg| !cfg.standalone);
        if has_members && self.main_class == MainClass::ZooKeeperServerMain {
            let why = "this class runs a standalone server, but the file has server.N lines. Remove them, or start \
                       QuorumPeerMain";
            return Err(refused("ZooKeeperServerMain", why));
        }
        Ok(review)
    }

    fn arguments_as_lines(&self) -> Result<String, ConfigError> {
        if !(2..=KEYS_OF_ARGUMENTS.len()).contains(&self.arguments.len()) {
            let why = "give it the path of zoo.cfg, or PORT DATADIR [TICKTIME [MAXCNXNS]]";
            return Err(refused(&format!("a server with {} arguments", self.arguments.len()), why));
        }

        // With these arguments, the default of Apache's server is no limit.
        let no_limit = if self.arguments.len() < KEYS_OF_ARGUMENTS.len() { "maxClientCnxns=0\n" } else { "" };
        let line =
            |(key, value): (&str, &OsString)| format!("{key}={}\n", config_file::escape(&value.to_string_lossy()));
        Ok(KEYS_OF_ARGUMENTS.into_iter().zip(&self.arguments).map(line).collect::<String>() + no_limit)
    }
}

fn refused(setting: &str, why: &str) -> ConfigError {
    ConfigError::Refused { origin: Origin::CommandLine, setting: setting.into(), why: why.into() }
}

fn options_in(environment: &BTreeMap<String, String>, name: &str) -> Vec<(Origin, String)> {
    let text = environment.get(name).map_or("", String::as_str);
    words::split(text, Syntax::Variable).into_iter().map(|word| (Origin::Variable(name.into()), word)).collect()
}

/// The arguments that are still to be read.
struct Arguments {
    words: VecDeque<JavaWord>,
    working_dir: PathBuf,
}

struct JavaWord {
    origin: Origin,
    text: OsString,
    /// A file of arguments can't name another one.
    is_from_file: bool,
}

impl Arguments {
    fn new(arguments: &[OsString], environment: &BTreeMap<String, String>, working_dir: &Path) -> Arguments {
        let first = options_in(environment, "JDK_JAVA_OPTIONS").into_iter().map(|(origin, text)| (origin, text.into()));
        let own = arguments.iter().map(|text| (Origin::CommandLine, text.clone()));
        let words = first.chain(own).map(|(origin, text)| JavaWord { origin, text, is_from_file: false }).collect();
        Arguments { words, working_dir: working_dir.into() }
    }

    /// The next argument, where `@FILE` stands for those in the file. `None` at the end, or if such a file can't be
    /// read, as Java then runs nothing.
    fn next(&mut self) -> Option<(Origin, String)> {
        loop {
            let JavaWord { origin, text, is_from_file } = self.words.pop_front()?;
            let text = text.to_string_lossy().into_owned();
            match text.strip_prefix('@') {
                Some(file) if !is_from_file => self.insert_file(file, &origin)?,
                _ => return Some((origin, text)),
            }
        }
    }

    fn insert_file(&mut self, file: &str, origin: &Origin) -> Option<()> {
        let text = config_file::read_text(&self.working_dir.join(file)).ok()?;
        for word in words::split(&text, Syntax::ArgumentFile).into_iter().rev() {
            self.words.push_front(JavaWord { origin: origin.clone(), text: word.into(), is_from_file: true });
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const MAIN: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

    fn parse_in(folder: &Path, line: &str, variables: &[(&str, &str)]) -> Option<ServerCommand> {
        let arguments: Vec<OsString> = line.replace("MAIN", MAIN).split_whitespace().map(OsString::from).collect();
        let environment = variables.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        ServerCommand::parse(&arguments, &environment, folder)
    }

    fn parse(line: &str) -> Option<ServerCommand> {
        parse_in(Path::new("."), line, &[])
    }

    #[test]
    fn the_lines_of_launchers_start_the_server() {
        for line in [
            "-Dzookeeper.log.dir=/log -XX:+HeapDumpOnOutOfMemoryError -cp a.jar:b.jar -Xmx1g MAIN zoo.cfg",
            "-Xmx512M -server -Xlog:gc*:file=gc.log -classpath a.jar -Dkafka.logs.dir=logs MAIN zoo.cfg",
            "--add-opens java.base/java.nio=ALL-UNNAMED --class-path=a.jar -showversion MAIN zoo.cfg",
            "org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg",
        ] {
            assert_eq!(parse(line).expect(line).file(), Some(Path::new("zoo.cfg")), "{line}");
        }
    }

    #[test]
    fn all_other_lines_are_for_java() {
        for line in [
            "",
            "-version",
            "-version MAIN zoo.cfg",
            "-cp MAIN",
            "-cp a.jar org.apache.zookeeper.ZooKeeperMain MAIN",
            "-cp a.jar org.apache.zookeeper.server.PurgeTxnLog /data -n 3",
            "-jar tool.jar MAIN zoo.cfg",
            "--module=tool/tool.Main MAIN zoo.cfg",
            "@missing-file MAIN zoo.cfg",
        ] {
            assert!(parse(line).is_none(), "{line}");
        }
    }

    #[test]
    fn the_later_of_two_options_counts() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("options"), "-Dc=file -Dd=file\n-De=file MAIN".replace("MAIN", MAIN)).unwrap();
        let variables = [
            ("JAVA_TOOL_OPTIONS", "-Da=tool -Db=tool"),
            ("JDK_JAVA_OPTIONS", "-Db=jdk -Dc=jdk"),
            ("_JAVA_OPTIONS", "-De=last"),
        ];

        let command = parse_in(folder.path(), "-Dc=line -Df=line @options @zoo.cfg", &variables).unwrap();
        let values = ["a", "b", "c", "e", "f"].map(|name| command.property(name).unwrap());
        assert_eq!(values, ["tool", "jdk", "file", "last", "line"]);
        assert_eq!(command.file(), Some(Path::new("@zoo.cfg")));
    }

    #[test]
    fn the_class_of_a_standalone_server_joins_no_ensemble() {
        let folder = tempfile::tempdir().unwrap();
        let (dir, file) = (folder.path().display(), folder.path().join("zoo.cfg"));
        let members = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\ninitLimit=5\nsyncLimit=2";
        fs::write(&file, format!("dataDir={dir}\nclientPort=2181\n{members}")).unwrap();
        fs::write(folder.path().join("myid"), "1").unwrap();

        let review = |class: &str| parse(&format!("{class} {}", file.display())).unwrap().review();
        assert!(!review("MAIN").unwrap().result.unwrap().standalone);
        let error = review("org.apache.zookeeper.server.ZooKeeperServerMain").unwrap_err();
        assert!(error.to_string().contains("runs a standalone server"), "{error}");
    }

    #[test]
    fn arguments_can_replace_the_file() {
        let review = parse("-Djute.maxbuffer=5000000 MAIN 2999 /data 500").unwrap().review().unwrap();
        let cfg = review.result.unwrap();
        assert_eq!((cfg.client_port, cfg.timeouts.tick_ms, cfg.max_client_cnxns), (Some(2999), 500, 0));
        assert_eq!((cfg.data_dir.as_path(), cfg.max_buffer), (Path::new("/data"), 5_000_000));

        let error = parse("MAIN").unwrap().review().unwrap_err();
        assert!(error.to_string().contains("PORT DATADIR"), "{error}");
    }
}
