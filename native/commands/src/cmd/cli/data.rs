//! `create`, `get` and `set`: the commands that carry data.

use super::data_file::{self, is_standard_output};
use super::failure::Failure;
use super::output::Output;
use super::parse::{Parsed, QUOTE_DATA};
use super::session::{Session, check_path, odd};
use super::show;
use super::values::{acl, version, wrong};
use crate::client::BAD_ARGUMENTS_NOTE;
use base64ct::{Base64, Base64Unpadded, Encoding as _};
use bytes::Bytes;
use serde_json::json;
use zebu_client::client::RequestError;
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};
use zebu_protocol::wire::op::{CreateMode, OpCode};
use zebu_protocol::wire::record::Acl;

/// The longest TTL: 40 bits of milliseconds.
const MAX_TTL: i64 = 0xff_ffff_ffff;

impl Session {
    pub(super) async fn run_get(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        if parsed.has("-o") && (parsed.has("-b") || parsed.has("-x")) {
            return Err(wrong("-o writes the data as it is, so it can't be combined with -b or -x"));
        }
        if parsed.value("-o").is_some_and(is_standard_output) && (parsed.has("-s") || parsed.has("-w")) {
            return Err(wrong("-o - prints only the data, so it can't be combined with -s or -w"));
        }

        let (data, stat) = self.get(path, parsed.has("-w")).await?;
        let json = match (&data, parsed.has("-b")) {
            (Some(data), true) => json!({ "base64": show::base64(data) }),
            (data, _) => show::data_json(data.as_deref()),
        };
        let json = json!({ "path": path, "data": json });

        let output = match (parsed.value("-o"), data) {
            (Some(file), data) if is_standard_output(file) => Output::exact(data.unwrap_or_default().into(), json),
            (Some(file), data) => {
                data_file::write(file, data.unwrap_or_default()).await?;
                Output::quiet(json!({ "path": path, "file": file }))
            }
            (None, None) => Output::new("null", json),
            (None, Some(data)) if parsed.has("-x") => Output::new(show::hex_dump(&data), json),
            (None, Some(data)) if parsed.has("-b") => Output::new(show::base64(&data), json),
            (None, Some(data)) => Output::new(data, json),
        };
        Ok(output.with_stat(&stat, parsed.has("-s")))
    }

    pub(super) async fn run_set(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let version = version(parsed)?;
        let data = given_data(parsed).await?;
        let data = if parsed.has("-b") { data.as_deref().map(from_base64).transpose()? } else { data };

        let request = Request::SetData { path: path.into(), data: data.clone(), version };
        match self.ask(path, request).await.map_err(|failure| explain_write(failure, data.as_ref()))? {
            Response::Stat(stat) => Ok(Output::done(path).with_stat(&stat, parsed.has("-s"))),
            other => Err(odd(&other)),
        }
    }

    pub(super) async fn run_create(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let (mode, ttl) = create_mode(parsed)?;
        check_path(path, mode.is_sequential())?;
        let acl = match parsed.named("acl") {
            None => Acl::open(),
            // An ACL has colons, so this is probably the second word of the data.
            Some(word) if !word.contains(':') => acl(word).map_err(|failure| failure.with_note(QUOTE_DATA))?,
            Some(text) => acl(text)?,
        };
        let (data, flags) = (given_data(parsed).await?, mode.flags());
        let request = match ttl {
            Some(ttl_ms) => Request::CreateTtl { path: path.into(), data: data.clone(), acl, flags, ttl_ms },
            None => {
                let op = if mode == CreateMode::Container { OpCode::CreateContainer } else { OpCode::Create2 };
                Request::Create { op, path: path.into(), data: data.clone(), acl, flags }
            }
        };

        let mut answer = self.ask(path, request.clone()).await;
        if parsed.has("-p") && matches!(answer, Err(Failure::Refused(ZkError::NoNode, _))) {
            self.create_parents(path, mode).await?;
            answer = self.ask(path, request).await;
        }
        match answer {
            Ok(Response::PathStat(made, stat)) => {
                Ok(Output::new(format!("Created {made}"), json!({ "path": made })).with_stat(&stat, false))
            }
            Ok(other) => Err(odd(&other)),
            Err(failure @ Failure::Refused(ZkError::NoNode, _)) if !parsed.has("-p") => {
                Err(failure.with_note("its parent is missing; create -p creates parents too"))
            }
            Err(failure @ Failure::Refused(ZkError::Unimplemented, _)) if ttl.is_some() => {
                Err(failure.with_note("TTL znodes need extendedTypesEnabled=true on the servers"))
            }
            Err(failure) => Err(explain_write(failure, data.as_ref())),
        }
    }

    /// Includes a missing chroot. Existing parents are only looked up, since creating them may be forbidden.
    async fn create_parents(&self, path: &str, mode: CreateMode) -> Result<(), Failure> {
        let whole = self.whole(&if mode.is_sequential() { format!("{path}1") } else { path.into() });
        let mut missing = Vec::new();
        for parent in path::with_ancestors(&whole).skip(1) {
            if self.exists_beside(parent).await? {
                break;
            }
            missing.push(parent);
        }

        for parent in missing.into_iter().rev() {
            self.provide(parent, None).await?;
        }
        Ok(())
    }
}

/// The kind of the new znode, and its TTL.
fn create_mode(parsed: &Parsed) -> Result<(CreateMode, Option<i64>), Failure> {
    let (sequential, ephemeral, container) = (parsed.has("-s"), parsed.has("-e"), parsed.has("-c"));
    let ttl = parsed.number::<i64>("-t")?;
    if container && (ephemeral || sequential) {
        return Err(wrong("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential."));
    }
    if ttl.is_some() && (ephemeral || container) {
        let kind = if ephemeral { "Ephemeral" } else { "Container" };
        return Err(wrong(format!("TTLs cannot be used with {kind} znodes")));
    }
    if let Some(ttl) = ttl.filter(|ttl| !(1..=MAX_TTL).contains(ttl)) {
        return Err(wrong(format!("invalid TTL {ttl}: expected 1 to {MAX_TTL} ms")));
    }

    let mode = match (ephemeral, sequential, container, ttl) {
        (true, true, ..) => CreateMode::EphemeralSequential,
        (true, false, ..) => CreateMode::Ephemeral,
        (_, true, _, Some(_)) => CreateMode::PersistentSequentialTtl,
        (_, true, ..) => CreateMode::PersistentSequential,
        (_, _, true, _) => CreateMode::Container,
        (.., Some(_)) => CreateMode::PersistentTtl,
        _ => CreateMode::Persistent,
    };
    Ok((mode, ttl))
}

/// Standard input is read only on request. In a shell's loop, it has the input of that loop.
async fn given_data(parsed: &Parsed) -> Result<Option<Bytes>, Failure> {
    match parsed.value("-f") {
        Some(file) => data_file::read(file).await.map(Some),
        None => Ok(parsed.named("data").map(|text| Bytes::copy_from_slice(text.as_bytes()))),
    }
}

/// Ignores line breaks, which the program `base64` writes.
fn from_base64(data: &[u8]) -> Result<Bytes, Failure> {
    let text: String = String::from_utf8_lossy(data).trim_start_matches('\u{feff}').split_whitespace().collect();
    let decoded = Base64::decode_vec(&text).or_else(|_| Base64Unpadded::decode_vec(&text));
    decoded.map(Bytes::from).map_err(|_| wrong("invalid data for -b: expected base64"))
}

/// A server gives no reason if a request is too large, or if it has no room.
fn explain_write(failure: Failure, data: Option<&Bytes>) -> Failure {
    match (&failure, data.map(Bytes::len)) {
        (Failure::NoAnswer(RequestError::Lost, _), Some(size @ 1024..)) => failure.with_note(format!(
            "the data has {size} bytes, and a server refuses requests above its jute.maxbuffer, 1048575 by default"
        )),
        (Failure::Refused(ZkError::BadArguments, _), _) => failure.with_note(BAD_ARGUMENTS_NOTE),
        _ => failure,
    }
}
