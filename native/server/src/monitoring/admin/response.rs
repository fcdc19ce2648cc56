//! Responses in the format of Apache's AdminServer.

use super::json::{self, Pairs};
use crate::monitoring::introspection::NOT_SERVING;
use axum::body::Body;
use axum::http::{HeaderValue, Response, StatusCode, header};
use serde::Serialize;
use zebu_live::admin_error::ErrorResponse;
use zebu_protocol::space::Resource;

/// A successful response: the fields, then `command` and `error`.
#[derive(Serialize)]
struct Success<'a, T> {
    #[serde(flatten)]
    fields: &'a T,
    command: &'a str,
    error: Option<&'a str>,
}

/// A successful response with fields.
pub fn success(command: &str, fields: &impl Serialize) -> Response<Body> {
    long_success(command, fields, 0)
}

/// Like `success`, but allocates `capacity` bytes for the text in advance.
pub fn long_success(command: &str, fields: &impl Serialize, capacity: usize) -> Response<Body> {
    respond(StatusCode::OK, json::text_with_capacity(&Success { fields, command, error: None }, capacity))
}

/// An error response from the dispatcher.
pub fn failure(command: &str, status: StatusCode, what: &str) -> Response<Body> {
    respond(status, json::text(&Pairs(vec![("command", command), ("error", what)])))
}

/// Like `failure`, with the fields that tell a program the cause.
pub fn explained_failure(command: &str, status: StatusCode, error: &ErrorResponse) -> Response<Body> {
    #[derive(Serialize)]
    struct Failure<'a> {
        command: &'a str,
        #[serde(flatten)]
        error: &'a ErrorResponse,
    }
    respond(status, json::text(&Failure { command, error }))
}

/// The error response of a server that serves no clients. If the server has stepped aside for a lack of disk or memory,
/// `aside` is that resource, and the response names it.
pub fn not_serving(command: &str, aside: Option<Resource>) -> Response<Body> {
    let Some(resource) = aside else { return failure(command, StatusCode::OK, NOT_SERVING) };
    let lacking = resource.to_string();
    let fields = Pairs(vec![("command", command), ("error", NOT_SERVING), ("stepped_aside", &lacking)]);
    respond(StatusCode::OK, json::text(&fields))
}

/// An error response from the command itself. Apache writes its fields in the other order.
pub fn refusal(command: &str, what: &str) -> Response<Body> {
    respond(StatusCode::OK, json::text(&Pairs(vec![("error", what), ("command", command)])))
}

fn respond(status: StatusCode, text: Vec<u8>) -> Response<Body> {
    let mut response = Response::new(text.into());
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn responses_have_apaches_format() {
        let body = |response: Response<Body>| async {
            let bytes = axum::body::to_bytes(response.into_body(), 1 << 16).await.expect("a body");
            String::from_utf8(bytes.into()).expect("text")
        };
        let nothing = Pairs::<&str, ()>(Vec::new());
        assert_eq!(body(success("ruok", &nothing)).await, "{\n  \"command\" : \"ruok\",\n  \"error\" : null\n}");
        let fields = Pairs(vec![("tracemask", 306)]);
        assert_eq!(
            body(success("get_trace_mask", &fields)).await,
            "{\n  \"tracemask\" : 306,\n  \"command\" : \"get_trace_mask\",\n  \"error\" : null\n}"
        );
        assert_eq!(
            body(failure("nosuch", StatusCode::OK, "Unknown command: nosuch")).await,
            "{\n  \"command\" : \"nosuch\",\n  \"error\" : \"Unknown command: nosuch\"\n}"
        );
        assert_eq!(
            body(refusal("leader", "server is not initialized")).await,
            "{\n  \"error\" : \"server is not initialized\",\n  \"command\" : \"leader\"\n}"
        );
    }
}
