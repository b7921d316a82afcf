//! Answers one HTTP request of the playground's pages.

use super::work::{Lines, Workers};
use crate::access::Access;
use crate::commands::playground::files;
use crate::input::secrets::without_secrets;
use bytes::Bytes;
use http_body_util::{BodyExt, Either, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use std::path::PathBuf;
use std::sync::Arc;

/// The largest request, which contains a scenario file.
const MOST_BYTES: usize = 4 << 20;

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";

type Body = Either<Full<Bytes>, Lines>;

/// The scenario file that the user has named.
pub struct GivenFile {
    pub path: PathBuf,
    /// The file as it was when the command started.
    pub source: Arc<Source>,
}

impl GivenFile {
    /// Returns the name and the text of the file. It is read again, so that reloading the page shows an edit. A pipe
    /// cannot be read twice.
    fn json(&self) -> Value {
        let edited = self.path.is_file().then(|| Source::read(&self.path));
        match edited.unwrap_or_else(|| Ok(Arc::clone(&self.source))) {
            Ok(source) => json!({ "name": source.name, "text": without_secrets(&source.text) }),
            Err(problem) => json!({ "error": problem.what }),
        }
    }
}

pub(super) struct Routes {
    access: Access,
    file: Option<GivenFile>,
    workers: Workers,
}

impl Routes {
    pub fn new(file: Option<GivenFile>) -> Routes {
        let access = Access { advertised: "localhost".to_owned(), token: None };
        Routes { access, file, workers: Workers::new() }
    }

    pub async fn respond(&self, request: Request<Incoming>) -> Response<Body> {
        let mut response = match self.access.check(request.method(), request.headers()) {
            Ok(()) => self.route(request).await,
            Err((status, message)) => whole(status, TEXT, message),
        };
        let headers = response.headers_mut();
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("frame-ancestors 'self'"));
        response
    }

    async fn route(&self, request: Request<Incoming>) -> Response<Body> {
        let path = request.uri().path().to_owned();
        match (request.method(), path.as_str()) {
            (&Method::POST, "/play/ask") => self.ask(request.into_body()).await,
            (&Method::GET | &Method::HEAD, "/" | "/play") => {
                let mut response = whole(StatusCode::FOUND, TEXT, "");
                response.headers_mut().insert(header::LOCATION, HeaderValue::from_static("/play/"));
                response
            }
            (&Method::GET | &Method::HEAD, "/play/start.json") => whole(
                StatusCode::OK,
                JSON,
                self.file.as_ref().map_or(Value::Null, GivenFile::json).to_string(),
            ),
            (&Method::GET | &Method::HEAD, "/play/") => self.file("play/index.html").await,
            (&Method::GET | &Method::HEAD, path) => self.file(path.trim_start_matches('/')).await,
            _ => whole(StatusCode::METHOD_NOT_ALLOWED, TEXT, "expected GET, or POST to /play/ask"),
        }
    }

    async fn ask(&self, body: Incoming) -> Response<Body> {
        let Ok(body) = Limited::new(body, MOST_BYTES).collect().await else {
            let message = format!("a request may have at most {} MB", MOST_BYTES >> 20);
            return whole(StatusCode::PAYLOAD_TOO_LARGE, TEXT, message);
        };
        let question = String::from_utf8_lossy(&body.to_bytes()).into_owned();
        let lines = self.workers.ask(question).await;
        with_type(StatusCode::OK, "application/x-ndjson", Either::Right(lines))
    }

    async fn file(&self, path: &str) -> Response<Body> {
        let media_type = match path.rsplit_once('.') {
            Some((_, "html")) => "text/html; charset=utf-8",
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "json")) => JSON,
            _ => TEXT,
        };
        if let Some(text) = files::written(path) {
            return whole(StatusCode::OK, media_type, text);
        }
        let path = path.to_owned();
        match self.workers.run(move || files::file(&path)).await {
            Ok(Some(text)) => whole(StatusCode::OK, media_type, text),
            Ok(None) => {
                whole(StatusCode::NOT_FOUND, TEXT, "there is no such page; the playground is at /play/")
            }
            Err(problem) => whole(StatusCode::INTERNAL_SERVER_ERROR, TEXT, problem.render(false)),
        }
    }
}

fn whole(status: StatusCode, media_type: &'static str, body: impl Into<Bytes>) -> Response<Body> {
    with_type(status, media_type, Either::Left(Full::new(body.into())))
}

fn with_type(status: StatusCode, media_type: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}
