//! `zebu status --wait`: asks again until the answer is yes.

use super::can_stop::{CanStop, QuestionError};
use super::question::{Asker, Question, Reply};
use super::row::{self, Row};
use super::{health, summary};
use crate::client::roster::{Presence, Roster};
use crate::client::server_status::StatusError;
use crate::output::say_error;
use std::pin::pin;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};
use zebu_live::health::{Answer, Concern, ServerConcern, StopVerdict};
use zebu_protocol::id::ServerId;

/// The time between two questions.
const PAUSE: Duration = Duration::from_millis(500);

/// For so long, nothing is said about the waiting.
const QUIET: Duration = Duration::from_secs(2);

/// An obstacle that needs the user ends the waiting after this time. It may briefly appear while a server restarts.
const GRACE: Duration = Duration::from_secs(10);

const LIST_ALL: &str = "give the client addresses of all members, on a host that reaches them";

const REPAIR: &str = "first find out whose data is right";

/// Why the answer is not yes.
struct StatusObstacle {
    /// It continues "waiting for".
    text: String,
    /// What the user must do, if waiting hardly helps.
    remedy: Option<&'static str>,
}

/// Tells the user what the command waits for, when that has changed.
struct WaitProgress {
    quiet_until: Instant,
    awaited: String,
    is_said: bool,
}

/// Returns the first reply that is yes or can't change, or the last one within `limit`.
///
/// # Errors
/// The server to stop is no member, or the servers belong to different ensembles.
pub async fn until_yes(mut asker: Asker<'_>, limit: Duration) -> Result<Reply, QuestionError> {
    let began = Instant::now();
    let mut progress =
        WaitProgress { quiet_until: began + QUIET, awaited: "the servers' answers".into(), is_said: false };
    let mut hopeful_at = began;

    loop {
        let reply = match progress.during(asker.ask()).await {
            // A server that has just started may have been found at another address than the given one.
            Err(QuestionError::UnknownAddress(_)) if hopeful_at.elapsed() < GRACE.min(limit) => {
                sleep(PAUSE).await;
                continue;
            }
            reply => reply?,
        };
        if reply.answer == Answer::Yes || reply.can_stop.as_ref().is_some_and(|can_stop| can_stop.is_lasting) {
            return Ok(reply);
        }
        // An idle ensemble of Apache's servers would never show that its disks work.
        if !asker.inquiry.probes && reply.can_stop.as_ref().is_some_and(CanStop::needs_write) {
            asker.inquiry.probes = true;
            continue;
        }

        // Unlike a failed handshake, this doesn't come from a restart.
        if let Some(server) = reply.roster.given.iter().find(|server| server.status == Err(StatusError::ExpectsTls)) {
            say_error!("zebu status: {} expects TLS, so waiting won't help", server.address);
            return Ok(reply);
        }

        let StatusObstacle { text, remedy } = obstacle(asker.question, &reply);
        match remedy {
            None => hopeful_at = Instant::now(),
            Some(remedy) if hopeful_at.elapsed() >= GRACE => {
                say_error!("zebu status: stopped waiting for {text}. Waiting won't help; {remedy}");
                return Ok(reply);
            }
            Some(_) => {}
        }
        if began.elapsed() >= limit {
            say_error!("zebu status: gave up after {} s of waiting for {text}", limit.as_secs());
            return Ok(reply);
        }

        // Otherwise a mistake in the options would only be named when the time is over.
        if !health::has_any_answer(&reply.roster)
            && let Some(advice) = asker.inquiry.route.advice()
        {
            progress.wait_for(format!("{text}; {advice}"));
        } else {
            progress.wait_for(text);
        }
        progress.during(sleep(PAUSE)).await;
    }
}

impl WaitProgress {
    fn wait_for(&mut self, awaited: String) {
        if awaited != self.awaited {
            self.awaited = awaited;
            self.is_said = false;
        }
    }

    /// Awaits `work`, and speaks meanwhile if it is time.
    async fn during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        if !self.is_said {
            if let Ok(result) = timeout_at(self.quiet_until, &mut work).await {
                return result;
            }
            say_error!("zebu status: waiting for {}", self.awaited);
            self.is_said = true;
        }
        work.await
    }
}

fn obstacle(question: Question<'_>, reply: &Reply) -> StatusObstacle {
    let roster = &reply.roster;
    if let Some(mistake) = mistaken_address(roster) {
        return mistake;
    }
    if let Some(can_stop) = &reply.can_stop {
        let remedy = if can_stop.has_objection() { Some(REPAIR) } else { remedy_for(&can_stop.verdict, roster) };
        return StatusObstacle { text: format!("a yes: {}", can_stop.reason()), remedy };
    }
    if reply.answer == Answer::Unknown && roster.ensemble.is_none() {
        let remedy = "give a zoo.cfg or all addresses, or add conf to 4lw.commands.whitelist";
        return StatusObstacle { text: "a server that tells the members".into(), remedy: Some(remedy) };
    }

    let rows = row::all(roster);
    if let Some(row) = rows.iter().find(|row| row.is_outsider) {
        let remedy = Some("add it to the ensemble, or ask a member");
        return StatusObstacle { text: format!("{} (it is no member)", row.name), remedy };
    }

    let awaited: Vec<_> = rows.iter().filter_map(|row| awaited_server(question, row)).collect();
    let text = if awaited.is_empty() { summary_in_one_line(roster) } else { awaited.join(", and for ") };
    let is_stuck = reply.answer == Answer::Unknown && roster.unknown().iter().any(|id| is_out_of_reach(*id, roster));
    StatusObstacle { text, remedy: if is_stuck { Some(LIST_ALL) } else { None } }
}

/// Whether a member that doesn't answer here would not do so later either.
fn is_out_of_reach(id: ServerId, roster: &Roster) -> bool {
    roster.members.get(&id).is_some_and(|member| member.presence.has_contact()) || is_untraceable(id, roster)
}

/// Whether a member would not be found even if it served. The given servers have a leader, but can't tell the member's
/// client port, and its host allows no guess.
fn is_untraceable(id: ServerId, roster: &Roster) -> bool {
    let Some(member) = roster.members.get(&id) else { return false };
    let shares_host = roster.members.values().filter(|other| other.host == member.host).count() > 1;
    let is_told = roster.given.iter().any(|server| server.has_view);
    health::is_healthy(&roster.given) && !is_told && member.address.is_none() && shares_host
}

/// A given address at which something else answers, or TLS fails.
fn mistaken_address(roster: &Roster) -> Option<StatusObstacle> {
    for server in &roster.given {
        if let Err(error) = &server.status
            && error.is_mistake()
        {
            let remedy = Some("check the port and the certificates");
            return Some(StatusObstacle { text: format!("{} ({error})", server.address), remedy });
        }
    }
    None
}

/// What to do if the verdict lacks evidence from a member that waiting won't make answer here.
fn remedy_for(verdict: &StopVerdict, roster: &Roster) -> Option<&'static str> {
    let StopVerdict::Unchecked(findings) = verdict else { return None };
    let is_lasting = |finding: &ServerConcern| {
        matches!(finding.concern, Concern::NotFound | Concern::NoAnswer) && is_out_of_reach(finding.server, roster)
    };
    if findings.iter().any(is_lasting) { Some(LIST_ALL) } else { None }
}

/// `None` if the question doesn't wait for this server.
fn awaited_server(question: Question<'_>, row: &Row<'_>) -> Option<String> {
    let name = &row.name;
    if let Question::Alive = question {
        return if row.status.is_some_and(health::is_answer) {
            None
        } else {
            Some(format!("{name} ({})", row.trouble()))
        };
    }

    match row.status {
        Some(Ok(status)) if status.is_disk_hung => Some(format!("{name} (its disk hangs)")),
        Some(Ok(_)) if row.presence == Some(Presence::Idle) => {
            Some(format!("{name} ({})", StatusError::NotServing(None)))
        }
        Some(Ok(_)) => None,
        _ if !row.is_given && row.presence.is_some_and(Presence::is_present) => None,
        _ => Some(format!("{name} ({})", row.trouble())),
    }
}

fn summary_in_one_line(roster: &Roster) -> String {
    format!("a healthy ensemble: {}", summary::of(roster, true).trim_end().replace('\n', "; "))
}
