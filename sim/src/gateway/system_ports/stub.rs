//! An HTTP server with fixed answers. The requests that it takes as effects are a store.

use super::listed::listed_ids;
use super::route::Route;
use crate::gateway::http::response;
use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use kafka::collections::SortedSet;
use simulator::base::layout::abbreviated;
use simulator::base::numeric_markers::NumericMarkers;
use simulator::history::accounts::external::field_of;
use std::str::FromStr;
use xxhash_rust::xxh3::xxh3_128;

/// The most characters of a path in a warning.
const LONGEST_PATH: usize = 80;

/// In the body and in the values of headers, `{id}` stands for the first id in the request.
#[derive(Clone, Debug)]
pub(crate) struct FixedAnswer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: String,
}

/// The part of a request by which a server recognizes a retry.
#[derive(Clone, Debug)]
pub(crate) enum IdempotencyKey {
    Header(HeaderName),
    /// A field of a JSON body. Dots separate the names of nested fields.
    Field(String),
}

impl Default for IdempotencyKey {
    fn default() -> IdempotencyKey {
        IdempotencyKey::Header(HeaderName::from_static("idempotency-key"))
    }
}

impl FromStr for IdempotencyKey {
    type Err = String;

    fn from_str(text: &str) -> Result<IdempotencyKey, String> {
        let key = match text.trim().split_once(':') {
            Some(("json", path)) if !path.split('.').any(str::is_empty) => {
                Some(IdempotencyKey::Field(path.to_owned()))
            }
            Some(("header", name)) => name.parse().ok().map(IdempotencyKey::Header),
            Some(_) => None,
            None => text.trim().parse().ok().map(IdempotencyKey::Header),
        };
        key.ok_or_else(|| format!("`{text}` is not a part of a request: expected header:NAME or json:FIELD"))
    }
}

impl IdempotencyKey {
    fn of(&self, request: &Request<Bytes>) -> Option<Vec<u8>> {
        match self {
            IdempotencyKey::Header(name) => Some(request.headers().get(name)?.as_bytes().to_vec()),
            IdempotencyKey::Field(path) => Some(field_of(request.body(), path)?.as_bytes().to_vec()),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Stub {
    /// The first route that matches gives the answer.
    answers: Vec<(Route, FixedAnswer)>,
    idempotency_key: IdempotencyKey,
    pub(super) numeric: NumericMarkers,
    /// The method, the path and the key of each effect so far that had a key.
    keys: SortedSet<(String, String, Vec<u8>)>,
    /// The method, the target, the ids and the hash of the body of each PUT and DELETE so far.
    replacements: SortedSet<(String, String, Vec<Box<str>>, u128)>,
}

impl FixedAnswer {
    pub fn ok(body: String) -> FixedAnswer {
        FixedAnswer { status: StatusCode::OK, headers: HeaderMap::new(), body }
    }

    fn response(&self, id: &str) -> Response<Bytes> {
        let body = self.body.replace("{id}", id);
        let is_json = serde_json::from_str::<serde::de::IgnoredAny>(&body).is_ok();
        let mut response = response(self.status, body);
        let kind = if is_json { "application/json" } else { "text/plain; charset=utf-8" };
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
        for (name, template) in &self.headers {
            let text = String::from_utf8_lossy(template.as_bytes()).replace("{id}", id);
            let value = HeaderValue::try_from(text).unwrap_or_else(|_| template.clone());
            response.headers_mut().insert(name, value);
        }
        response
    }
}

impl Stub {
    /// Without `answers`, every request gets an empty JSON object.
    pub fn new(mut answers: Vec<(Route, FixedAnswer)>, idempotency_key: IdempotencyKey) -> Stub {
        if answers.is_empty() {
            answers.push((Route::any(), FixedAnswer::ok("{}".to_owned())));
        }
        Stub {
            answers,
            idempotency_key,
            numeric: NumericMarkers::default(),
            keys: SortedSet::new(),
            replacements: SortedSet::new(),
        }
    }

    /// Returns the position of the answer for a request.
    fn find(&self, method: &Method, path: &str) -> Option<usize> {
        let first = |method: &Method| self.answers.iter().position(|(route, _)| route.matches(method, path));
        let has_head_route = |(route, _): &(Route, FixedAnswer)| {
            route.method == Some(Method::HEAD) && route.matches(method, path)
        };
        // HEAD gets the status and the headers of GET (RFC 9110, 9.3.2). hyper leaves the body out.
        if method == Method::HEAD && !self.answers.iter().any(has_head_route) {
            return first(&Method::GET);
        }
        first(method)
    }

    /// Returns the response, and the ids of the request if it is an effect.
    pub(super) fn answer(
        &mut self,
        request: &Request<Bytes>,
        warn: &mut dyn FnMut(String),
    ) -> (Response<Bytes>, Option<Vec<Box<str>>>) {
        let method = request.method();
        let path = request.uri().path();
        let target = request.uri().to_string();
        let headers = request.headers().values().map(HeaderValue::as_bytes);
        let ids = listed_ids(
            &[request.body(), target.as_bytes()].into_iter().chain(headers).collect::<Vec<_>>(),
            self.numeric,
        );
        let id = ids.iter().min().map_or("", |id| id);
        let Some(position) = self.find(method, path) else {
            let general = if id.is_empty() { path.to_owned() } else { path.replace(id, "{id}") };
            warn(format!(
                "has no answer for {method} {}, and has sent 404",
                abbreviated(&general, LONGEST_PATH)
            ));
            return (response(StatusCode::NOT_FOUND, ""), None);
        };
        let (route, answer) = &self.answers[position];
        // A service may look an id up before it writes, which is no second effect.
        let only_reads =
            self.answers.iter().all(|(route, _)| route.method.as_ref().is_some_and(Method::is_safe));
        let is_counted_read = only_reads && route.matches(method, path);
        let mut is_effect = answer.status.is_success() && (is_counted_read || !method.is_safe());
        if is_effect && let Some(key) = self.idempotency_key.of(request) {
            is_effect = self.keys.insert((method.to_string(), path.to_owned(), key));
        }
        // Repeating one of these has the effect of sending it once (RFC 9110, 9.2.2).
        if is_effect && matches!(*method, Method::PUT | Method::DELETE) {
            is_effect =
                self.replacements.insert((method.to_string(), target, ids.clone(), xxh3_128(request.body())));
        }
        (answer.response(id), is_effect.then_some(ids))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::base::markers::{UUID_LENGTH, marker};

    #[test]
    fn only_a_new_successful_write_is_an_effect() {
        let id = marker(0, 1, UUID_LENGTH);
        let refused = FixedAnswer { status: StatusCode::CONFLICT, ..FixedAnswer::ok(String::new()) };
        let found = FixedAnswer::ok("\"{id}\"".to_owned());
        let answers = vec![("/a/*".parse().unwrap(), found), ("/b/*".parse().unwrap(), refused)];
        let mut stub = Stub::new(answers, IdempotencyKey::default());
        let mut warnings = Vec::new();
        let mut send = |method: &str, path: &str, key: Option<&str>| {
            let request = Request::builder().method(method).uri(format!("/{path}/{id}"));
            let request =
                key.into_iter().fold(request, |request, key| request.header("Idempotency-Key", key));
            let (response, effect) =
                stub.answer(&request.body(Bytes::new()).unwrap(), &mut |one| warnings.push(one));
            assert!(!response.status().is_success() || *response.body() == format!("\"{id}\""));
            (response.status().as_u16(), effect == Some(vec![id.as_str().into()]))
        };
        assert_eq!([send("POST", "a", None), send("POST", "a", None)], [(200, true); 2]);
        assert_eq!([send("POST", "a", Some("k")), send("POST", "a", Some("k"))], [(200, true), (200, false)]);
        assert_eq!([send("GET", "a", None), send("POST", "b", None)], [(200, false), (409, false)]);
        assert_eq!(send("POST", "c", None), (404, false));
        assert_eq!(warnings, ["has no answer for POST /c/{id}, and has sent 404"]);
    }

    #[test]
    fn head_gets_the_answer_of_get_unless_it_has_a_route_and_is_no_effect() {
        let routes = ["GET /a", "GET /b", "HEAD /b"];
        let answers = routes.map(|route| (route.parse().unwrap(), FixedAnswer::ok(route.to_owned())));
        let mut stub = Stub::new(answers.into(), IdempotencyKey::default());
        let mut head = |path: &str| {
            let (response, effect) =
                stub.answer(&Request::head(path).body(Bytes::new()).unwrap(), &mut |_| ());
            (response.into_body(), effect.is_some())
        };
        assert_eq!(head("/a"), ("GET /a".into(), false));
        assert_eq!(head("/b").0, "HEAD /b");
    }

    #[test]
    fn the_id_is_replaced_in_headers() {
        let mut answer = FixedAnswer::ok(String::new());
        answer.headers.insert("location", HeaderValue::from_static("/charges/{id}"));
        answer.headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/xml"));
        let response = answer.response("7");
        assert_eq!(response.headers()["location"], "/charges/7");
        assert_eq!(Vec::from_iter(response.headers().get_all(CONTENT_TYPE)), ["text/xml"]);
    }

    /// Returns for each request, as its method, its `X-Request-Id` and its body, whether it is an effect.
    fn effects(key: &str, requests: [(&str, &str, &str); 3]) -> [bool; 3] {
        let mut stub = Stub::new(Vec::new(), key.parse().unwrap());
        requests.map(|(method, header, body)| {
            let request = Request::builder().method(method).uri("/charges").header("X-Request-Id", header);
            stub.answer(&request.body(Bytes::from(body.to_owned())).unwrap(), &mut |_| ()).1.is_some()
        })
    }

    #[test]
    fn a_retry_is_recognized_by_its_method_or_by_the_key_that_the_user_names() {
        let [one, other] = [r#"{"a": {"key": 1}}"#, r#"{"a": {"key": 2}}"#];
        let cases = [
            ("Other", [("PUT", "1", one), ("PUT", "2", one), ("PUT", "1", other)]),
            ("Other", [("DELETE", "1", ""), ("DELETE", "2", ""), ("POST", "1", "")]),
            ("header:X-Request-Id", [("POST", "1", one), ("POST", "1", other), ("POST", "2", one)]),
            ("json:a.key", [("POST", "1", one), ("POST", "2", one), ("POST", "1", other)]),
        ];
        for (key, requests) in cases {
            assert_eq!(effects(key, requests), [true, false, true], "{requests:?}");
        }
        assert!(["json:", "body:a", "a b", ""].iter().all(|text| text.parse::<IdempotencyKey>().is_err()));
    }
}
