//! `zebu member add`: lists a new server as an observer, and writes its join file.

use super::changer::{Changer, error_for, require_real_hosts};
use super::error::MemberError;
use super::former::FormerMembers;
use super::join_output::{JoinOutput, default_path};
use super::name::{Address, InvalidAddress, MemberName};
use super::new_line::{self, Wish};
use super::next_steps::{Setup, is_in_default_dir, promotion};
use super::own_line;
use super::report::{MemberReport, titled};
use super::survey::{Survey, hides_addresses};
use super::{hosts, standalone};
use crate::client::route::{Route, Who};
use crate::setup::join_file::JoinFile;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;
use zebu_client::client::HostPort;
use zebu_config_file::members::lines_of;
use zebu_config_file::server_line;
use zebu_live::members::{Change, Situation};
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{MAX_ID, ServerLine, ZooCfg};
use zebu_server::support::user_file;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct MemberAddArgs {
    /// The host of the server. Without ports, it gets those of the other members.
    #[arg(value_name = "HOST[:QUORUMPORT:ELECTIONPORT]")]
    host: Newcomer,
    /// The id of the server. [default: the one that it had before its removal, or else one that no server has had]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i64).range(0..=MAX_ID))]
    id: Option<i64>,
    /// Its port for clients, if that differs from the others'. It can also follow the host, as in 'zk4;2182'.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    client_port: Option<u16>,
    /// Give the member with this --id another host or other ports.
    #[arg(long = "move")]
    may_move: bool,
    /// Where to write the join file, which has the ensemble's secrets; `-` is standard output. [default: HOST.join]
    #[arg(short, long, value_name = "FILE|-")]
    output: Option<PathBuf>,
}

/// A name, perhaps with `;PORT`.
#[derive(Clone, Debug)]
struct Newcomer {
    name: MemberName,
    client_port: Option<u16>,
}

impl FromStr for Newcomer {
    type Err = InvalidAddress;

    fn from_str(word: &str) -> Result<Newcomer, InvalidAddress> {
        let Some((name, port)) = word.split_once(';') else {
            return Ok(Newcomer { name: word.parse()?, client_port: None });
        };
        Ok(Newcomer { name: name.parse()?, client_port: Some(server_line::port(port).ok_or(InvalidAddress)?) })
    }
}

/// The line that a server will have.
struct PlannedLine {
    id: ServerId,
    line: ServerLine,
    kind: PlanKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PlanKind {
    /// It has this line already.
    Listed,
    New,
    /// It was removed, and gets its id back.
    Returning,
    Moved,
}

/// The servers that have an id, but may be no members.
#[derive(Default)]
struct Outsiders {
    former: FormerMembers,
    /// Those that follow the leader. One of them would take turns with a new server of the same id.
    connected: Vec<ServerId>,
}

/// What the command has done, or would do in a dry run.
struct AddOutcome {
    plan: PlannedLine,
    before: Ensemble,
    after: Ensemble,
    /// `None` if nobody needs a join file.
    handover: Option<Handover>,
    /// Whether a server with this id runs.
    is_running: bool,
}

/// A join file, and where it goes.
struct Handover {
    file: JoinFile,
    output: JoinOutput,
}

impl MemberAddArgs {
    pub fn prints_join_file(&self) -> bool {
        self.output.as_deref().is_some_and(user_file::is_dash)
    }

    /// Whether the server just goes on with the files that it has.
    fn needs_no_setup(&self, plan: &PlannedLine, cfg: &ZooCfg, is_running: bool) -> bool {
        if self.may_move {
            return is_running || plan.id == cfg.id;
        }
        is_running && plan.kind == PlanKind::Returning
    }

    fn handover(
        &self,
        cfg: &ZooCfg,
        members: &Ensemble,
        plan: &PlannedLine,
        is_running: bool,
    ) -> Result<Option<Handover>, MemberError> {
        require_real_hosts(members)?;
        // Secrets are not left lying around without need.
        if self.output.is_none() && self.needs_no_setup(plan, cfg, is_running) {
            return Ok(None);
        }

        let path = self.output.clone().unwrap_or_else(|| default_path(&plan.line.host, plan.id));
        let output = JoinOutput::check(path)?;
        Ok(Some(Handover { file: JoinFile::for_member(cfg, members, plan.id)?, output }))
    }

    fn wish<'a>(&self, host: &'a str, cfg: &ZooCfg) -> Wish<'a> {
        let ports = match &self.host.name {
            MemberName::Id(_) => None,
            MemberName::Address(address) => address.ports,
        };
        let has_only_tls = cfg.client_port.is_none();
        Wish { host, ports, client_port: self.client_port(), has_only_tls }
    }

    fn client_port(&self) -> Option<u16> {
        self.client_port.or(self.host.client_port)
    }

    fn address(&self) -> Result<&Address, MemberError> {
        match &self.host.name {
            MemberName::Address(address) => Ok(address),
            name @ MemberName::Id(_) => Err(MemberError::NoMember(name.to_string())),
        }
    }

    /// The given host, or that of the given id if the growing server lists it already.
    fn newcomer_host(&self, cfg: &ZooCfg) -> Result<String, MemberError> {
        if let MemberName::Id(id) = &self.host.name
            && !cfg.standalone
            && let Some(line) = lines_of(&cfg.ensemble).remove(id)
        {
            return Ok(line.host);
        }
        Ok(self.address()?.host.clone())
    }

    /// The plan for a server that is among `members`; `None` if it isn't.
    async fn plan_for_member(&self, members: &Ensemble, cfg: &ZooCfg) -> Result<Option<PlannedLine>, MemberError> {
        let id = match (&self.host.name, self.id) {
            (MemberName::Id(_), Some(_)) => return Err(MemberError::IdWithoutHost),
            (MemberName::Address(_), Some(id)) => Some(ServerId(id)),
            (name, None) => name.find(members).await?,
        };
        let Some(id) = id else { return Ok(None) };
        let Some(listed) = lines_of(members).remove(&id) else { return Ok(None) };

        let host = match &self.host.name {
            MemberName::Id(_) => &listed.host,
            MemberName::Address(address) => &address.host,
        };
        let line = self.wish(host, cfg).applied_to(listed.clone());
        if line == listed {
            return Ok(Some(PlannedLine { id, line, kind: PlanKind::Listed }));
        }
        if !self.may_move {
            let line = members.member(id).map_or_default(ToString::to_string);
            return Err(MemberError::NeedsMove { member: titled(members, id), line });
        }
        Ok(Some(PlannedLine { id, line, kind: PlanKind::Moved }))
    }

    /// The plan for a server that is not among `members`.
    async fn plan_for_other(
        &self,
        members: &Ensemble,
        cfg: &ZooCfg,
        others: &Outsiders,
    ) -> Result<PlannedLine, MemberError> {
        let wanted = self.id.map(ServerId);
        if let Some((id, mut line)) = others.former.returning(&self.host.name, members).await
            && wanted.is_none_or(|wanted| wanted == id)
        {
            line.kind = MemberKind::Observer;
            let host = self.address().map_or(line.host.clone(), |address| address.host.clone());
            return Ok(PlannedLine { id, line: self.wish(&host, cfg).applied_to(line), kind: PlanKind::Returning });
        }

        let line = self.wish(&self.address()?.host, cfg).like_members(members);
        let id = wanted.or_else(|| others.free_id(members)).ok_or(MemberError::NoFreeId)?;
        Ok(PlannedLine { id, line, kind: PlanKind::New })
    }

    /// The checked plan.
    async fn plan(
        &self,
        members: &Ensemble,
        cfg: &ZooCfg,
        outsiders: &Outsiders,
        survey: &Survey,
    ) -> Result<PlannedLine, MemberError> {
        let plan = match self.plan_for_member(members, cfg).await? {
            Some(plan) if plan.kind == PlanKind::Listed => return Ok(plan),
            Some(plan) => plan,
            None if self.may_move => return Err(MemberError::NothingToMove),
            None => self.plan_for_other(members, cfg, outsiders).await?,
        };

        let mut others = lines_of(members);
        others.remove(&plan.id);
        hosts::check_new(&plan.line.host, &others, cfg).await?;
        new_line::check_ports(plan.id, &plan.line, members, survey).await?;
        Ok(plan)
    }
}

impl PlannedLine {
    fn change(&self) -> Change {
        let id = self.id;
        let address = self.line.to_string();
        let client = self.line.clients_text();
        match self.kind {
            PlanKind::Listed | PlanKind::New | PlanKind::Returning => Change::Add { id, address, client },
            PlanKind::Moved => Change::Move { id, address, client },
        }
    }
}

impl Outsiders {
    /// An id for a new server. Never that of a removed one: if that came back with its old list of members, it would
    /// count towards a second quorum.
    fn free_id(&self, members: &Ensemble) -> Option<ServerId> {
        let known: Vec<ServerId> = self.former.ids().chain(self.connected.iter().copied()).collect();
        free_id(members, &known)
    }
}

/// The first id after the highest. A gap is filled last, since its former owner may still be around.
fn free_id(members: &Ensemble, busy: &[ServerId]) -> Option<ServerId> {
    let highest = members.members().map(|(id, _)| id.0).max().unwrap_or_default();
    let candidates = (highest.saturating_add(1)..=MAX_ID).chain(1..=MAX_ID);
    candidates.map(ServerId).find(|id| members.member(*id).is_none() && !busy.contains(id))
}

pub async fn run(args: &MemberAddArgs, mut changer: Changer<'_>) -> Result<MemberReport, MemberError> {
    let cfg = model_config(changer.route)?;
    let survey = Survey::take(changer.route).await;
    let is_growing = standalone::is_growing(&cfg, &survey);

    let mut outcome = if is_growing {
        edit_files(args, &cfg, &changer, &survey).await?
    } else if let Some(outcome) = only_write_file(args, &cfg, &changer, &survey).await? {
        outcome
    } else {
        reconfigure(args, &cfg, &mut changer).await?
    };

    keep_client_port(&mut outcome, &survey, changer.route);

    let mut report = MemberReport::of_change(&outcome.before, &outcome.after, changer.flags.dry_run);
    report.set("id", outcome.plan.id.0.into());
    report.set("needsRestart", is_growing.into());
    report.say(headline(&outcome, changer.flags.dry_run));
    if is_growing && !cfg.standalone {
        tell_new_own_address(&mut report, &outcome, &cfg);
    }
    advise_new_host(&mut report, &outcome, &cfg);
    if let Some(port) = args.client_port() {
        pass_on_unlisted_port(&mut report, &mut outcome, port);
    }
    if changer.flags.dry_run {
        return Ok(report);
    }

    let is_own_stopped_server = outcome.plan.id == cfg.id && !outcome.is_running;
    if args.may_move
        && is_own_stopped_server
        && let Some(moved) = outcome.after.member(cfg.id)
        && own_line::update(changer.route, moved)?
    {
        report.say(format!("server {} is stopped, and uses this address from its next start", cfg.id));
    }
    if let Some(Handover { file, output }) = &outcome.handover {
        output.write(file)?;
    }
    let path = outcome.handover.as_ref().and_then(|handover| handover.output.path());
    report.set("joinFile", path.map(|path| path.display().to_string()).into());
    if let Some(path) = path {
        report.say(format!("wrote {}; it has the ensemble's secrets, so delete it after use", path.display()));
    }
    if is_growing {
        advise_restart(&mut report, &cfg, &changer.route.who);
    }
    if !args.needs_no_setup(&outcome.plan, &cfg, outcome.is_running) {
        advise_setup(&mut report, &outcome, &cfg).await;
    } else if outcome.plan.kind == PlanKind::Returning {
        report.note(format!(
            "It still runs, and needs no setup. To give it a vote:  {}",
            promotion(outcome.plan.id, &cfg)
        ));
    }
    Ok(report)
}

/// Clients know a member by its own port, which may differ from that of the member that writes the join file.
fn keep_client_port(outcome: &mut AddOutcome, survey: &Survey, route: &Route) {
    let (Some(handover), Some(address)) = (&mut outcome.handover, survey.client_address(outcome.plan.id)) else {
        return;
    };
    let key = if route.tls.is_some() { "secureClientPort" } else { "clientPort" };
    if handover.file.settings.get(key).is_some() {
        handover.file.settings.set(key, &address.port.to_string());
    }
}

/// Gets a wanted client port to the server if its line doesn't have it. Only a port for TLS is left out there.
fn pass_on_unlisted_port(report: &mut MemberReport, outcome: &mut AddOutcome, port: u16) {
    if outcome.plan.line.clients_text().is_some() {
        return;
    }

    match &mut outcome.handover {
        Some(handover) => handover.file.settings.set("secureClientPort", &port.to_string()),
        None => report.note(format!(
            "The list of members has no ports for TLS, so this doesn't change the client port of server {}. Set \
             secureClientPort={port} in its zoo.cfg, and restart it.",
            outcome.plan.id
        )),
    }
}

/// The settings that the new server gets.
fn model_config(route: &Route) -> Result<ZooCfg, MemberError> {
    if let Some(endpoints) = &route.endpoints
        && let Some(id) = endpoints.id
        && !endpoints.servers.contains_key(&id)
        && let Some((member, line)) = endpoints.servers.first_key_value()
    {
        return Err(MemberError::OwnServerRemoved { id, member: *member, host: line.host.clone() });
    }
    match (route.config(), &route.who) {
        (Ok(Some(cfg)), _) => Ok(cfg),
        (Err(_), Who::NotOperator(login)) => Err(MemberError::Denied(login.clone())),
        (Err(error), _) => Err(error.into()),
        (Ok(None), _) => Err(MemberError::NeedsConfig),
    }
}

/// For a server that is listed as it is wanted. That needs no quorum, since a lost machine may be what the quorum lacks.
async fn only_write_file(
    args: &MemberAddArgs,
    cfg: &ZooCfg,
    changer: &Changer<'_>,
    survey: &Survey,
) -> Result<Option<AddOutcome>, MemberError> {
    let known = survey.members().unwrap_or(&cfg.ensemble);
    if hides_addresses(known) {
        return Ok(None);
    }
    let members = changer.with_real_hosts(known.clone(), survey).await;
    let Some(plan @ PlannedLine { kind: PlanKind::Listed, .. }) = args.plan_for_member(&members, cfg).await? else {
        return Ok(None);
    };

    let is_running = survey.runs(plan.id);
    let handover = args.handover(cfg, &members, &plan, is_running)?;
    Ok(Some(AddOutcome { plan, before: members.clone(), after: members, handover, is_running }))
}

async fn reconfigure(args: &MemberAddArgs, cfg: &ZooCfg, changer: &mut Changer<'_>) -> Result<AddOutcome, MemberError> {
    let look = changer.look().await?;
    let before = look.situation.members.clone();
    let connected = look.survey.learners(changer.route).await;
    let outsiders = Outsiders { former: FormerMembers::read(changer.route, &before), connected };
    let plan = args.plan(&before, cfg, &outsiders, &look.survey).await?;
    if plan.kind == PlanKind::Moved {
        check_move(&plan, &before, &look.survey).await?;
        if let Some((_, port)) = plan.line.client.as_ref().or(plan.line.secure.as_ref())
            && let Some(old) = look.survey.client_address(plan.id)
            && look.survey.is_given(old)
        {
            changer.follow_to(HostPort { host: old.host.clone(), port: *port });
        }
    }

    let change = plan.change();
    let result = look.result_of(&change)?;
    let is_running = look.survey.runs(plan.id) || outsiders.connected.contains(&plan.id);
    let handover = args.handover(cfg, &result, &plan, is_running)?;

    let after = changer.make(&change, look).await?;
    Ok(AddOutcome { plan, before, after, handover, is_running })
}

/// Refuses a second machine with the server's id, and ports that it can't open.
async fn check_move(plan: &PlannedLine, members: &Ensemble, survey: &Survey) -> Result<(), MemberError> {
    let Some(old) = lines_of(members).remove(&plan.id) else { return Ok(()) };
    if survey.runs(plan.id) && !hosts::are_same(&old.host, &plan.line.host).await {
        return Err(MemberError::StillRuns(titled(members, plan.id)));
    }
    new_line::check_free(&plan.line, &old, survey.client_address(plan.id)).await
}

async fn edit_files(
    args: &MemberAddArgs,
    cfg: &ZooCfg,
    changer: &Changer<'_>,
    survey: &Survey,
) -> Result<AddOutcome, MemberError> {
    let own_host = changer.flags.own_host.as_ref();
    let (before, cfg) = if cfg.standalone || own_host.is_some() {
        let newcomer = &args.newcomer_host(cfg)?;
        let first = standalone::first_member(cfg, own_host, newcomer).await?;
        let reachable = standalone::reachable(cfg, &first, newcomer).await;
        (standalone::with_earlier_additions(&reachable, first).await?, reachable)
    } else {
        (cfg.ensemble.clone(), cfg.clone())
    };
    let cfg = &cfg;
    let plan = args.plan(&before, cfg, &Outsiders::default(), survey).await?;
    if cfg.standalone && plan.kind != PlanKind::New {
        return Err(MemberError::SharedPort("this server".into()));
    }

    let situation = Situation { members: before.clone(), conditions: BTreeMap::new() };
    let after = situation.result_of(&plan.change()).map_err(|refusal| error_for(refusal, &before))?;
    let handover = args.handover(cfg, &after, &plan, false)?;

    if !changer.flags.dry_run && (plan.kind != PlanKind::Listed || own_host.is_some()) {
        standalone::write_members(cfg, &after)?;
    }
    Ok(AddOutcome { plan, before, after, handover, is_running: false })
}

fn headline(outcome: &AddOutcome, is_dry_run: bool) -> String {
    let PlannedLine { id, line, kind } = &outcome.plan;
    let clients = line.clients_text().map_or_default(|clients| format!(";{clients}"));
    match (kind, is_dry_run) {
        (PlanKind::Listed, _) => format!("server {id} at {line} is already a member"),
        (PlanKind::New, false) => format!("added server {id} at {line} as an observer"),
        (PlanKind::New, true) => format!("would add server {id} at {line} as an observer"),
        (PlanKind::Returning, false) => format!("added server {id} at {line} again, as an observer"),
        (PlanKind::Returning, true) => format!("would add server {id} at {line} again, as an observer"),
        (PlanKind::Moved, false) => format!("moved server {id} to {line}{clients}"),
        (PlanKind::Moved, true) => format!("would move server {id} to {line}{clients}"),
    }
}

fn advise_new_host(report: &mut MemberReport, outcome: &AddOutcome, cfg: &ZooCfg) {
    let PlannedLine { id, line, .. } = &outcome.plan;
    let Some(old) = lines_of(&outcome.before).remove(id) else { return };
    if old.host == line.host {
        return;
    }

    if !outcome.is_running {
        report.note(format!("If {} is another machine, never start it again: it has the same id.", old.host));
    }
    if cfg.quorum_security.connects_with_tls {
        let host = &line.host;
        report.note(format!("Its certificate must name {host}. Run there:  zebu cert renew --host-name {host}"));
    }
}

/// `--own-host` may have changed the address that the servers of earlier commands were given.
fn tell_new_own_address(report: &mut MemberReport, outcome: &AddOutcome, cfg: &ZooCfg) {
    let mut earlier = lines_of(&cfg.ensemble);
    let Some(own) = lines_of(&outcome.after).remove(&cfg.id) else { return };
    if earlier.remove(&cfg.id).as_ref() == Some(&own) {
        return;
    }

    report.say(format!("the new address of server {} is {own}", cfg.id));
    earlier.remove(&outcome.plan.id);
    for id in earlier.keys() {
        report.note(format!(
            "The join file of server {id} has this server's old address. Repeat its `zebu member add`, and use the new file."
        ));
    }
}

fn advise_restart(report: &mut MemberReport, cfg: &ZooCfg, who: &Who) {
    if *who == Who::Anonymous && !cfg.access.skip_acl {
        report.note(
            "`zebu member promote` needs the login of a superuser. If this server has none, set one up before its \
             restart; see docs/configuration.md#access-control."
                .into(),
        );
    }
    let command = if is_in_default_dir(&cfg.file) { ":  systemctl restart zebu" } else { "." };
    report.note(format!(
        "The standalone server of {} must be restarted once to become a member{command}",
        cfg.file.display()
    ));
}

async fn advise_setup(report: &mut MemberReport, outcome: &AddOutcome, cfg: &ZooCfg) {
    let AddOutcome { plan, after, handover: Some(Handover { output, .. }), is_running, .. } = outcome else { return };
    if *is_running {
        report.note("That server is running. Stop it for good before another machine takes its place.".into());
    }

    if plan.kind == PlanKind::Moved && !is_running {
        report.note(
            "If the server keeps its files, it needs no setup. Repeat this command with its own zoo.cfg instead, and \
             start it."
                .into(),
        );
    }

    let setup = Setup::of(plan.id, &plan.line, after, cfg).await;
    report.note(match plan.kind {
        PlanKind::Returning => setup.after_removal(output),
        PlanKind::Listed | PlanKind::New | PlanKind::Moved => setup.first_time(output),
    });
}
