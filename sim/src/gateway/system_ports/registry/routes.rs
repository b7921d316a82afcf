//! The routes of the registry: which request asks the store for what, and the JSON of each response.

use super::refusal::Refusal;
use super::schemas::Schema;
use super::settings::NO_CHECK;
use super::store::{LATEST, Sent, Store};
use crate::gateway::http::response;
use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderValue, ORIGIN};
use hyper::{Request, Response, StatusCode};
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value, json};
use simulator::base::layout::abbreviated;

/// The most bytes of all schemas, subjects and settings.
const MOST_BYTES: usize = 64 << 20;

/// The most characters of a client's text in a warning.
const LONGEST_QUOTE: usize = 80;

#[derive(Clone, Default, Debug)]
pub(crate) struct Registry {
    store: Store,
    /// The bytes that requests have added to the store.
    bytes: usize,
}

/// Returns the GUID of a schema, which newer clients can send in a header instead of its id.
fn guid_of(id: i64) -> String {
    format!("00000000-0000-4000-8000-{id:012}")
}

/// Returns the values of a parameter in the query of a request.
fn parameter(name: &str, request: &Request<Bytes>) -> Vec<String> {
    let pairs = request.uri().query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
    let values = pairs.filter(|(own, _)| *own == name).map(|(_, value)| value.replace('+', " "));
    values.map(|value| percent_decode_str(&value).decode_utf8_lossy().into_owned()).collect()
}

fn is_set(name: &str, request: &Request<Bytes>) -> bool {
    parameter(name, request).iter().any(|value| value.eq_ignore_ascii_case("true"))
}

fn object_in(request: &Request<Bytes>) -> Result<Map<String, Value>, Refusal> {
    serde_json::from_slice(request.body()).map_err(|error| Refusal(422, error.to_string()))
}

fn sent_in(request: &Request<Bytes>) -> Result<Sent, Refusal> {
    let mut sent: Sent = serde_json::from_slice(request.body()).map_err(Refusal::invalid_schema)?;
    sent.normalize = is_set("normalize", request);
    Ok(sent)
}

/// Returns the number that a route has for a version, or [`LATEST`].
fn version_in(text: &str) -> Result<i64, Refusal> {
    match text.parse() {
        Ok(number @ (LATEST | 1..)) => Ok(number),
        _ if text.eq_ignore_ascii_case("latest") => Ok(LATEST),
        _ => Err(Refusal(42202, format!("The specified version '{text}' is not a valid version id."))),
    }
}

impl Registry {
    /// Adds the schema of a file to a subject, unless that has it.
    pub fn register(&mut self, subject: &str, schema: Schema) {
        if self.store.look_up(subject, schema.clone()).is_err() {
            self.store.append(subject, schema);
        }
    }

    /// `warn` gets a predicate about the registry.
    pub fn answer(&mut self, request: &Request<Bytes>, warn: &mut dyn FnMut(String)) -> Response<Bytes> {
        let mut answer = match self.route(request, warn) {
            Ok(body) => response(StatusCode::OK, body),
            Err(Refusal(code, message)) => {
                let status = if code > 999 { code / 100 } else { code };
                let status = StatusCode::from_u16(status as u16).expect("a code begins with a status");
                response(status, json!({ "error_code": code, "message": message }).to_string())
            }
        };
        answer
            .headers_mut()
            .insert(CONTENT_TYPE, HeaderValue::from_static("application/vnd.schemaregistry.v1+json"));
        answer
    }

    fn route(&mut self, request: &Request<Bytes>, warn: &mut dyn FnMut(String)) -> Result<String, Refusal> {
        if request.headers().contains_key(ORIGIN) {
            return Err(Refusal(403, "A web page may not use this registry".to_owned()));
        }
        let path = request.uri().path();
        let segments = path.split('/').filter(|segment| !segment.is_empty());
        let segments: Vec<_> =
            segments.map(|segment| percent_decode_str(segment).decode_utf8_lossy()).collect();
        let segments: Vec<&str> = segments.iter().map(AsRef::as_ref).collect();
        let format = parameter("format", request).pop().unwrap_or_default();
        let is_serialized = format == "serialized";
        if !is_serialized && !format.is_empty() {
            warn(format!("has ignored format={}", abbreviated(&format, LONGEST_QUOTE)));
        }
        let inherits = is_set("defaultToGlobal", request);
        // In the routes of settings, a subject may follow the first segment.
        let scope = segments.get(1).copied();
        let value = match (request.method().as_str(), &segments[..]) {
            ("GET", []) => json!({}),
            ("GET", ["contexts"]) => json!(["."]),
            ("GET", ["schemas"]) => self.all_versions(request, is_serialized),
            ("GET", ["schemas", "types"]) => json!(["JSON", "PROTOBUF", "AVRO"]),
            ("GET", ["schemas", "ids", id]) => self.described(self.id(id)?, is_serialized).into(),
            ("GET", ["schemas", "guids", guid]) => {
                let id = self.store.schemas.keys().find(|id| guid_of(**id) == *guid);
                self.described(*id.ok_or_else(Refusal::no_schema)?, is_serialized).into()
            }
            ("GET", ["schemas", "ids", id, "schema"]) => {
                return Ok(self.store.schemas[&self.id(id)?].text(is_serialized));
            }
            ("GET", ["schemas", "ids", id, "subjects"]) => {
                self.uses(self.id(id)?).map(|(subject, _)| subject).collect()
            }
            ("GET", ["schemas", "ids", id, "versions"]) => self
                .uses(self.id(id)?)
                .map(|(subject, version)| json!({ "subject": subject, "version": version }))
                .collect(),
            ("GET", ["subjects"]) => self.subjects(request).into(),
            ("GET", ["subjects", subject, "versions"]) => {
                let versions =
                    self.store.subjects.get(*subject).ok_or_else(|| Refusal::no_subject(subject))?;
                versions.keys().copied().collect()
            }
            ("GET", ["subjects", subject, "versions", version]) => {
                self.version(subject, self.number(subject, version)?, is_serialized)
            }
            ("GET", ["subjects", subject, "versions", version, "schema"]) => {
                return Ok(self.store.schema(subject, self.number(subject, version)?).text(is_serialized));
            }
            ("GET", ["subjects", subject, "versions", version, "referencedby"]) => {
                self.referrers(subject, self.number(subject, version)?).into()
            }
            ("GET", ["subjects", subject, "metadata"]) => {
                self.version(subject, self.latest_with_metadata(subject, request)?, is_serialized)
            }
            ("POST", ["subjects", subject, "versions"]) => self.add(subject, request, warn)?,
            ("POST", ["subjects", subject]) => {
                let schema = self.store.read(subject, &sent_in(request)?)?;
                // A client keeps the schema in the answer, so it must have the form that the client has sent.
                let is_serialized = is_serialized || schema.is_serialized();
                self.version(subject, self.store.look_up(subject, schema)?, is_serialized)
            }
            ("POST", ["compatibility", "subjects", subject, "versions", version @ ..]) => {
                if let [version] = version {
                    let version = version_in(version)?;
                    if version != LATEST && self.store.existing(subject, version).is_err() {
                        return Err(Refusal::no_version(version));
                    }
                }
                self.store.read(subject, &sent_in(request)?)?;
                warn(NO_CHECK.to_owned());
                json!({ "is_compatible": true, "messages": [] })
            }
            ("GET", ["config"] | ["config", _]) => self.store.settings.config(scope, inherits)?,
            ("GET", ["mode"] | ["mode", _]) => self.store.settings.mode(scope, inherits)?,
            ("PUT", ["config" | "mode"] | ["config" | "mode", _]) => {
                self.change_settings(segments[0], scope, request, warn)?
            }
            ("DELETE", ["config"] | ["config", _]) => self.store.settings.delete_config(scope)?,
            ("DELETE", ["mode"] | ["mode", _]) => self.store.settings.delete_mode(scope)?,
            // Without an association, a serializer names a subject after its topic.
            ("GET", ["associations", "resources", ..]) => json!([]),
            (method, _) => {
                warn(format!(
                    "has no route for {method} {}, and has sent 404",
                    abbreviated(path, LONGEST_QUOTE)
                ));
                return Err(Refusal(404, "HTTP 404 Not Found".to_owned()));
            }
        };
        Ok(value.to_string())
    }

    fn check_room(&self, bytes: usize, warn: &mut dyn FnMut(String)) -> Result<(), Refusal> {
        if self.bytes + bytes > MOST_BYTES {
            warn(format!(
                "has refused a request, because it has {} MiB of schemas and settings",
                MOST_BYTES >> 20
            ));
            return Err(Refusal(50001, "The registry is full".to_owned()));
        }
        Ok(())
    }

    fn add(
        &mut self,
        subject: &str,
        request: &Request<Bytes>,
        warn: &mut dyn FnMut(String),
    ) -> Result<Value, Refusal> {
        let sent = sent_in(request)?;
        let schema = self.store.read(subject, &sent)?;
        // A client keeps the schema in the answer, so it must have the form that the client has sent.
        let is_serialized = schema.is_serialized();
        self.check_room(schema.size(), warn)?;
        let earlier = self.store.history(subject).len();
        let known_schemas = self.store.schemas.len();
        let version = self.store.register(subject, schema, &sent)?;
        if self.store.schemas.len() > known_schemas {
            self.bytes += self.store.schema(subject, version).size();
        }
        if self.store.history(subject).len() > earlier {
            self.bytes += subject.len();
            if earlier > 0 {
                let subject = abbreviated(subject, LONGEST_QUOTE);
                warn(format!(
                    "has accepted version {version} of {subject} without checking its compatibility"
                ));
            }
        }
        Ok(self.version(subject, version, is_serialized))
    }

    /// Handles `PUT /config` or `PUT /mode`, as `resource` says.
    fn change_settings(
        &mut self,
        resource: &str,
        subject: Option<&str>,
        request: &Request<Bytes>,
        warn: &mut dyn FnMut(String),
    ) -> Result<Value, Refusal> {
        let changes = object_in(request)?;
        let bytes = request.body().len() + subject.map_or(0, str::len);
        self.check_room(bytes, warn)?;
        self.bytes += bytes;
        if resource == "config" {
            return self.store.settings.set_config(subject, changes, warn);
        }
        let changes = Value::from(changes);
        let subjects = &self.store.subjects;
        let is_empty = subject.map_or(subjects.is_empty(), |subject| !subjects.contains_key(subject));
        self.store.settings.set_mode(subject, &changes["mode"], is_empty || is_set("force", request))?;
        Ok(changes)
    }

    fn id(&self, text: &str) -> Result<i64, Refusal> {
        text.parse().ok().filter(|id| self.store.schemas.contains_key(id)).ok_or_else(Refusal::no_schema)
    }

    /// Returns the number of the version of a subject that a route names.
    fn number(&self, subject: &str, version: &str) -> Result<i64, Refusal> {
        self.store.existing(subject, version_in(version)?)
    }

    /// Returns the subjects that begin with the request's `subjectPrefix`.
    fn subjects(&self, request: &Request<Bytes>) -> Vec<&str> {
        let prefix = parameter("subjectPrefix", request).pop().unwrap_or_default();
        // Clients send this wildcard for all contexts by default.
        let prefix = prefix.trim_start_matches(":*:");
        self.store.subjects.keys().map(String::as_str).filter(|subject| subject.starts_with(prefix)).collect()
    }

    fn all_versions(&self, request: &Request<Bytes>, is_serialized: bool) -> Value {
        let mut all = Vec::new();
        for subject in self.subjects(request) {
            let mut history = self.store.history(subject);
            if is_set("latestOnly", request) {
                history.truncate(1);
            }
            all.extend(
                history.iter().rev().map(|(version, _)| self.version(subject, *version, is_serialized)),
            );
        }
        all.into()
    }

    /// Returns the latest version of a subject whose metadata has each `key` of the request with its `value`.
    fn latest_with_metadata(&self, subject: &str, request: &Request<Bytes>) -> Result<i64, Refusal> {
        self.store.existing(subject, LATEST)?;
        let keys = parameter("key", request);
        let values = parameter("value", request);
        for (version, schema) in self.store.history(subject) {
            if keys.iter().zip(&values).all(|(key, value)| schema.contract.property(key) == Some(value)) {
                return Ok(version);
            }
        }
        Err(Refusal::no_schema())
    }

    /// Returns the ids of the schemas that refer to a version.
    fn referrers(&self, subject: &str, version: i64) -> Vec<i64> {
        let mut ids = Vec::new();
        for (id, schema) in &self.store.schemas {
            if schema.references.iter().any(|one| one.subject == subject && one.version == version) {
                ids.push(*id);
            }
        }
        ids
    }

    /// Returns the subjects that have a schema, each with the latest version that it is there.
    fn uses(&self, id: i64) -> impl Iterator<Item = (&str, i64)> {
        self.store.subjects.iter().filter_map(move |(subject, versions)| {
            let (version, _) = versions.iter().rfind(|(_, own)| **own == id)?;
            Some((subject.as_str(), *version))
        })
    }

    fn described(&self, id: i64, is_serialized: bool) -> Map<String, Value> {
        let mut fields = self.store.schemas[&id].fields(is_serialized);
        fields.insert("guid".to_owned(), guid_of(id).into());
        fields
    }

    fn version(&self, subject: &str, version: i64, is_serialized: bool) -> Value {
        let id = self.store.subjects[subject][&version];
        let mut value = Value::from(self.described(id, is_serialized));
        value["subject"] = subject.into();
        value["version"] = version.into();
        value["id"] = id.into();
        value
    }
}
