//! Runs the commands that ask a server, and builds their output.

use super::failure::Failure;
use super::output::Output;
use super::parse::Parsed;
use super::session::{Session, check_path, odd};
use super::show;
use super::table::CommandName;
use super::values::{acl, version, wrong};
use bytes::Bytes;
use serde_json::{Value, json};
use zebu_client::client::quota::QuotaLimits;
use zebu_client::client::{Credential, RequestError};
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{AddWatchMode, Request, Response, WatchType};

/// Default number of rows in a table of `largest`.
const ROWS: usize = 10;

/// Default number of deletions in one transaction.
const BATCH: i64 = 1000;

impl Session {
    /// Runs a command that asks a server. The shell itself handles the others (help, history, quit …).
    ///
    /// # Errors
    /// Why it failed.
    pub async fn run(&mut self, parsed: &Parsed) -> Result<Output, Failure> {
        let path = parsed.arg(0).unwrap_or(path::ROOT);
        let needs_path = !matches!(
            parsed.command.name,
            CommandName::AddAuth
                | CommandName::Create
                | CommandName::GetEphemerals
                | CommandName::Config
                | CommandName::Reconfig
                | CommandName::WhoAmI
        );
        if needs_path {
            check_path(path, false)?;
        }
        match parsed.command.name {
            CommandName::AddAuth => {
                let auth = parsed.arg(1).map(|text| Bytes::copy_from_slice(text.as_bytes()));
                let credential = Credential { scheme: path.into(), auth };
                self.authenticate(credential).await?;
                Ok(Output::quiet(json!({ "scheme": path, "ok": true })))
            }
            CommandName::AddWatch => self.add_watch(parsed, path).await,
            CommandName::Config => self.config(parsed).await,
            CommandName::Create => self.run_create(parsed, path).await,
            CommandName::Delete => {
                self.ask(path, Request::Delete { path: path.into(), version: version(parsed)? }).await?;
                Ok(Output::done(path))
            }
            CommandName::DeleteAll => {
                // As in zkCli, a negative size means 0.
                let batch = parsed.number::<i64>("-b")?.unwrap_or(BATCH);
                self.delete_all(path, usize::try_from(batch).unwrap_or(0)).await
            }
            CommandName::Get => self.run_get(parsed, path).await,
            CommandName::GetAcl => match self.ask(path, Request::GetAcl { path: path.into() }).await? {
                Response::Acl(list, stat) => {
                    let json = json!({ "path": path, "acl": show::acl_json(&list) });
                    Ok(Output::new(show::acl(&list), json).with_stat(&stat, parsed.has("-s")))
                }
                other => Err(odd(&other)),
            },
            CommandName::GetAllChildrenNumber => {
                match self.ask(path, Request::GetAllChildrenNumber { path: path.into() }).await? {
                    Response::Number(number) => {
                        Ok(Output::new(number.to_string(), json!({ "path": path, "number": number })))
                    }
                    other => Err(odd(&other)),
                }
            }
            CommandName::GetEphemerals => {
                let prefix = parsed.arg(0).map(String::from);
                match self.ask(path, Request::GetEphemerals { prefix }).await? {
                    Response::Children(mut paths) => {
                        paths.sort_unstable();
                        Ok(Output::new(show::list(&paths), json!({ "ephemerals": paths })))
                    }
                    other => Err(odd(&other)),
                }
            }
            CommandName::Largest => self.largest(path, parsed.number("-n")?.unwrap_or(ROWS)).await,
            CommandName::Ls if parsed.has("-R") => self.list_all(path, parsed.has("-w"), parsed.has("-s")).await,
            CommandName::Ls => {
                let (names, stat) = self.children(path, parsed.has("-w")).await?;
                let json = json!({ "path": path, "children": names });
                Ok(Output::new(show::list(&names), json).with_stat(&stat, parsed.has("-s")))
            }
            CommandName::Reconfig => self.reconfig(parsed).await,
            CommandName::RemoveWatches => self.remove_watches(parsed, path).await,
            CommandName::Set => self.run_set(parsed, path).await,
            CommandName::SetAcl => self.set_acl(parsed, path).await.map_err(Failure::with_note_on_room),
            CommandName::Stat => {
                match self.ask(path, Request::Exists { path: path.into(), watch: parsed.has("-w") }).await? {
                    Response::Stat(stat) => Ok(Output::quiet(json!({ "path": path })).with_stat(&stat, true)),
                    other => Err(odd(&other)),
                }
            }
            CommandName::Sync => {
                self.ask(path, Request::Sync { path: path.into() }).await?;
                Ok(Output::new("Sync is OK", json!({ "path": path, "ok": true })))
            }
            CommandName::WhoAmI => match self.ask("", Request::WhoAmI).await? {
                Response::Identities(list) => {
                    let lines = list.iter().map(|info| format!("\n{}: {}", info.scheme, info.user));
                    let json = list.iter().map(|info| json!({ "scheme": info.scheme, "user": info.user }));
                    let json = json!({ "identities": json.collect::<Value>() });
                    Ok(Output::new(format!("Auth scheme: User{}", lines.collect::<String>()), json))
                }
                other => Err(odd(&other)),
            },
            CommandName::SetQuota => self.run_set_quota(parsed, path).await,
            CommandName::ListQuota => self.run_list_quota(path).await,
            CommandName::DelQuota => self.run_del_quota(parsed, path).await,
            CommandName::Close
            | CommandName::Connect
            | CommandName::Help
            | CommandName::History
            | CommandName::PrintWatches
            | CommandName::Quit
            | CommandName::Redo
            | CommandName::Version => Err(Failure::Rule(format!(
                "{} is a shell command and can't be sent to a server",
                parsed.command.text()
            ))),
        }
    }

    async fn add_watch(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let mode = match parsed.value("-m").map(str::to_uppercase).as_deref() {
            None | Some("PERSISTENT_RECURSIVE") => AddWatchMode::PersistentRecursive,
            Some("PERSISTENT") => AddWatchMode::Persistent,
            Some(other) => {
                return Err(wrong(format!("invalid mode \"{other}\": expected PERSISTENT or PERSISTENT_RECURSIVE")));
            }
        };
        self.ask(path, Request::AddWatch { path: path.into(), mode }).await?;
        Ok(Output::done(path))
    }

    async fn set_acl(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let (acl, version) = (acl(parsed.arg(1).unwrap_or_default())?, version(parsed)?);
        if parsed.has("-R") {
            return self.set_all_acls(path, &acl, version).await?.output(path, parsed.has("-s"));
        }
        match self.ask(path, Request::SetAcl { path: path.into(), acl, version }).await? {
            Response::Stat(stat) => Ok(Output::done(path).with_stat(&stat, parsed.has("-s"))),
            other => Err(odd(&other)),
        }
    }

    /// Succeeds if a watch of one of the chosen kinds existed.
    async fn remove_watches(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let kinds = [
            ("-c", WatchType::Children),
            ("-d", WatchType::Data),
            ("-p", WatchType::Persistent),
            ("-r", WatchType::PersistentRecursive),
        ];
        let mut chosen: Vec<_> = kinds.iter().filter(|(flag, _)| parsed.has(flag)).map(|(_, kind)| *kind).collect();
        if chosen.is_empty() || parsed.has("-a") {
            chosen = vec![WatchType::Any];
        }

        let mut result = Err(Failure::Refused(ZkError::NoWatcher, path.into()));
        for kind in chosen {
            match self.ask(path, Request::RemoveWatches { path: path.into(), kind }).await {
                Ok(_) => {}
                Err(Failure::NoAnswer(RequestError::Lost | RequestError::NotServed, _)) if parsed.has("-l") => {
                    self.client.forget_watches(path.into(), kind);
                }
                Err(Failure::Refused(ZkError::NoWatcher, _)) => continue,
                Err(failure @ Failure::Refused(ZkError::MarshallingError, _)) => {
                    return Err(failure.with_note("Apache ZooKeeper has -p and -r from 3.9 on; use -a"));
                }
                Err(failure) => return Err(failure),
            }
            result = Ok(Output::done(path));
        }
        result
    }

    async fn run_set_quota(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let limits = QuotaLimits {
            count: parsed.number("-n")?,
            bytes: parsed.number("-b")?,
            count_hard: parsed.number("-N")?,
            bytes_hard: parsed.number("-B")?,
        };
        if limits == QuotaLimits::default() {
            return Err(wrong(format!("setquota: no limit given; usage: {}", parsed.command.usage())));
        }
        if [limits.count, limits.count_hard].into_iter().flatten().any(|limit| limit <= 0) {
            return Err(wrong("the num quota must be greater than zero"));
        }
        if [limits.bytes, limits.bytes_hard].into_iter().flatten().any(|limit| limit < 0) {
            return Err(wrong("the bytes quota must be greater than or equal to zero"));
        }
        let warnings = self.set_quota(path, limits).await?;
        let json = json!({ "path": path, "ok": true, "warnings": warnings });
        Ok(if warnings.is_empty() { Output::quiet(json) } else { Output::new(warnings.join("\n"), json) })
    }

    async fn run_list_quota(&self, path: &str) -> Result<Output, Failure> {
        let missing = || Failure::Rule(format!("quota for {path} does not exist."));
        let quota = self.quota(path).await?.ok_or_else(missing)?;
        let text = format!(
            "absolute path is {}\nOutput quota for {path} {}\nOutput stat for {path} {}",
            quota.at, quota.limits, quota.used
        );
        let track = |track: &QuotaLimits| {
            json!({
                "count": track.count,
                "bytes": track.bytes,
                "countHardLimit": track.count_hard,
                "byteHardLimit": track.bytes_hard,
            })
        };
        let used = json!({ "count": quota.used.count, "bytes": quota.used.bytes });
        Ok(Output::new(text, json!({ "path": path, "limits": track(&quota.limits), "used": used })))
    }

    async fn run_del_quota(&self, parsed: &Parsed, path: &str) -> Result<Output, Failure> {
        let flags = ["-n", "-b", "-N", "-B"].map(|flag| parsed.has(flag));
        let which = flags.contains(&true).then_some(move |limits: QuotaLimits| QuotaLimits {
            count: limits.count.filter(|_| !flags[0]),
            bytes: limits.bytes.filter(|_| !flags[1]),
            count_hard: limits.count_hard.filter(|_| !flags[2]),
            bytes_hard: limits.bytes_hard.filter(|_| !flags[3]),
        });
        if self.delete_quota(path, which).await? {
            Ok(Output::done(path))
        } else {
            Err(Failure::Rule(format!("quota for {path} does not exist.")))
        }
    }
}
