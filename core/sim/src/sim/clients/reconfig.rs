//! Changes the configuration at runtime: new servers, and a superuser's requests.

use crate::sim::CommandError;
use crate::sim::clients::Clients;
use crate::sim::command::{ClientId, MemberList, OPERATOR};
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use crate::sim::spec::{SUPERUSER, WorldSpec};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_client::client::Credential;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;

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

    pub fn reconfig(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        join: &[(ServerId, MemberKind)],
        leave: &[ServerId],
    ) {
        let leaving: Vec<String> = leave.iter().map(ToString::to_string).collect();
        let some = |list: String| Some(list).filter(|list| !list.is_empty());
        let (joining, leaving) = (some(list(join)), some(leaving.join(",")));
        self.ask_as_superuser(
            cx,
            net,
            processes,
            client,
            Request::Reconfig { joining, leaving, members: None, config: -1 },
        );
    }

    pub fn replace_members(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        members: &[(ServerId, MemberKind)],
    ) {
        let members = Some(list(members));
        self.ask_as_superuser(
            cx,
            net,
            processes,
            client,
            Request::Reconfig { joining: None, leaving: None, members, config: -1 },
        );
    }

    fn ask_as_superuser(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        client: ClientId,
        request: Request,
    ) {
        self.authenticate(
            cx,
            net,
            processes,
            client,
            Credential { scheme: "digest".into(), auth: Some(Bytes::from_static(SUPERUSER.as_bytes())) },
        );
        self.request(cx, net, processes, client, request, None);
    }

    pub fn request_members(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        server: ServerId,
        list: &MemberList,
    ) {
        if self.is_over(OPERATOR) {
            self.connect(cx, net, OPERATOR, server);
        }
        let members = Some(list.ensemble(&cx.options.spec).lines().trim_end().replace('\n', ","));
        self.ask_as_superuser(
            cx,
            net,
            processes,
            OPERATOR,
            Request::Reconfig { joining: None, leaving: None, members, config: -1 },
        );
    }
}

fn list(members: &[(ServerId, MemberKind)]) -> String {
    let line = |(id, kind): &(ServerId, MemberKind)| format!("server.{id}={}", WorldSpec::member(*id, *kind, true));
    members.iter().map(line).collect::<Vec<_>>().join(",")
}
