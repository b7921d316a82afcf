//! What Trial itself serves on a port of a system: a stub or a registry.

use super::exchanges::{Notice, Stubbed};
use super::registry::Registry;
use super::stub::Stub;
use crate::gateway::http::response;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use kafka::collections::SortedSet;
use simulator::base::part_name::PartName;
use std::cell::RefCell;
use std::rc::Rc;

/// The largest body of a request, in bytes.
const LARGEST_BODY: usize = 16 << 20;

/// The most different warnings of one stub or registry.
const MOST_WARNINGS: usize = 5;

#[derive(Clone, Debug)]
pub(crate) enum Served {
    Stub(Stub),
    Registry(Registry),
}

/// A stub or a registry with its state, which all its connections share.
pub(super) struct Shared {
    name: PartName,
    served: RefCell<Served>,
    notices: RefCell<Vec<Notice>>,
    warnings: RefCell<SortedSet<String>>,
}

impl Shared {
    pub fn new(name: PartName, served: Served) -> Shared {
        Shared { name, served: served.into(), notices: RefCell::default(), warnings: RefCell::default() }
    }

    pub fn take_notices(&self) -> Vec<Notice> {
        self.notices.take()
    }

    pub async fn answer(self: Rc<Shared>, request: Request<Incoming>) -> Response<Full<Bytes>> {
        let (head, body) = request.into_parts();
        let answer = match Limited::new(body, LARGEST_BODY).collect().await {
            Ok(body) => self.answer_whole(&Request::from_parts(head, body.to_bytes())),
            Err(error) if error.is::<http_body_util::LengthLimitError>() => {
                self.warn(&format!("has refused a body of more than {} MiB", LARGEST_BODY >> 20));
                response(StatusCode::PAYLOAD_TOO_LARGE, "")
            }
            Err(_) => response(StatusCode::BAD_REQUEST, ""),
        };
        answer.map(Full::new)
    }

    fn answer_whole(&self, request: &Request<Bytes>) -> Response<Bytes> {
        let mut warn = |warning: String| self.warn(&warning);
        match &mut *self.served.borrow_mut() {
            Served::Registry(registry) => registry.answer(request, &mut warn),
            Served::Stub(stub) => {
                let (answer, effect) = stub.answer(request, &mut warn);
                if let Some(ids) = effect {
                    let body = String::from_utf8_lossy(request.body()).into_owned();
                    self.notices.borrow_mut().push(Notice::Stubbed(Stubbed { stub: self.name, ids, body }));
                }
                answer
            }
        }
    }

    /// Reports a predicate about the stub or the registry, unless that was done before.
    pub fn warn(&self, warning: &str) {
        let mut earlier = self.warnings.borrow_mut();
        if earlier.len() < MOST_WARNINGS && earlier.insert(warning.to_owned()) {
            self.notices.borrow_mut().push(Notice::Warning(format!("{} {warning}", self.name)));
        }
    }
}
