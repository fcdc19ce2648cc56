//! The client with a minimal server and with real ones, to test the sockets.

use super::*;
use bytes::{Bytes, BytesMut};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use zebu_client::client::{ClientEvent, ClientState, Credential, Ending, RequestError};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::SessionId;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::client::{ConnectRequest, ConnectResponse, RequestHeader, Response, reply_frame, xid};
use zebu_protocol::wire::frame::split_frame;

pub(crate) async fn frame(stream: &mut TcpStream, buffer: &mut BytesMut) -> Option<Bytes> {
    loop {
        if let Some(frame) = split_frame(buffer, 1 << 20).unwrap() {
            return Some(frame);
        }
        if stream.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}

/// Serves one connection with session 5. Every request gets an empty response. If `lost`, the connection is closed at the
/// first request instead.
async fn serve(listener: &TcpListener, lost: bool) -> ConnectRequest {
    let (mut stream, _) = listener.accept().await.unwrap();
    let mut buffer = BytesMut::new();
    let hello = ConnectRequest::decode(frame(&mut stream, &mut buffer).await.unwrap()).unwrap();
    let passwd = Bytes::from_static(&[1; 16]);
    let welcome = ConnectResponse { timeout_ms: 4000, session: SessionId(5), passwd, read_only: Some(false) };
    stream.write_all(&welcome.frame()).await.unwrap();
    while let Some(payload) = frame(&mut stream, &mut buffer).await {
        let (header, _) = RequestHeader::decode(payload).unwrap();
        if lost && header.xid > 0 {
            break;
        }
        stream.write_all(&reply_frame(header.xid, Zxid(1), &Ok(Response::Empty))).await.unwrap();
    }
    hello
}

pub(crate) async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

pub(crate) fn options(to: &str) -> ClientOptions {
    ClientOptions {
        first: None,
        to: to.parse().unwrap(),
        timeout: Duration::from_secs(4),
        read_only: false,
        credentials: Vec::new(),
        sasl: None,
        tls: None,
    }
}

fn delete() -> Request {
    Request::Delete { path: "/a".into(), version: -1 }
}

#[tokio::test]
async fn a_session_continues_on_another_server() {
    let ((first, one), (second, two)) = (listen().await, listen().await);
    let (client, mut events) = start(options(&format!("{one},{two}")));
    let server = async {
        let mut hellos = Vec::new();
        // Whichever is dialed first loses the request.
        tokio::select! {
            hello = serve(&first, true) => { hellos.push(hello); hellos.push(serve(&second, false).await); }
            hello = serve(&second, true) => { hellos.push(hello); hellos.push(serve(&first, false).await); }
        }
        hellos
    };
    let asking = async move {
        assert_eq!(client.request(delete()).await, Err(RequestError::Lost));
        assert_eq!(client.request(delete()).await, Ok((Zxid(1), Response::Empty)));
        assert_eq!(client.status().session, Some(SessionId(5)));
        client.close(Duration::from_secs(5)).await;
        assert_eq!(client.status().state, ClientState::Closed);
        assert_eq!(client.request(delete()).await, Err(RequestError::Over(Ending::Closed)));
    };
    let (hellos, ()) = tokio::join!(server, asking);
    assert_eq!(hellos.iter().map(|hello| hello.session.0).collect::<Vec<_>>(), [0, 5]);
    let mut seen = Vec::new();
    while let Some(Incoming::Event(event)) = events.recv().await {
        seen.push(match event {
            ClientEvent::Connected { fresh: true, .. } => "opened",
            ClientEvent::Connected { fresh: false, .. } => "resumed",
            ClientEvent::Disconnected => "lost",
            ClientEvent::Over(Ending::Closed) => "closed",
            _ => "other",
        });
    }
    assert_eq!(seen, ["opened", "lost", "resumed", "closed"]);
}

#[tokio::test]
async fn authentication_returns_the_servers_decision() {
    let (listener, address) = listen().await;
    let (client, _events) = start(options(&address));
    let server = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut buffer = BytesMut::new();
        frame(&mut stream, &mut buffer).await.unwrap();
        let passwd = Bytes::from_static(&[1; 16]);
        let welcome = ConnectResponse { timeout_ms: 4000, session: SessionId(5), passwd, read_only: Some(false) };
        stream.write_all(&welcome.frame()).await.unwrap();
        for outcome in [Ok(Response::Empty), Ok(Response::Empty), Err(ZkError::AuthFailed)] {
            let (header, _) = RequestHeader::decode(frame(&mut stream, &mut buffer).await.unwrap()).unwrap();
            stream.write_all(&reply_frame(header.xid, Zxid(0), &outcome)).await.unwrap();
            if outcome.is_err() {
                assert_eq!(header.xid, xid::AUTH);
            }
        }
    };
    let asking = async {
        client.request(delete()).await.unwrap();
        let credential = |text: &'static str| Credential { scheme: "digest".into(), auth: Some(text.into()) };
        assert_eq!(client.authenticate(credential("a:b")).await, Ok(()));
        let refused = RequestError::Over(Ending::AuthFailed);
        assert_eq!(client.authenticate(credential("c:d")).await, Err(refused));
        assert_eq!(client.request(delete()).await, Err(refused));
    };
    tokio::join!(server, asking);
}

#[tokio::test]
async fn the_status_says_why_a_server_cant_be_used() {
    let (listener, address) = listen().await;
    drop(listener);
    let (client, _events) = start(options(&address));
    assert_eq!(client.request(delete()).await, Err(RequestError::NotServed));
    let connect_errors = client.status().connect_errors;
    assert!(
        connect_errors.len() == 1 && connect_errors[0].contains(&address) && connect_errors[0].contains("refused"),
        "{connect_errors:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_and_its_ephemeral_znode_survive_a_rolling_restart() {
    let mut ensemble = zebu_server::Ensemble::start(3).unwrap();
    let (client, _events) =
        start(ClientOptions { timeout: Duration::from_secs(40), ..options(&ensemble.connect_string()) });
    let request = |text| client.request(zebu_client::client::command_line::parse(text).unwrap());
    request("create -e /mine x").await.unwrap();

    for id in 1..=3 {
        ensemble.restart(id).unwrap();
    }

    let mut response = request("get /mine").await;
    while response == Err(RequestError::Lost) {
        response = request("get /mine").await;
    }
    assert!(matches!(&response, Ok((_, Response::Data(Some(data), _))) if data == "x"), "{response:?}");
}
