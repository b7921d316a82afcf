//! The routes of the control API: from an HTTP request to a call.

use super::call::{Answer, Call, Caller, Query};
use crate::access::Access;
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{ALLOW, HeaderValue};
use hyper::{Method, Request, StatusCode};
use std::cell::{Cell, RefCell};
use std::task::Poll;
use std::time::Duration;
use tokio::sync::oneshot;
use tracing::debug;

/// The largest body of a request, in bytes.
const LARGEST_BODY: usize = 1 << 20;

/// The time within which a new connection must send the headers of a request, and a body must follow its headers.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

const ROUTES: &str =
    "POST /steps, /report and /reset, and GET /state, /verdict, /story, /view and /openapi.json";

/// What all connections of the control API share.
pub(super) struct Api {
    access: Access,
    /// The calls that the gateway has not taken yet.
    pub calls: RefCell<Vec<(Call, Caller)>>,
    /// The time by which timeouts are measured. After each change, all connections must be polled.
    pub now: Cell<Duration>,
}

impl Api {
    pub fn new(access: Access) -> Api {
        Api { access, calls: RefCell::default(), now: Cell::default() }
    }

    /// Returns the answer to a request whose caller may not use the API.
    pub fn refusal(&self, request: &Request<Incoming>) -> Option<Answer> {
        let (status, message) = self.access.check(request.method(), request.headers()).err()?;
        Some(Answer::error(status, message))
    }

    /// Answers a request that has no [`Api::refusal`].
    pub async fn answer(&self, request: Request<Incoming>) -> Result<Answer, Answer> {
        let (head, body) = request.into_parts();
        // hyper leaves out the body of a response to HEAD.
        let method = if head.method == Method::HEAD { Method::GET } else { head.method };
        let call = match (&method, head.uri.path()) {
            (&Method::POST, "/steps") => Call::Steps(self.text(body).await?),
            (&Method::POST, "/report") => Call::Report(self.text(body).await?),
            (&Method::POST, "/reset") => self.text(body).await.map(|_| Call::Reset)?,
            (&Method::GET, "/state") => Call::Get(Query::State),
            (&Method::GET, "/verdict") => Call::Get(Query::Verdict),
            (&Method::GET, "/story") => Call::Get(Query::Story),
            (&Method::GET, "/view") => Call::Get(Query::View),
            (&Method::GET, "/openapi.json") => {
                return Ok(Answer::of("application/json", include_str!("openapi.json")));
            }
            (_, "/steps" | "/report" | "/reset") => return Err(wrong_method("POST")),
            (_, "/state" | "/verdict" | "/story" | "/view" | "/openapi.json") => {
                return Err(wrong_method("GET, HEAD"));
            }
            _ => {
                return Err(Answer::error(
                    StatusCode::NOT_FOUND,
                    &format!("there is no such route; there are {ROUTES}"),
                ));
            }
        };
        // The path is that of a route here. A body may have secrets, so it is not logged.
        debug!(%method, path = head.uri.path(), "a call of the control API");
        let (caller, answer) = oneshot::channel();
        self.calls.borrow_mut().push((call, caller));
        let ended = |_| {
            Answer::error(
                StatusCode::SERVICE_UNAVAILABLE,
                "the cluster was reset or stopped before the call completed",
            )
        };
        answer.await.map_err(ended)
    }

    async fn text(&self, body: Incoming) -> Result<String, Answer> {
        let deadline = self.now.get() + REQUEST_TIMEOUT;
        let timeout =
            std::future::poll_fn(|_| if self.now.get() > deadline { Poll::Ready(()) } else { Poll::Pending });
        let bytes = tokio::select! {
            biased;
            bytes = Limited::new(body, LARGEST_BODY).collect() => bytes,
            () = timeout => return Err(Answer::error(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time")),
        };
        let too_large = |_| {
            Answer::error(
                StatusCode::PAYLOAD_TOO_LARGE,
                "the body is incomplete, or larger than the limit of 1 MiB",
            )
        };
        String::from_utf8(bytes.map_err(too_large)?.to_bytes().into())
            .map_err(|_| Answer::error(StatusCode::BAD_REQUEST, "the body is not UTF-8"))
    }
}

fn wrong_method(allowed: &'static str) -> Answer {
    let mut answer =
        Answer::error(StatusCode::METHOD_NOT_ALLOWED, &format!("this route takes only {allowed}"));
    answer.0.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
    answer
}
