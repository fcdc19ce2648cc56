//! Finds out which member of which ensemble answers at an address, and where the other members may be.

use super::admin::{Admin, AdminError};
use super::server_status::{Role, ServerStatus, StatusError};
use super::time_limit::timeout;
use super::{ClientOptions, four_letter_word, start};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;
use zebu_client::client::HostPort;
use zebu_live::checkup;
use zebu_live::checkup::Checkup;
use zebu_protocol::config::{Ensemble, Member, MemberKind};
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};
use zebu_server::tls::ClientTls;
use zebu_stream::Timeouts;

/// Who a server is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub id: ServerId,
    /// The members of its ensemble, if it tells them.
    pub members: Option<Ensemble>,
    /// Its client port, if it was asked at another one.
    pub client_port: Option<u16>,
    /// Its timeouts, if it tells them.
    pub timeouts: Option<Timeouts>,
    pub is_standalone: bool,
    /// Whether `members` may lack observers, groups and weights. An AdminServer doesn't show a dynamic configuration file.
    pub has_only_voters: bool,
}

/// The id of a standalone server in its sessions and its event stream, unless it has a `server.N` line. `conf` says 0.
pub const STANDALONE: ServerId = ServerId(1);

/// Why a client port doesn't tell who it is.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("{0}")]
    Status(StatusError),
    #[error("can't find out its server id; add conf to the server's 4lw.commands.whitelist")]
    Hidden,
}

impl Identity {
    /// Asks a client port. If `conf` is disabled, this opens a session for a moment.
    ///
    /// # Errors
    /// The server doesn't serve clients, or tells nothing.
    pub async fn at_client_port(
        address: &HostPort,
        options: ClientOptions,
        limit: Duration,
    ) -> Result<Identity, IdentityError> {
        let tls = options.tls.clone();
        let (is_zebu, role) = match ServerStatus::ask_briefly(address.clone(), tls.clone(), limit).await {
            Ok(status) => (status.is_zebu(), Some(status.role)),
            Err(StatusError::NotAllowed) => (false, None),
            Err(error) => return Err(IdentityError::Status(error)),
        };

        let mut told = Identity::by_conf(address, tls.clone(), limit).await;
        // A read-only server refuses other clients, which then try again until the limit.
        if told.is_none() && (options.read_only || role != Some(Role::ReadOnly)) {
            told = Identity::by_session(address, options, limit).await;
        }

        let identity = match told {
            Some(identity) if identity.fits(role) => identity,
            _ if is_zebu => return Identity::by_checkup(address, tls, role, limit).await.ok_or(IdentityError::Hidden),
            _ => return Err(IdentityError::Hidden),
        };
        if !(identity.is_standalone && is_zebu) {
            return Ok(identity);
        }

        Ok(identity.with_id_of(ask_checkup(address, tls, limit).await, address))
    }

    /// Whether it agrees with the role that the server reports. A member may show no members, like a standalone server.
    pub fn fits(&self, role: Option<Role>) -> bool {
        role.is_none_or(|role| self.is_standalone == (role == Role::Standalone))
    }

    /// For a Zebu server that allows neither `conf` nor a session. It tells its id, but no addresses.
    async fn by_checkup(
        address: &HostPort,
        tls: Option<ClientTls>,
        role: Option<Role>,
        limit: Duration,
    ) -> Option<Identity> {
        let id = ask_checkup(address, tls, limit).await?.server;
        Some(Identity {
            id,
            members: None,
            client_port: None,
            timeouts: None,
            is_standalone: role == Some(Role::Standalone),
            has_only_voters: false,
        })
    }

    /// Asks a client port with `conf` only.
    pub async fn by_conf(address: &HostPort, tls: Option<ClientTls>, limit: Duration) -> Option<Identity> {
        let conf = timeout(limit, four_letter_word(address.clone(), tls, "conf")).await.ok()?.ok()?;
        Identity::of_conf(&conf, address)
    }

    pub(super) fn of_conf(conf: &str, address: &HostPort) -> Option<Identity> {
        let id = ServerId(setting(conf, "serverId")?);
        // ZooKeeper 3.4 and Apache's read-only server list no members, but say which kind of member they are.
        let is_standalone = !conf.contains("membership:") && !conf.contains("peerType=");
        let (id, members) = match conf.split_once("membership:") {
            Some((_, lines)) => (id, Ensemble::parse(lines).ok()),
            None if is_standalone => (STANDALONE, Some(alone(STANDALONE, address))),
            None => (id, None),
        };
        Some(Identity {
            id,
            members,
            client_port: None,
            timeouts: timeouts_in(conf),
            is_standalone,
            has_only_voters: false,
        })
    }

    async fn by_session(address: &HostPort, options: ClientOptions, limit: Duration) -> Option<Identity> {
        let (client, _events) = start(options);
        let answer = timeout(limit, client.request(Request::GetData { path: path::CONFIG.into(), watch: false })).await;
        let session = client.status().session;
        client.close(limit).await;

        let (_, Response::Data(config, _)) = answer.ok()?.ok()? else { return None };
        Identity::of_session(session?, str::from_utf8(&config.unwrap_or_default()).ok()?, address)
    }

    /// The first byte of a session id is the last byte of its server's id.
    fn of_session(session: SessionId, config: &str, address: &HostPort) -> Option<Identity> {
        let (id, members) = if config.trim().is_empty() {
            (STANDALONE, alone(STANDALONE, address))
        } else {
            let (byte, members) = (i64::from(session.0.to_be_bytes()[0]), Ensemble::parse(config).ok()?);
            let ids: Vec<ServerId> = members.members().map(|(id, _)| id).filter(|id| id.0 & 0xff == byte).collect();
            let [id] = ids[..] else { return None };
            (id, members)
        };
        Some(Identity {
            id,
            members: Some(members),
            client_port: None,
            timeouts: None,
            is_standalone: config.trim().is_empty(),
            has_only_voters: false,
        })
    }

    /// Asks an AdminServer. These commands need no login.
    ///
    /// # Errors
    /// The server doesn't serve clients, or is no AdminServer.
    pub async fn at_admin_port(admin: &Admin, limit: Duration) -> Result<Identity, AdminError> {
        #[derive(Deserialize)]
        struct Configuration {
            server_id: ServerId,
            client_port: i32,
        }
        let Configuration { server_id: id, client_port } = admin.ask("configuration", limit).await?;

        // Versions before 3.6 have neither command.
        let view: Value = admin.ask("voting_view", limit).await.unwrap_or_default();
        let file: Value = admin.ask("initial_configuration", limit).await.unwrap_or_default();
        let file = file["initial_configuration"].as_str().unwrap_or_default();
        let voters = view["current_config"].as_object().filter(|voters| !voters.is_empty());

        // Apache's read-only server shows no voters either.
        let is_standalone =
            voters.is_none() && admin.status(limit).await.is_ok_and(|status| status.role == Role::Standalone);
        let (id, members) = match voters {
            Some(voters) => (id, members_of(voters, file)),
            None if is_standalone => (STANDALONE, Some(alone(STANDALONE, &admin.address))),
            None => (id, None),
        };
        let client_port = client_port.try_into().ok().filter(|port| *port > 0);
        let has_only_voters = !is_standalone && has_dynamic_members(file);
        let identity =
            Identity { id, members, client_port, timeouts: timeouts_in(file), is_standalone, has_only_voters };
        if !is_standalone {
            return Ok(identity);
        }
        Ok(identity.with_id_of(admin.ask(checkup::COMMAND, limit).await.ok(), &admin.address))
    }

    /// Only a checkup has the id of a standalone server.
    fn with_id_of(self, checkup: Option<Checkup>, address: &HostPort) -> Identity {
        let id = checkup.map_or(self.id, |checkup| checkup.server);
        Identity { id, members: Some(alone(id, address)), ..self }
    }
}

/// Has a client port check itself. `None` if it doesn't answer, or is Apache's.
pub async fn ask_checkup(address: &HostPort, tls: Option<ClientTls>, limit: Duration) -> Option<Checkup> {
    let answer = timeout(limit, four_letter_word(address.clone(), tls, checkup::WORD)).await;
    serde_json::from_str(&answer.ok()?.ok()?).ok()
}

fn has_dynamic_members(file: &str) -> bool {
    file.lines().any(|line| line.trim_start().starts_with("dynamicConfigFile"))
}

fn setting<T: FromStr>(text: &str, key: &str) -> Option<T> {
    text.lines().rev().find_map(|line| line.trim().strip_prefix(key)?.trim().strip_prefix('=')?.trim().parse().ok())
}

/// The timeouts in the answer to `conf`, or in a configuration file. A standalone server has no limits for followers.
fn timeouts_in(text: &str) -> Option<Timeouts> {
    let mut timeouts = Timeouts::default();
    timeouts.tick_ms = setting(text, "tickTime")?;
    timeouts.init_limit = setting(text, "initLimit").unwrap_or(timeouts.init_limit);
    timeouts.sync_limit = setting(text, "syncLimit").unwrap_or(timeouts.sync_limit);

    let (min, max) = timeouts.session_limits_ms();
    timeouts.min_session_ms = setting(text, "minSessionTimeout").filter(|ms| *ms != min);
    timeouts.max_session_ms = setting(text, "maxSessionTimeout").filter(|ms| *ms != max);
    Some(timeouts)
}

/// The current voters, with the observers, groups and weights of the configuration file.
fn members_of(voters: &serde_json::Map<String, Value>, file: &str) -> Option<Ensemble> {
    let mut lines = Vec::new();
    for (id, voter) in voters {
        let field = |camel: &str, snake: &str| voter.get(camel).or(voter.get(snake));
        let quorum = field("serverAddresses", "server_addresses")?[0].as_str()?;
        let (_, election) = field("electionAddresses", "election_addresses")?[0].as_str()?.rsplit_once(':')?;
        let client =
            field("clientAddress", "client_address").and_then(Value::as_str).filter(|client| !client.is_empty());
        let client = client.map_or_default(|client| format!(";{}", without_lookup(client)));
        lines.push(format!("server.{id}={}:{election}{client}", without_lookup(quorum)));
    }

    let is_wanted =
        |line: &&str| match line.split_once('=').and_then(|(key, value)| Some((key.trim().split_once('.')?, value))) {
            Some((("server", id), value)) => value.contains(":observer") && !voters.contains_key(id),
            Some((("group" | "weight", _), _)) => true,
            _ => false,
        };
    lines.extend(file.lines().filter(is_wanted).map(String::from));
    Ensemble::parse(&lines.join("\n")).ok()
}

/// Java writes an address as `name/10.0.0.1:2888`, or without the name.
fn without_lookup(address: &str) -> String {
    match (address.split_once('/'), address.rsplit_once(':')) {
        (Some(("", rest)), _) => rest.into(),
        (Some((name, _)), Some((_, port))) => format!("{name}:{port}"),
        _ => address.into(),
    }
}

/// The ensemble of a standalone server. Its ports for other servers are not used.
pub fn alone(id: ServerId, address: &HostPort) -> Ensemble {
    let quorum = HostPort { port: 2888, ..address.clone() };
    Ensemble::new(BTreeMap::from([(id, Member::new(MemberKind::Participant, format!("{quorum}:3888")))]))
}

/// The host that the other servers use for a member.
pub fn host(member: &Member) -> Option<String> {
    let (quorum, _) = member.address.rsplit_once(':')?;
    // Each server may have this for itself in its own file.
    quorum.parse::<HostPort>().ok().map(|quorum| quorum.host).filter(|host| !is_wildcard(host))
}

/// The address for clients that a member's line has.
pub fn client_address(member: &Member, has_tls: bool) -> Option<HostPort> {
    let address: HostPort = member.client.as_ref()?.split(';').nth(usize::from(has_tls))?.parse().ok()?;
    if is_wildcard(&address.host) { Some(HostPort { host: host(member)?, ..address }) } else { Some(address) }
}

fn is_wildcard(host: &str) -> bool {
    host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_unspecified())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINES: &str =
        "server.11=zk1:2888:3888:participant;0.0.0.0:2181\nserver.278=[::1]:2888:3888:observer\nversion=0";

    fn address() -> HostPort {
        "zk:2181".parse().unwrap()
    }

    #[test]
    fn conf_and_a_session_tell_the_same() {
        let conf = Identity::of_conf(&format!("clientPort=2181\nserverId=278\nmembership: \n{LINES}"), &address());
        assert_eq!(conf.as_ref().map(|identity| identity.id), Some(ServerId(278)));
        assert_eq!(Identity::of_session(SessionId(22 << 56 | 5), LINES, &address()), conf);
        assert_eq!(Identity::of_conf("conf is not executed because it is not in the whitelist.", &address()), None);
    }

    #[test]
    fn a_standalone_server_has_one_id_whoever_is_asked() {
        let conf = Identity::of_conf("tickTime=500\nmaxSessionTimeout=60000\nserverId=0\n", &address()).unwrap();
        assert_eq!([conf.id, Identity::of_session(SessionId(5), "", &address()).unwrap().id], [ServerId(1); 2]);
        assert_eq!(conf.timeouts.map(|timeouts| timeouts.session_limits_ms()), Some((1000, 60_000)));
    }

    #[test]
    fn a_member_that_lists_no_members_is_not_standalone() {
        let conf = Identity::of_conf("serverId=2\nelectionPort=3888\npeerType=0\n", &address()).unwrap();
        assert_eq!((conf.id, conf.is_standalone, conf.members), (ServerId(2), false, None));

        let session = Identity::of_session(SessionId(5), "", &address()).unwrap();
        for role in [Role::Leader, Role::Follower, Role::Observer, Role::ReadOnly, Role::Standalone] {
            assert_eq!(session.fits(Some(role)), role == Role::Standalone, "{role}");
        }
    }

    #[test]
    fn a_wildcard_stands_for_the_members_host() {
        let members = Ensemble::parse(LINES).unwrap();
        let places: Vec<_> =
            members.members().map(|(_, member)| (host(member), client_address(member, false))).collect();
        assert_eq!(places, [(Some("zk1".into()), "zk1:2181".parse().ok()), (Some("::1".into()), None)]);
    }

    #[test]
    fn the_voting_view_gets_observers_and_weights_from_the_file() {
        let voter = |host: &str| serde_json::json!({ "serverAddresses": [format!("{host}:2888")], "electionAddresses": [":3888"] });
        let view = serde_json::json!({ "1": voter("zk1/10.0.0.1"), "2": voter("/10.0.0.2") });
        let file = "server.1=old:1:2\nserver.3=zk3:2888:3888:observer\r\ngroup.1=1:2\nweight.1=2\ntickTime=2000";

        let expected = "server.1=zk1:2888:3888\nserver.2=10.0.0.2:2888:3888\nserver.3=zk3:2888:3888:observer\ngroup.1=1:2\nweight.1=2";
        assert_eq!(members_of(view.as_object().unwrap(), file), Ensemble::parse(expected).ok());
    }

    #[test]
    fn a_dynamic_file_is_noticed_unless_it_is_a_comment() {
        assert!(has_dynamic_members("tickTime=2000\r\n dynamicConfigFile=/conf/zoo.cfg.dynamic.1\r\n"));
        assert!(!has_dynamic_members("#dynamicConfigFile=x\nserver.1=a:1:2\n"));
    }
}
