//! Creates the first inputs for fuzzing, in the folder `corpus`, from the vectors of Apache's servers and from a
//! short run of a server on loopback.
//!
//! ```text
//! cargo run --manifest-path fuzz/Cargo.toml --example seeds
//! ```

use serde_json::Value;
use std::error::Error;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;
use zebu_server::{EnsembleBuilder, FreePort};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The folder of the corpora, and the number of seeds written so far.
struct Corpora {
    home: PathBuf,
    count: usize,
}

impl Corpora {
    fn add(&mut self, target: &str, bytes: &[u8]) -> Result<()> {
        let folder = self.home.join(target);
        fs::create_dir_all(&folder)?;
        fs::write(folder.join(format!("seed-{:05}", self.count)), bytes)?;
        self.count += 1;
        Ok(())
    }
}

fn hex(value: &Value) -> Result<Vec<u8>> {
    let text = value.as_str().ok_or("hexadecimal text is missing")?;
    let digits = text.as_bytes().chunks(2).map(|pair| Ok(u8::from_str_radix(str::from_utf8(pair)?, 16)?));
    digits.collect()
}

fn json(path: &Path) -> Result<Value> {
    Ok(serde_json::from_slice(&fs::read(path)?)?)
}

/// The payloads of a sequence of frames.
fn payloads(mut bytes: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    while let Some((length, rest)) = bytes.split_first_chunk::<4>() {
        let length = usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0).min(rest.len());
        found.push(&rest[..length]);
        bytes = &rest[length..];
    }
    found
}

fn main() -> Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let vectors = root.join("../core/tests/vectors");
    let mut corpora = Corpora { home: root.join("corpus"), count: 0 };
    client(&mut corpora, &json(&vectors.join("client.json"))?)?;
    for file in fs::read_dir(vectors.join("quorum"))? {
        quorum(&mut corpora, &json(&file?.path())?)?;
    }
    for file in fs::read_dir(vectors.join("txnlog"))? {
        log(&mut corpora, &fs::read(file?.path())?)?;
    }
    for file in fs::read_dir(vectors.join("snapshot"))? {
        let path = file?.path();
        if path.extension().is_some_and(|kind| kind == "gz" || kind == "snappy") {
            continue;
        }
        let file = fs::read(path)?;
        corpora.add("snapshot", &file)?;
        // The body follows the file's header of 16 bytes.
        corpora.add("snapshot", file.get(16..).unwrap_or_default())?;
    }
    for name in ["ec.jks", "trust.jks"] {
        let store = fs::read(root.join("../native/tests/stores").join(name))?;
        // The target adds the signature and the checksum.
        corpora.add("jks", &store[4..store.len() - 20])?;
    }
    texts(&mut corpora)?;
    scripts(&mut corpora)?;
    server_run(&mut corpora, &json(&vectors.join("client.json"))?)?;
    println!("{} seeds in {}", corpora.count, corpora.home.display());
    Ok(())
}

fn client(corpora: &mut Corpora, listed: &Value) -> Result<()> {
    let mut connect = Vec::new();
    for exchange in listed["exchanges"].as_array().ok_or("no exchanges")? {
        let (sent, received) = (hex(&exchange["sent_hex"])?, hex(&exchange["received_hex"])?);
        let name = exchange["name"].as_str().unwrap_or_default();
        let opcode = payloads(&sent).first().and_then(|frame| frame.get(4..8)).unwrap_or_default().to_vec();
        let greets = name.contains("connect_");
        if greets && connect.is_empty() && sent.len() > 40 {
            connect = sent.clone();
        }
        for frame in payloads(&sent) {
            corpora.add(if greets { "connect" } else { "request" }, frame)?;
        }
        for frame in payloads(&received) {
            if greets {
                corpora.add("connect", frame)?;
            } else {
                corpora.add("response", &[&opcode, frame].concat())?;
            }
        }
        // A connection begins with the handshake.
        corpora.add("link", &if greets { sent } else { [&connect[..], &sent].concat() })?;
    }
    Ok(())
}

fn quorum(corpora: &mut Corpora, capture: &Value) -> Result<()> {
    for event in capture["events"].as_array().ok_or("no events")? {
        let Ok(bytes) = hex(&event["hex"]) else { continue };
        if event["channel"] == "election" {
            corpora.add("election", &bytes)?;
            // The decoder expects a notification without its length.
            corpora.add("election", bytes.get(4..).unwrap_or_default())?;
            continue;
        }
        for who in [0, 1] {
            corpora.add("quorum", &[&[who, 6], &bytes[..]].concat())?;
        }
        // In a proposal, the transaction follows the type, the zxid and the length.
        if let Some(txn) = bytes.get(16..).filter(|_| event["type"] == "PROPOSAL" || event["type"] == "INFORM") {
            corpora.add("txn", txn)?;
        }
    }
    Ok(())
}

fn log(corpora: &mut Corpora, file: &[u8]) -> Result<()> {
    // Without most of the padding.
    let end = file.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 32);
    corpora.add("txn_log", &file[..end.min(file.len())])?;
    // Records: checksum, length, entry, end mark.
    let mut rest = file.get(16..).unwrap_or_default();
    while let Some(length) = rest.get(8..12).and_then(|length| length.first_chunk::<4>()) {
        let length = usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0);
        match rest.get(12..12 + length) {
            Some(entry) if length > 0 => corpora.add("txn", entry)?,
            _ => break,
        }
        rest = rest.get(13 + length..).unwrap_or_default();
    }
    Ok(())
}

/// The event stream and the recordings of a server. After its restart, the checkpoint has znodes and a session.
fn server_run(corpora: &mut Corpora, vectors: &Value) -> Result<()> {
    let (folder, admin) = (tempfile::tempdir()?, FreePort::find()?);
    let mut ensemble = EnsembleBuilder::new(1)
        .setting("recording.dir", folder.path().display())
        .setting("admin.enableServer", true)
        .setting("admin.serverAddress", admin.address().ip())
        .setting("admin.serverPort", admin.address().port())
        .start()?;
    let mut events = BufReader::new(TcpStream::connect(admin.address())?);
    events.get_mut().write_all(b"GET /commands/events HTTP/1.0\r\nHost: localhost\r\nAuthorization: ip\r\n\r\n")?;
    while events.skip_until(b'\n')? > b"\r\n".len() {}

    let mut client = TcpStream::connect(ensemble.address(1)?)?;
    let exchanges = vectors["exchanges"].as_array().ok_or("no exchanges")?;
    for (kind, count) in [("connect_new", 1), ("create", 5), ("setData", 1), ("setACL", 1), ("multi", 2), ("delete", 1)]
    {
        let is_wanted = |exchange: &&Value| exchange["name"].as_str().is_some_and(|name| name.starts_with(kind));
        for exchange in exchanges.iter().filter(is_wanted).take(count) {
            client.write_all(&hex(&exchange["sent_hex"])?)?;
        }
        // The stream is sent in batches.
        std::thread::sleep(Duration::from_millis(200));
    }
    ensemble.restart(1)?;
    ensemble.stop(1)?;

    let mut stream = Vec::new();
    events.read_to_end(&mut stream)?;
    corpora.add("events", &stream)?;
    fs::read_dir(&folder)?.try_for_each(|file| recording(corpora, &fs::read(file?.path())?))
}

fn recording(corpora: &mut Corpora, mut file: &[u8]) -> Result<()> {
    corpora.add("recording", file)?;

    let mut values = Vec::new();
    file.skip_until(b'\n')?;
    snap::read::FrameDecoder::new(file).read_to_end(&mut values)?;
    corpora.add("recording", &values)
}

fn scripts(corpora: &mut Corpora) -> Result<()> {
    for script in [
        "# flags\nA='-Dzookeeper.snapCount=7'\nexport SERVER_JVMFLAGS=\"$JVMFLAGS \\\n ${A} -Xloggc:$(date) `id`\"\n",
        ": ${A:=1}; JVMFLAGS+=\" -Djute.maxbuffer=${B:-${A:+2}}\"; unset A\r\n[ -f x ] && . x || return\n",
        "if true; then JVMFLAGS=@f; else A=(1 2); fi\nfor a in b; do eval c; done\nf() { local B=$1; }\n",
        "case $A in a) JVMFLAGS = -Da;; esac\n(ZOO_DATADIR_AUTOCREATE_DISABLE=1)\nsource java.env\n",
    ] {
        corpora.add("shell", script.as_bytes())?;
    }
    Ok(())
}

fn texts(corpora: &mut Corpora) -> Result<()> {
    for line in [
        "create -e -s /a \"some data\"",
        "set /a x -v 3",
        "get -w /a",
        "ls -w /",
        "stat -w /a",
        "delete /a -v -1",
        "sync /a",
        "close",
        "multi create /a 1 ; delete /b ; check /c -v 2",
    ] {
        corpora.add("command_line", line.as_bytes())?;
    }
    for text in [
        "tickTime=2000\ninitLimit: 10\nsyncLimit 5\ndataDir=/var/lib/zookeeper\nserver.1=a:2888:3888;2181\n",
        "# a comment\n! another\n  key\\ with\\=signs = a \\\n   continued line\nunicode=\\u00e9\\t\\\\\n",
        "\u{feff}key=value\r\nempty=\r\n:\n=\n\\",
    ] {
        corpora.add("properties", text.as_bytes())?;
    }
    for text in [
        "Server {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n  user_super=\"x\"\n  user_b='\\'';\n};\n",
        "// one\n/* two */ Client { a.b.C optional debug=true; x.Krb5LoginModule required keyTab=\"/k\"; }; Other { };",
    ] {
        corpora.add("jaas", text.as_bytes())?;
    }
    for text in [
        "zk1:2181,zk2,[::1]:2182/app/a",
        "count=5,bytes=100=;byteHardLimit=200;countHardLimit=10",
        "10.0.0.0/8",
        "::1/64",
        "user:hash=",
        "CN=me, OU=\"a, b\"+O=c\\,d,C=#0401ff",
        "me/host@REALM",
        "/zookeeper/config",
        "/a/../b",
    ] {
        corpora.add("texts", text.as_bytes())?;
    }
    for token in [
        "username=\"bob\",realm=\"zk-sasl-md5\",nonce=\"BwcHBwcHBwcHBwcHBwcHBw==\",nc=00000001,cnonce=\"c\",\
         digest-uri=\"zookeeper/zk-sasl-md5\",maxbuf=65536,response=00112233445566778899aabbccddeeff,qop=auth,charset=utf-8",
        "realm=\"zk-sasl-md5\",nonce=\"n\\\"o\",charset=utf-8,algorithm=md5-sess",
        "rspauth=00112233445566778899aabbccddeeff",
    ] {
        corpora.add("sasl", token.as_bytes())?;
    }
    Ok(())
}
