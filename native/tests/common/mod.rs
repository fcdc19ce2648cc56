//! Real `zebu serve` processes with their own folders and ports, and a client that sends raw bytes.

use bytes::{Bytes, BytesMut};
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::thread::sleep;
use std::time::{Duration, Instant};
use zebu_core::id::{SessionId, Zxid};
use zebu_core::wire::client::{
    ConnectRequest, ConnectResponse, Outcome, ReplyHeader, Request, Response, request_frame,
};
use zebu_core::wire::frame::split_frame;
use zebu_core::wire::op::OpCode;
use zebu_core::wire::record::Acl;
use zebu_server::FreePort;
use zebu_server::platform::process::{self, Signal};

/// The timeout of all tests. It is long, since the machine may be busy.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A free port below the range of outgoing connections. No other test gets it while this process runs.
pub fn free_port() -> u16 {
    static TAKEN: Mutex<Vec<FreePort>> = Mutex::new(Vec::new());
    let port = FreePort::find().expect("a free port");
    let number = port.address().port();
    TAKEN.lock().expect("not poisoned").push(port);
    number
}

/// Polls until `f` returns a value. Fails after the timeout with `what` in the message.
pub fn wait_for<T>(what: &str, mut f: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        if let Some(value) = f() {
            return value;
        }
        assert!(Instant::now() < deadline, "timeout while waiting for {what}");
        sleep(Duration::from_millis(20));
    }
}

/// A server and its process, which is killed when this is dropped.
pub struct Server {
    /// Its id.
    pub id: usize,
    /// Its folder: `zoo.cfg`, `myid`, `version-2`, `log`.
    pub dir: PathBuf,
    /// The client port.
    pub client_port: u16,
    /// The quorum port.
    pub quorum_port: u16,
    /// The election port.
    pub election_port: u16,
    process: Option<Child>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Server {
    /// Adds a line to its `zoo.cfg`, for the next start.
    pub fn configure(&self, line: &str) {
        let mut cfg = fs::File::options().append(true).open(self.dir.join("zoo.cfg")).expect("a zoo.cfg");
        writeln!(cfg, "{line}").expect("written");
    }

    /// Starts the process.
    pub fn start(&mut self) {
        self.start_by(&[]);
    }

    /// Starts the process with another program, such as strace, which runs its command line.
    pub fn start_by(&mut self, by: &[&str]) {
        let log = fs::OpenOptions::new().create(true).append(true).open(self.dir.join("log")).expect("a log file");
        let words: Vec<_> = by.iter().copied().chain([env!("CARGO_BIN_EXE_zebu"), "serve"]).collect();
        let process = Command::new(words[0])
            .args(&words[1..])
            .arg(self.dir.join("zoo.cfg"))
            .env_remove("RUST_LOG")
            .stdout(Stdio::null())
            .stderr(log)
            .spawn();
        self.process = Some(process.expect("zebu starts"));
    }

    /// kill -9.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().and_then(|()| process.wait()).expect("killed");
        }
    }

    /// Its process.
    pub fn pid(&self) -> u32 {
        self.process.as_ref().expect("it runs").id()
    }

    /// SIGTERM, then waits for the end.
    pub fn stop(&mut self) -> ExitStatus {
        self.terminate();
        self.wait()
    }

    /// Sends SIGTERM, and doesn't wait.
    pub fn terminate(&self) {
        process::send(self.pid(), Signal::Terminate).expect("told");
    }

    /// Waits for the end.
    pub fn wait(&mut self) -> ExitStatus {
        let mut process = self.process.take().expect("it runs");
        wait_for("the process to end", || process.try_wait().expect("a child of ours"))
    }

    /// Whether its process is alive.
    pub fn is_running(&mut self) -> bool {
        self.process.as_mut().is_some_and(|p| p.try_wait().expect("a child of ours").is_none())
    }

    /// Its log.
    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Waits until its log contains `text`. A line may be written after a client has seen what it reports.
    #[track_caller]
    pub fn wait_for_log(&self, text: &str) {
        let deadline = Instant::now() + TEST_TIMEOUT;
        while !self.log().contains(text) {
            assert!(Instant::now() < deadline, "server {} did not log {text:?}:\n{}", self.id, self.log());
            sleep(Duration::from_millis(20));
        }
    }

    /// The response to a four-letter word; `None` if the connection is refused.
    pub fn ask(&self, word: &str) -> Option<String> {
        let mut stream = connect(self.client_port)?;
        stream.write_all(word.as_bytes()).ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).ok()?;
        Some(answer)
    }

    /// `leader`, `follower` …; `None` while it does not serve.
    pub fn mode(&self) -> Option<String> {
        let answer = self.ask("srvr")?;
        answer.lines().find_map(|l| l.strip_prefix("Mode: ")).map(String::from)
    }

    /// A client with a new session.
    pub fn client(&self) -> Client {
        wait_for("a session", || Client::connect(self.client_port, None))
    }
}

/// Connects to a port; `None` if the connection is refused.
pub fn connect(port: u16) -> Option<TcpStream> {
    let stream = TcpStream::connect(SocketAddr::from((Ipv4Addr::LOCALHOST, port))).ok()?;
    stream.set_read_timeout(Some(TEST_TIMEOUT)).expect("a timeout");
    stream.set_nodelay(true).expect("no delay");
    Some(stream)
}

/// Sends `bytes` and reads until the other side closes the connection.
pub fn send_garbage(port: u16, bytes: &[u8]) -> Vec<u8> {
    let mut stream = connect(port).expect("it listens");
    // The connection may be closed meanwhile.
    let _ = stream.write_all(bytes);
    let _ = stream.shutdown(Shutdown::Write);
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    answer
}

/// An ensemble of servers and its folder.
pub struct Ensemble {
    /// The servers, in the order of their ids.
    pub servers: Vec<Server>,
    _folder: tempfile::TempDir,
}

impl Ensemble {
    /// Creates `count` servers without starting them. `extra` is added to each `zoo.cfg`. A single server is standalone.
    pub fn new(count: usize, extra: &str) -> Ensemble {
        let folder = tempfile::tempdir().expect("a folder");
        let servers: Vec<_> = (1..=count)
            .map(|id| Server {
                id,
                dir: folder.path().join(format!("server{id}")),
                client_port: free_port(),
                quorum_port: free_port(),
                election_port: free_port(),
                process: None,
            })
            .collect();
        let lines: String = servers
            .iter()
            .filter(|_| count > 1)
            .map(|s| format!("server.{}=127.0.0.1:{}:{}\n", s.id, s.quorum_port, s.election_port))
            .collect();
        for server in &servers {
            fs::create_dir_all(&server.dir).expect("made");
            let cfg = format!(
                "dataDir={}\nclientPort={}\nclientPortAddress=127.0.0.1\ntickTime=500\ninitLimit=20\nsyncLimit=10\n\
                 preAllocSize=256\n4lw.commands.whitelist=*\nadmin.enableServer=false\n{extra}{lines}",
                server.dir.display().to_string().replace('\\', "/"),
                server.client_port
            );
            fs::write(server.dir.join("zoo.cfg"), cfg).expect("written");
            fs::write(server.dir.join("myid"), server.id.to_string()).expect("written");
        }
        Ensemble { servers, _folder: folder }
    }

    /// Starts all servers and waits until they serve clients.
    pub fn start(&mut self) {
        self.servers.iter_mut().for_each(Server::start);
        self.all_serve();
    }

    /// Waits until all servers serve clients.
    pub fn all_serve(&mut self) {
        for server in &mut self.servers {
            wait_for(&format!("server {} to serve", server.id), || {
                assert!(server.is_running(), "server {} ended:\n{}", server.id, server.log());
                server.mode()
            });
        }
    }

    /// The index of the leader.
    pub fn leader(&self) -> usize {
        wait_for("a leader", || self.servers.iter().position(|s| s.mode().as_deref() == Some("leader")))
    }
}

/// A client that waits for each response.
pub struct Client {
    stream: TcpStream,
    buf: BytesMut,
    xid: i32,
    /// Its session.
    pub session: ConnectResponse,
}

impl Client {
    /// Creates a session, or resumes `old`; `None` if the server closes the connection.
    pub fn connect(port: u16, old: Option<&ConnectResponse>) -> Option<Client> {
        let mut stream = connect(port)?;
        let request = ConnectRequest {
            protocol: 0,
            last_zxid_seen: Zxid::ZERO,
            timeout_ms: 10_000,
            session: old.map_or(SessionId(0), |o| o.session),
            passwd: old.map_or(Bytes::from_static(&[0; 16]), |o| o.passwd.clone()),
            read_only: Some(false),
        };
        stream.write_all(&request.frame()).ok()?;
        let mut buf = BytesMut::new();
        let frame = next_frame(&mut stream, &mut buf)?;
        let session = ConnectResponse::decode(frame).expect("a connect response");
        Some(Client { stream, buf, xid: 0, session })
    }

    /// Sends a request without waiting and returns its xid.
    pub fn send(&mut self, request: &Request) -> Option<i32> {
        self.xid += 1;
        self.stream.write_all(&request_frame(self.xid, request)).ok()?;
        Some(self.xid)
    }

    /// The next reply: its xid, zxid, and body or error code. `None` if the connection ended.
    pub fn receive(&mut self) -> Option<(i32, Zxid, Result<Bytes, i32>)> {
        let frame = next_frame(&mut self.stream, &mut self.buf)?;
        let (header, body) = ReplyHeader::decode(frame).expect("a reply");
        Some((header.xid, header.zxid, if header.err == 0 { Ok(body) } else { Err(header.err) }))
    }

    /// Sends a request and waits for the response; `None` if the connection ended.
    pub fn ask(&mut self, op: OpCode, request: &Request) -> Option<Outcome> {
        let xid = self.send(request)?;
        let (answered, _, outcome) = self.receive()?;
        assert_eq!(answered, xid, "answers come in order");
        Some(match outcome {
            Ok(body) => Ok(Response::decode(op, body).expect("a response")),
            Err(code) => Err(zebu_core::error::ZkError::from_code(code).expect("a known error")),
        })
    }

    /// create.
    pub fn create(&mut self, path: &str, data: &str) -> Option<Outcome> {
        let data = Some(Bytes::copy_from_slice(data.as_bytes()));
        let request = Request::Create { op: OpCode::Create, path: path.into(), data, acl: Acl::open(), flags: 0 };
        self.ask(OpCode::Create, &request)
    }

    /// sync, then getData.
    pub fn read(&mut self, path: &str) -> Option<String> {
        self.ask(OpCode::Sync, &Request::Sync { path: path.into() })?.ok()?;
        match self.ask(OpCode::GetData, &Request::GetData { path: path.into(), watch: false })? {
            Ok(Response::Data(Some(data), _)) => Some(String::from_utf8_lossy(&data).into_owned()),
            _ => None,
        }
    }
}

fn next_frame(stream: &mut TcpStream, buf: &mut BytesMut) -> Option<Bytes> {
    let mut part = [0; 4096];
    loop {
        if let Some(frame) = split_frame(buf, 16 << 20).expect("frames") {
            return Some(frame);
        }
        match stream.read(&mut part) {
            Ok(0) | Err(_) => return None,
            Ok(n) => buf.extend_from_slice(&part[..n]),
        }
    }
}

/// Copies files to a folder.
pub fn copy_files(from: &Path, files: &[(&str, &str)], to: &Path) {
    fs::create_dir_all(to).expect("made");
    for (source, name) in files {
        fs::copy(from.join(source), to.join(name)).expect("copied");
    }
}
