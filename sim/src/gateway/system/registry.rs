//! A Schema Registry with the routes that Confluent's serializers use. It checks no compatibility, and deletes nothing.

use super::schemas::Schema;
use crate::gateway::http::response;
use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderValue, ORIGIN};
use hyper::{Request, Response, StatusCode};
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value, json};
use simulator::observers::trace::layout::abbreviated;
use std::collections::BTreeMap;

/// The most bytes of all schemas and subjects.
const MOST_BYTES: usize = 64 << 20;

/// The most characters of a client's text in a warning.
const LONGEST_QUOTE: usize = 80;

const NO_CHECK: &str = "checks no compatibility, and accepts every schema";

#[derive(Clone, Default, Debug)]
pub(crate) struct Registry {
    /// The id of each schema is its position plus 1.
    schemas: Vec<Schema>,
    /// The ids of the versions of each subject.
    subjects: BTreeMap<String, Vec<usize>>,
    bytes: usize,
}

/// An error code of Confluent's API, whose first three digits are the HTTP status, with its message.
struct Refusal(u32, String);

/// Returns the GUID of a schema, which newer clients can send in a header instead of its id.
fn guid_of(id: usize) -> String {
    format!("00000000-0000-4000-8000-{id:012}")
}

fn no_schema() -> Refusal {
    Refusal(40403, "Schema not found".to_owned())
}

/// Returns the values of a parameter in the query of a request.
fn parameter(name: &str, request: &Request<Bytes>) -> Vec<String> {
    let pairs = request.uri().query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
    let values = pairs.filter(|(own, _)| *own == name).map(|(_, value)| value.replace('+', " "));
    values.map(|value| percent_decode_str(&value).decode_utf8_lossy().into_owned()).collect()
}

impl Registry {
    /// Adds a schema to a subject, unless that has it. Returns its id and its version.
    pub fn register(&mut self, subject: &str, schema: Schema) -> (usize, usize) {
        let id =
            1 + self.schemas.iter().position(|known| known.is_same(&schema)).unwrap_or(self.schemas.len());
        if id > self.schemas.len() {
            self.bytes += schema.size();
            self.schemas.push(schema);
        }
        let versions = self.subjects.entry(subject.to_owned()).or_default();
        let version = 1 + versions.iter().position(|known| *known == id).unwrap_or(versions.len());
        if version > versions.len() {
            self.bytes += subject.len();
            versions.push(id);
        }
        (id, version)
    }

    /// `warn` gets a predicate about the registry.
    pub(super) fn answer(
        &mut self,
        request: &Request<Bytes>,
        warn: &mut dyn FnMut(String),
    ) -> Response<Bytes> {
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
        let is_serialized = parameter("format", request) == ["serialized"];
        let value = match (request.method().as_str(), &segments[..]) {
            ("GET", []) => json!({}),
            ("GET", ["schemas", "types"]) => json!(["JSON", "PROTOBUF", "AVRO"]),
            ("GET", ["schemas", "ids", id]) => self.described(self.id(id)?, is_serialized).into(),
            ("GET", ["schemas", "guids", guid]) => {
                let id = (1..=self.schemas.len()).find(|id| guid_of(*id) == *guid).ok_or_else(no_schema)?;
                self.described(id, is_serialized).into()
            }
            ("GET", ["schemas", "ids", id, "schema"]) => {
                return Ok(self.schemas[self.id(id)? - 1].text(is_serialized));
            }
            ("GET", ["schemas", "ids", id, "subjects"]) => {
                self.uses(self.id(id)?).map(|(subject, _)| subject).collect()
            }
            ("GET", ["schemas", "ids", id, "versions"]) => self
                .uses(self.id(id)?)
                .map(|(subject, version)| json!({ "subject": subject, "version": version }))
                .collect(),
            ("GET", ["subjects"]) => self.subjects.keys().map(String::as_str).collect(),
            ("GET", ["subjects", subject, "versions"]) => (1..=self.versions(subject)?.len()).collect(),
            ("GET", ["subjects", subject, "versions", version]) => {
                self.version(subject, self.number(subject, version)?, is_serialized)
            }
            ("GET", ["subjects", subject, "versions", version, "schema"]) => {
                let id = self.versions(subject)?[self.number(subject, version)? - 1];
                return Ok(self.schemas[id - 1].text(is_serialized));
            }
            ("GET", ["subjects", subject, "metadata"]) => {
                let wanted: Vec<_> =
                    parameter("key", request).into_iter().zip(parameter("value", request)).collect();
                let has_all = |id: &usize| {
                    wanted.iter().all(|(key, value)| self.schemas[id - 1].has_property(key, value))
                };
                let position = self.versions(subject)?.iter().rposition(has_all);
                self.version(subject, 1 + position.ok_or_else(no_schema)?, is_serialized)
            }
            // A client keeps the schema in these two answers, so it must have the form that the client has sent.
            ("POST", ["subjects", subject, "versions"]) => {
                let schema = self.schema_in(request)?;
                let is_serialized = schema.is_serialized();
                self.add(subject, schema, is_serialized, warn)?
            }
            ("POST", ["subjects", subject]) => {
                let schema = self.schema_in(request)?;
                let position =
                    self.versions(subject)?.iter().position(|id| self.schemas[id - 1].is_same(&schema));
                self.version(subject, 1 + position.ok_or_else(no_schema)?, schema.is_serialized())
            }
            ("POST", ["compatibility", "subjects", _, "versions", ..]) => {
                warn(NO_CHECK.to_owned());
                json!({ "is_compatible": true, "messages": [] })
            }
            ("GET", ["config"] | ["config", _]) => json!({ "compatibilityLevel": "NONE" }),
            ("PUT", ["config"] | ["config", _]) => {
                warn(NO_CHECK.to_owned());
                serde_json::from_slice(request.body()).map_err(|error| Refusal(422, error.to_string()))?
            }
            ("GET", ["mode"] | ["mode", _]) => json!({ "mode": "READWRITE" }),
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

    fn add(
        &mut self,
        subject: &str,
        schema: Schema,
        is_serialized: bool,
        warn: &mut dyn FnMut(String),
    ) -> Result<Value, Refusal> {
        if self.bytes + schema.size() > MOST_BYTES {
            warn(format!("has refused a schema, because it has {} MiB of them", MOST_BYTES >> 20));
            return Err(Refusal(50001, "The registry is full".to_owned()));
        }
        let earlier = self.subjects.get(subject).map_or(0, Vec::len);
        let (_, version) = self.register(subject, schema);
        if earlier > 0 && version > earlier {
            let subject = abbreviated(subject, LONGEST_QUOTE);
            warn(format!("has accepted version {version} of {subject} without checking its compatibility"));
        }
        Ok(self.version(subject, version, is_serialized))
    }

    fn schema_in(&self, request: &Request<Bytes>) -> Result<Schema, Refusal> {
        let find = |subject: &str, version: u64| {
            let id = self.subjects.get(subject)?.get(usize::try_from(version).ok()?.checked_sub(1)?)?;
            Some(&self.schemas[id - 1])
        };
        Schema::of_request(request.body(), find)
            .map_err(|why| Refusal(42201, format!("Invalid schema: {why}")))
    }

    fn id(&self, text: &str) -> Result<usize, Refusal> {
        text.parse().ok().filter(|id| (1..=self.schemas.len()).contains(id)).ok_or_else(no_schema)
    }

    fn versions(&self, subject: &str) -> Result<&[usize], Refusal> {
        let versions = self.subjects.get(subject).map(Vec::as_slice);
        versions.ok_or_else(|| Refusal(40401, format!("Subject '{subject}' not found.")))
    }

    /// Returns the number of the version of a subject that a route names.
    fn number(&self, subject: &str, version: &str) -> Result<usize, Refusal> {
        let count = self.versions(subject)?.len();
        match version.parse() {
            _ if ["latest", "-1"].contains(&version) => Ok(count),
            Ok(number) if (1..=count).contains(&number) => Ok(number),
            Ok(1..) => Err(Refusal(40402, format!("Version {version} not found."))),
            _ => Err(Refusal(42202, format!("The specified version '{version}' is not a valid version id."))),
        }
    }

    /// Returns the subjects and versions that a schema has.
    fn uses(&self, id: usize) -> impl Iterator<Item = (&str, usize)> {
        self.subjects.iter().filter_map(move |(subject, ids)| {
            Some((subject.as_str(), 1 + ids.iter().position(|own| *own == id)?))
        })
    }

    fn described(&self, id: usize, is_serialized: bool) -> Map<String, Value> {
        let mut fields = self.schemas[id - 1].fields(is_serialized);
        fields.insert("guid".to_owned(), guid_of(id).into());
        fields
    }

    fn version(&self, subject: &str, version: usize, is_serialized: bool) -> Value {
        let id = self.subjects[subject][version - 1];
        let mut value = Value::from(self.described(id, is_serialized));
        value["subject"] = subject.into();
        value["version"] = version.into();
        value["id"] = id.into();
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_has_one_id_and_a_version_in_each_of_its_subjects() {
        let mut registry = Registry::default();
        let mut warnings = Vec::new();
        let mut send = |route: &str, schema: &str| -> Value {
            let (method, path) = route.split_once(' ').unwrap();
            let body = json!({ "schema": schema, "references": [], "schemaType": null }).to_string();
            let request = Request::builder().method(method).uri(path).body(body.into()).unwrap();
            serde_json::from_slice(registry.answer(&request, &mut |one| warnings.push(one)).body()).unwrap()
        };
        assert_eq!(send("POST /subjects/a-value", r#""string""#)["error_code"], 40401);
        assert_eq!(send("POST /subjects/a-value/versions?normalize=false", r#""string""#)["id"], 1);
        assert_eq!(send("POST /subjects/b%2Fc/versions", r#""long""#)["id"], 2);
        assert_eq!(send("POST /subjects/b%2Fc", r#""string""#)["error_code"], 40403);
        assert_eq!(send("POST /subjects/b%2Fc/versions", r#"{"type": "string"}"#)["id"], 1);
        assert_eq!(send("POST /subjects/b%2Fc", r#""string""#)["version"], 2);
        assert_eq!(send("GET /subjects/b%2Fc/versions/latest", "")["id"], 1);
        assert_eq!(send("GET /subjects/b%2Fc/versions/3", "")["error_code"], 40402);
        assert_eq!(send("GET /schemas/ids/1/subjects", ""), json!(["a-value", "b/c"]));
        assert_eq!(send("GET /schemas/ids/2?subject=b", "")["schema"], r#""long""#);
        assert_eq!(send(&format!("GET /schemas/guids/{}", guid_of(2)), "")["schema"], r#""long""#);
        assert_eq!(send("GET /schemas/ids/0", "")["error_code"], 40403);
        assert_eq!(send("POST /subjects/a-value/versions", "{")["error_code"], 42201);
        assert_eq!(send("DELETE /subjects/a-value", "")["error_code"], 404);
        assert_eq!(
            warnings,
            [
                "has accepted version 2 of b/c without checking its compatibility",
                "has no route for DELETE /subjects/a-value, and has sent 404"
            ]
        );
    }
}
