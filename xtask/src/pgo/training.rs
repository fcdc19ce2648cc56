//! Runs three servers on this machine under typical load, including snapshots and a restart.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};

use crate::ports;
use crate::progress::ProgressLine;
use crate::run::{self, Finished, Running};
use crate::workspace::empty;

const TIMEOUT: Duration = Duration::from_secs(300);

/// How the names of the servers' profiles begin.
pub const SERVER_COUNTS: &str = "server";

/// Each server's id, and how it compresses its snapshots.
const SERVERS: [(u16, &str); 3] = [(1, ""), (2, "snappy"), (3, "gz")];

/// Arguments of `zebu bench`. The first load leaves enough znodes for a snapshot, which the restart has to read.
const BEFORE_RESTART: [&str; 1] = ["memory --znodes 60000 --keep --root /kept"];

/// `multi`, `discovery` and fixed rates are left out, so that the benchmark also has loads that the build has not seen.
const AFTER_RESTART: [&str; 8] = [
    "mix --reads 0 --connections 32 --in-flight 16 --duration 2 --warm-up 0",
    "mix --reads 50 --connections 32 --in-flight 16 --duration 2 --warm-up 0",
    "mix --reads 90 --connections 32 --in-flight 16 --duration 1 --warm-up 0",
    "mix --reads 100 --connections 32 --in-flight 16 --duration 1 --warm-up 0",
    "mix --reads 80 --connections 100 --in-flight 1 --duration 1 --warm-up 0 --size 100",
    "create --connections 3 --duration 1 --warm-up 0",
    "watch --watchers 200 --changes 100",
    "sessions --duration 3",
];

/// Runs the training with the program `zebu`. The servers' data is in `dir`, which is removed afterwards. If the
/// program is built to count, each process writes a profile into `counts`.
///
/// # Errors
/// A server or a load fails.
pub fn run(zebu: &Path, dir: &Path, counts: &Path, progress: &ProgressLine) -> Result<()> {
    let command = |name: &str| {
        let mut command = Command::new(zebu);
        command.env("LLVM_PROFILE_FILE", counts.join(format!("{name}-%p.profraw")));
        command
    };
    empty(dir)?;
    let first_port = ports::free_range()?;
    let addresses = SERVERS.map(|(id, _)| format!("127.0.0.1:{}", first_port + id));
    for (id, compression) in SERVERS {
        let data = empty(&dir.join(id.to_string()))?;
        for (name, text) in [("myid", id.to_string()), ("zoo.cfg", config(id, compression, first_port))] {
            std::fs::write(data.join(name), text).with_context(|| format!("can't write in {}", data.display()))?;
        }
    }
    for loads in [&BEFORE_RESTART[..], &AFTER_RESTART] {
        let start = |(id, _): (u16, &str)| {
            Running::start(command(SERVER_COUNTS).args(["serve", "zoo.cfg"]).current_dir(dir.join(id.to_string())))
        };
        let mut servers = SERVERS.into_iter().map(start).collect::<Result<Vec<_>>>()?;
        let loaded = await_service(&mut servers, &addresses).and_then(|()| {
            loads.iter().try_for_each(|load| {
                progress.show(&format!("training: zebu bench {load}"));
                let mut bench = command("load");
                bench.arg("bench").args(load.split(' ')).args(["--server", &addresses.join(",")]);
                run::require_success(&mut bench, progress, TIMEOUT).map(drop)
            })
        });
        let (mut logs, mut all_succeeded) = (String::new(), true);
        for ((id, _), server) in SERVERS.into_iter().zip(servers) {
            // A killed server would write no profile.
            let Finished { status, output } = server.terminate(progress, TIMEOUT)?;
            logs += &format!("\n\nServer {id} ended with {status}. Its log:\n{}", output.trim_end());
            all_succeeded &= status.success();
        }
        loaded.map_err(|error| anyhow!("{error:#}{logs}"))?;
        ensure!(all_succeeded, "a server of the training failed{logs}");
    }
    std::fs::remove_dir_all(dir).with_context(|| format!("can't remove {}", dir.display()))
}

fn config(id: u16, compression: &str, first_port: u16) -> String {
    let member =
        |(id, _): (u16, &str)| format!("server.{id}=127.0.0.1:{}:{}\n", first_port + 10 + id, first_port + 20 + id);
    format!(
        "dataDir=.\nclientPort={}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\nmaxClientCnxns=0\n\
         tickTime=2000\ninitLimit=10\nsyncLimit=5\nsnapCount=40000\nsnapshot.compression.method={compression}\n{}",
        first_port + id,
        SERVERS.map(member).concat()
    )
}

/// Waits until all servers serve clients.
fn await_service(servers: &mut [Running], addresses: &[String]) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    while !addresses.iter().all(|address| status(address).is_ok_and(|text| text.contains("Mode: "))) {
        if Instant::now() > deadline || servers.iter_mut().any(Running::has_ended) {
            bail!("the servers at {} did not start to serve clients", addresses.join(", "));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

fn status(address: &str) -> std::io::Result<String> {
    let (mut stream, mut text) = (TcpStream::connect(address)?, String::new());
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    stream.write_all(b"srvr")?;
    stream.read_to_string(&mut text)?;
    Ok(text)
}
