//! Looks for mistakes in a command before it is sent. A command that is not valid has none: it fails when it runs.

use super::failure::Failure;
use super::members::Change;
use super::mistakes::{self, Mistake};
use super::parse::Parsed;
use super::session::{Session, check_path};
use super::table::CommandName;
use zebu_client::client::access;
use zebu_protocol::config::Ensemble;
use zebu_protocol::tree::path;

impl Session {
    /// `is_superuser` says that the session is known to pass every ACL.
    ///
    /// # Errors
    /// No server tells the present members, which a `reconfig` is compared with.
    pub(super) async fn review(&self, parsed: &Parsed, is_superuser: bool) -> Result<Vec<Mistake>, Failure> {
        let (name, path) = (parsed.command.name, parsed.first());
        if name == CommandName::Reconfig {
            return self.review_reconfig(parsed).await;
        }
        if check_path(path, name == CommandName::Create).is_err() {
            return Ok(Vec::new());
        }

        let mut found = Vec::new();
        if let Some(Ok(acl)) = parsed.named("acl").map(access::parse) {
            found.extend(mistakes::in_entries(&acl));
            // A new znode can be deleted whatever its ACL is, and one that nobody may change is an ordinary wish.
            if name == CommandName::SetAcl && !is_superuser && !mistakes::has_admin(&acl) {
                found.push(Mistake::NoAdmin);
            }
        }
        if name == CommandName::DeleteAll {
            found.extend(mistakes::in_deletion(path, &self.whole(path)));
        }
        if name == CommandName::Set && self.whole(path) == path::CONFIG {
            found.push(Mistake::OverwritesMembers);
        }
        Ok(found)
    }

    /// The leader itself refuses a change that would cost the quorum.
    async fn review_reconfig(&self, parsed: &Parsed) -> Result<Vec<Mistake>, Failure> {
        let Ok(change) = Change::of(parsed) else { return Ok(Vec::new()) };
        let present = match self.configuration(false).await {
            Ok((text, _)) => Ensemble::parse(&text),
            // The ACL may allow a change, but no reading.
            Err(Failure::Refused(..)) => return Ok(Vec::new()),
            Err(failure) => return Err(failure),
        };
        let Ok(present) = present else { return Ok(Vec::new()) };
        let Ok(next) = change.applied_to(&present) else { return Ok(Vec::new()) };

        let mut found = mistakes::in_ports(&present, &next);
        let has_several = next.members().count() > 1;
        for (id, member) in next.members() {
            // A server may show itself with a wildcard, while the others know its name.
            let is_in_request = change.is_whole_list() || present.member(id) != Some(member);
            if has_several && is_in_request && mistakes::has_wildcard_host(member) {
                found.push(Mistake::WildcardHost(id));
            }
        }
        Ok(found)
    }
}
