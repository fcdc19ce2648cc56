//! Carries out a change step by step. Before each step it reads the members again, so a lost response does no harm.

use super::error::MemberError;
use super::hosts;
use super::name::Address;
use super::progress::Progress;
use super::report::{listed, titled};
use super::session::{MemberSession, OpenError, is_about_login};
use super::survey::{Standard, Survey};
use crate::client::route::Route;
use crate::output::say_error;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use zebu_client::client::{HostPort, RequestError};
use zebu_config_file::members::lines_of;
use zebu_live::members::{Change, Condition, Refusal, Situation, Step};
use zebu_protocol::config::{Ensemble, Reconfig};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::ServerId;

/// The time between two looks at an ensemble that isn't ready.
const PAUSE: Duration = Duration::from_millis(250);

/// How long a server may take to open its client port.
const START_TIME: Duration = Duration::from_secs(3);

/// `syncLimit` ticks and one more, with the usual settings.
const USUAL_SYNC_TIMEOUT: Duration = Duration::from_secs(12);

/// After so many looks at which servers serve but open no session, the cause is no election.
const MAX_FAILED_OPENINGS: u32 = 3;

/// The options of all changes.
#[derive(Debug, clap::Args)]
pub struct ChangeFlags {
    /// Check the change and print what would happen, but change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// The name under which the others reach the server of the zoo.cfg, if it is standalone or lists itself as 0.0.0.0.
    /// A standalone server also takes NAME:QUORUMPORT:ELECTIONPORT. [default: the name of this host]
    #[arg(long, value_name = "NAME")]
    pub own_host: Option<Address>,
}

/// An ensemble with a leader, at one moment.
pub struct Look {
    pub situation: Situation,
    pub survey: Survey,
    session: MemberSession,
}

/// Changes the members of the ensemble at the end of a route.
pub struct Changer<'a> {
    pub route: &'a Route,
    pub flags: &'a ChangeFlags,
    progress: &'a Progress,
    began: Instant,
    /// The time after which a leader drops a silent server.
    sync_timeout: Duration,
    /// The servers that don't accept the login. Each server may have its own superuser.
    denying: Vec<HostPort>,
    /// The servers that have opened no session, such as a leader with `leaderServes=no`.
    unavailable: Vec<HostPort>,
    /// The address that the change gives a server of the route.
    new_address: Option<HostPort>,
}

impl Look {
    /// Ends the session of a look that is no longer needed.
    pub async fn close(&self) {
        self.session.close().await;
    }

    /// The members, each with the reason why it doesn't count.
    fn explain(&self, ids: &[ServerId]) -> String {
        let explain = |id: &ServerId| format!("{}: {}", titled(&self.situation.members, *id), self.survey.fault(*id));
        ids.iter().map(explain).collect::<Vec<_>>().join("; ")
    }

    fn error_for(&self, refusal: Refusal) -> MemberError {
        match refusal {
            Refusal::CostsQuorum(ids) => MemberError::CostsQuorum(self.explain(&ids)),
            refusal => error_for(refusal, &self.situation.members),
        }
    }

    /// The members when `change` is complete.
    pub fn result_of(&self, change: &Change) -> Result<Ensemble, MemberError> {
        self.situation.result_of(change).map_err(|refusal| self.error_for(refusal))
    }
}

/// The message for a refusal to change these members.
pub fn error_for(refusal: Refusal, members: &Ensemble) -> MemberError {
    match refusal {
        Refusal::CostsQuorum(ids) => MemberError::CostsQuorum(format!("the servers {}", listed(&ids))),
        Refusal::Indispensable(id) => MemberError::Indispensable(titled(members, id)),
        Refusal::LastVoter => MemberError::LastVoter,
        Refusal::NoMember(id) => MemberError::NoMember(titled(members, id)),
        Refusal::IdTaken(id) => MemberError::IdTaken(id),
        Refusal::SharedAddress => MemberError::SharedPort("a member".into()),
        Refusal::NeedsGroup(groups) => MemberError::NeedsGroup(listed(&groups)),
        Refusal::NoGroups => MemberError::NoGroups,
        Refusal::Invalid(error) => MemberError::InvalidMembers(error),
    }
}

impl<'a> Changer<'a> {
    pub fn new(route: &'a Route, flags: &'a ChangeFlags, progress: &'a Progress) -> Changer<'a> {
        let sync_timeout = match route.config() {
            Ok(Some(cfg)) => Duration::from_millis(cfg.timeouts.tick_ms.unsigned_abs()) * (cfg.timeouts.sync_limit + 1),
            Ok(None) | Err(_) => USUAL_SYNC_TIMEOUT,
        };
        Changer {
            route,
            flags,
            progress,
            began: Instant::now(),
            sync_timeout,
            denying: Vec::new(),
            unavailable: Vec::new(),
            new_address: None,
        }
    }

    /// Waits for a leader, and finds out the members and their conditions.
    pub async fn look(&mut self) -> Result<Look, MemberError> {
        let session = self.wait_for_session().await?;
        let text = String::from_utf8_lossy(&session.config);
        if text.trim().is_empty() {
            session.close().await;
            return Err(MemberError::Standalone);
        }
        let members = Ensemble::parse(&text).map_err(MemberError::InvalidMembers)?;

        // Opening the session was a write. A server that has it a moment later keeps up with the leader.
        let standard = Standard { zxid: session.zxid, has_leader_noticed: self.began.elapsed() > self.sync_timeout };
        sleep(PAUSE).await;
        let survey = Survey::take_also(self.route, self.new_address.as_ref()).await;
        let conditions = members.members().map(|(id, _)| (id, survey.condition(&members, id, standard))).collect();

        let members = self.with_real_hosts(members, &survey).await;
        Ok(Look { situation: Situation { members, conditions }, survey, session })
    }

    /// Says that the change gives a server of the route this address for clients.
    pub fn follow_to(&mut self, address: HostPort) {
        self.new_address = Some(address);
    }

    /// Takes all steps of a change, beginning with `look`. Returns the members afterwards.
    pub async fn make(&mut self, change: &Change, mut look: Look) -> Result<Ensemble, MemberError> {
        self.warn_of_stale_files(&look.situation);
        let mut is_checked = false;
        loop {
            let outcome = self.take_step(change, &look, &mut is_checked).await;
            look.close().await;
            if let Some(members) = outcome? {
                return Ok(members);
            }
            look = self.look().await?;
        }
    }

    /// A server that can't write its configuration only says so in its log. Its files then have an older list than it has.
    fn warn_of_stale_files(&self, situation: &Situation) {
        if let Ok(Some(cfg)) = self.route.config()
            && matches!(cfg.reconfig, Reconfig::Enabled { .. })
            && situation.condition(cfg.id) == Condition::InSync
            && cfg.ensemble.version() < situation.members.version()
        {
            say_error!(
                "zebu member: warning: server {} has not written its present members to {}. Let its user write to that \
                 file and its directory; its log has the error",
                cfg.id,
                cfg.file.display()
            );
        }
    }

    /// Returns the members if the change is complete.
    async fn take_step(
        &mut self,
        change: &Change,
        look: &Look,
        is_checked: &mut bool,
    ) -> Result<Option<Ensemble>, MemberError> {
        let Look { situation, session, .. } = look;
        let step = situation.next_step(change).map_err(|refusal| look.error_for(refusal))?;
        let result = look.result_of(change)?;

        // A command that can't succeed should say so before it waits for a server.
        if step != Step::Done && !result.is_like(&situation.members) && !*is_checked {
            require_real_hosts(&result)?;
            if let Err(error) = session.check_permission(&situation.members).await {
                self.on_refusal(error, look).await?;
                return Ok(None);
            }
            *is_checked = true;
        }

        match step {
            Step::Done => return Ok(Some(situation.members.clone())),
            Step::WaitFor(ids) => {
                self.progress.waits_for(look.explain(&ids));
                sleep(PAUSE).await;
            }
            Step::Propose(_) if self.flags.dry_run => return Ok(Some(result)),
            Step::Propose(next) => self.propose(&next, look).await?,
        }
        Ok(None)
    }

    async fn propose(&mut self, next: &Ensemble, look: &Look) -> Result<(), MemberError> {
        self.progress.waits_for("the ensemble to commit the change".into());
        match look.session.replace_members(next, look.situation.members.version()).await {
            Ok(()) => Ok(()),
            Err(RequestError::Refused(ZkError::BadArguments)) if next.voters().count() == 1 => {
                Err(MemberError::StandaloneEnabled)
            }
            Err(error) => self.on_refusal(error, look).await,
        }
    }

    /// Returns an error unless another try may succeed.
    async fn on_refusal(&mut self, error: RequestError, look: &Look) -> Result<(), MemberError> {
        if is_about_login(error) {
            return self.on_denial(&look.session.address, &look.survey).await;
        }
        let what = match error {
            RequestError::Refused(ZkError::ReconfigDisabled) => return Err(MemberError::ReconfigDisabled),
            RequestError::Refused(ZkError::BadVersion | ZkError::ReconfigInProgress) => "another change to end",
            RequestError::Refused(ZkError::NewConfigNoQuorum) => "a quorum of the new voters to follow the leader",
            RequestError::Refused(ZkError::SessionExpired | ZkError::SessionMoved | ZkError::ConnectionLoss)
            | RequestError::Lost
            | RequestError::NotServed
            | RequestError::Over(_) => "a server that knows whether the change was made",
            RequestError::Refused(_) => return Err(MemberError::Refused(error)),
        };
        self.progress.waits_for(what.into());
        sleep(PAUSE).await;
        Ok(())
    }

    async fn on_denial(&mut self, address: &HostPort, survey: &Survey) -> Result<(), MemberError> {
        if !self.denying.contains(address) {
            self.denying.push(address.clone());
            return Ok(());
        }

        // Such a server is only used when all others that serve have been tried. But the first one of the route may be
        // the only one that knows the login, and a change of its role makes it leave for a moment.
        match survey.first_if_joining() {
            Some(first) if !self.denying.contains(first) => {
                self.progress.waits_for(format!("{first} to serve clients, since the others refuse the login"));
                sleep(PAUSE).await;
                Ok(())
            }
            Some(_) | None => Err(MemberError::NoPermission(self.route.who.clone())),
        }
    }

    async fn wait_for_session(&mut self) -> Result<MemberSession, MemberError> {
        let mut failed_openings = 0;
        loop {
            let survey = Survey::take_also(self.route, self.new_address.as_ref()).await;
            // A server that was started just before this command may not listen yet.
            if self.began.elapsed() > START_TIME {
                survey.require_answer()?;
            }
            let addresses = survey.serving();
            if addresses.is_empty() {
                self.progress.waits_for(missing_leader(&survey));
                sleep(PAUSE).await;
                continue;
            }

            match self.open_at_any(addresses).await {
                Ok(session) => return Ok(session),
                Err(OpenError::Login) => return Err(MemberError::NoPermission(self.route.who.clone())),
                Err(OpenError::Unavailable(why)) => {
                    failed_openings += 1;
                    if failed_openings == MAX_FAILED_OPENINGS {
                        return Err(MemberError::NoSession(why));
                    }
                    self.progress.waits_for(format!("a session ({why})"));
                    sleep(PAUSE).await;
                }
            }
        }
    }

    /// Tries the servers in their order, but those last that have failed before. Returns the last error.
    async fn open_at_any(&mut self, mut addresses: Vec<HostPort>) -> Result<MemberSession, OpenError> {
        addresses.sort_by_key(|address| (self.denying.contains(address), self.unavailable.contains(address)));

        let mut last_error = OpenError::Login;
        for address in addresses {
            last_error = match MemberSession::open(self.route, &address).await {
                Ok(session) => return Ok(session),
                Err(error) => error,
            };
            if !self.unavailable.contains(&address) {
                self.unavailable.push(address);
            }
        }
        Err(last_error)
    }

    /// A server may list itself as `0.0.0.0`. This puts in the host under which the others know it, if it can be found.
    pub async fn with_real_hosts(&self, members: Ensemble, survey: &Survey) -> Ensemble {
        let mut addresses = Vec::new();
        for (id, mut line) in lines_of(&members) {
            if hosts::is_wildcard(&line.host)
                && let Some(host) = self.real_host(id, survey).await
            {
                line.host = host;
                addresses.push((id, line.to_string()));
            }
        }
        members.with_addresses(addresses)
    }

    async fn real_host(&self, id: ServerId, survey: &Survey) -> Option<String> {
        let endpoints = self.route.endpoints.as_deref();
        if let Some(line) = endpoints.and_then(|endpoints| endpoints.servers.get(&id))
            && !hosts::is_wildcard(&line.host)
        {
            return Some(line.host.clone());
        }

        let is_own = endpoints.is_some_and(|endpoints| endpoints.id == Some(id));
        if is_own && let Some(own) = &self.flags.own_host {
            return Some(own.host.clone());
        }
        let guess = if is_own { hosts::machine_name().ok()? } else { survey.client_address(id)?.host.clone() };
        if hosts::is_public(&guess).await { Some(guess) } else { None }
    }
}

/// What a command waits for while no server serves.
fn missing_leader(survey: &Survey) -> String {
    let faults = survey.faults();
    match survey.members() {
        Some(members) if members.version() == 0 && members.voters().count() == 1 => {
            format!("a leader ({faults}; if the first server still runs standalone, restart it)")
        }
        Some(_) | None => format!("a leader ({faults})"),
    }
}

/// Refuses a list that other servers can't use.
pub fn require_real_hosts(members: &Ensemble) -> Result<(), MemberError> {
    match lines_of(members).into_iter().find(|(_, line)| hosts::is_wildcard(&line.host)) {
        Some((id, _)) => Err(MemberError::UnknownHost(id)),
        None => Ok(()),
    }
}
