//! Makes a client send `reconfig` requests, which change the members at runtime. It authenticates as the superuser
//! first.

use crate::sim::CommandError;
use crate::sim::clients::{ClientDriver, Clients};
use crate::sim::command::{ClientId, OPERATOR};
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use crate::sim::spec::{SUPERUSER, WorldSpec};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_client::client::Credential;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;

/// A request with this version changes whichever configuration is current.
const ANY_VERSION: i64 = -1;

impl Clients {
    pub fn check_reconfig(
        &self,
        cx: &Context,
        processes: &Processes,
        client: ClientId,
        servers: impl Iterator<Item = ServerId>,
    ) -> Result<(), CommandError> {
        if !cx.options.spec.reconfig {
            return Err(CommandError::FixedMembers);
        }
        self.check_awake(client)?;
        for server in servers {
            processes.known(server)?;
        }
        Ok(())
    }

    /// The operator's client asks for these members. It connects to `server` if it has no session.
    pub fn request_members(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        server: ServerId,
        members: &Ensemble,
    ) {
        if self.is_over(OPERATOR) {
            self.connect(cx, net, OPERATOR, server);
        }
        let members = members.lines().trim_end().replace('\n', ",");
        self.driver(cx, net, processes, OPERATOR).ask_for_members(members);
    }
}

impl ClientDriver<'_> {
    pub fn reconfig(&mut self, join: &[(ServerId, MemberKind)], leave: &[ServerId]) {
        let joining = unless_empty(server_lines(join));
        let leaving = unless_empty(leave.iter().map(ToString::to_string).collect::<Vec<_>>().join(","));
        self.ask_as_superuser(Request::Reconfig { joining, leaving, members: None, config: ANY_VERSION });
    }

    pub fn replace_members(&mut self, members: &[(ServerId, MemberKind)]) {
        self.ask_for_members(server_lines(members));
    }

    fn ask_for_members(&mut self, lines: String) {
        let members = Some(lines);
        self.ask_as_superuser(Request::Reconfig { joining: None, leaving: None, members, config: ANY_VERSION });
    }

    fn ask_as_superuser(&mut self, request: Request) {
        self.authenticate(Credential { scheme: "digest".into(), auth: Some(Bytes::from_static(SUPERUSER.as_bytes())) });
        self.request(request, None);
    }
}

fn server_lines(members: &[(ServerId, MemberKind)]) -> String {
    let line = |(id, kind): &(ServerId, MemberKind)| format!("server.{id}={}", WorldSpec::member(*id, *kind, true));
    members.iter().map(line).collect::<Vec<_>>().join(",")
}

fn unless_empty(list: String) -> Option<String> {
    if list.is_empty() { None } else { Some(list) }
}
