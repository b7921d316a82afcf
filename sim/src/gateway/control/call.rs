//! A call of the control API, and its answer.

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS};
use hyper::{Response, StatusCode};
use serde_json::json;
use tokio::sync::oneshot;

/// The receiver of the answer to one call. If it is dropped instead, the client gets the status 503.
pub(crate) type Caller = oneshot::Sender<Answer>;

/// A request that the owner of the cluster answers.
pub(crate) enum Call {
    Steps(String),
    Report(String),
    Reset,
    Get(Query),
}

#[derive(Copy, Clone)]
pub(crate) enum Query {
    State,
    Verdict,
    Story,
    View,
}

/// An HTTP response.
pub(crate) struct Answer(pub(super) Response<Full<Bytes>>);

impl Answer {
    pub fn of(content_type: &'static str, body: impl Into<Bytes>) -> Answer {
        let mut response = Response::new(Full::new(body.into()));
        let headers =
            [(CONTENT_TYPE, content_type), (X_CONTENT_TYPE_OPTIONS, "nosniff"), (CACHE_CONTROL, "no-store")];
        response.headers_mut().extend(headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
        Answer(response)
    }

    pub fn json(value: &impl serde::Serialize) -> Answer {
        Answer::of("application/json", serde_json::to_string(value).expect("the value is JSON") + "\n")
    }

    /// The answer to a POST that has succeeded.
    pub fn done(warnings: &[String]) -> Answer {
        Answer::json(&json!({ "ok": true, "warnings": warnings }))
    }

    pub fn error(status: StatusCode, message: &str) -> Answer {
        let Answer(mut response) = Answer::json(&json!({ "ok": false, "error": message }));
        *response.status_mut() = status;
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        Answer(response)
    }

    /// Sends the answer, unless its caller has disconnected.
    pub fn send(self, caller: Caller) {
        caller.send(self).ok();
    }
}
