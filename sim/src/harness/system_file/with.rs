//! Reads the entries of `with`: servers, set-up commands, stubs and registries.

use super::file::{self, Answer, TextOr};
use super::node::Node;
use crate::gateway::system::{FixedAnswer, IdempotencyKey, LARGEST_SCHEMA, Registry, Schema, Served, Stub};
use crate::harness::plan::system::{Companion, Daemon};
use hyper::StatusCode;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use kafka::time::Micros;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::source::Source;
use std::path::Path;

pub(super) fn read(entry: &file::Companion, node: Node<'_>) -> Result<Companion, Problem> {
    match (&entry.run, entry.stub, entry.registry) {
        (Some(run), None, None) if entry.port.is_none() && entry.ready.is_none() => {
            node.allow("without `port`, this is a set-up command, which", &["run", "env", "env_file", "directory", "once"])?;
            Ok(Companion::SetUp { script: node.script("run", run, &entry.env)?, is_once: entry.once, least_time: Micros::ZERO })
        }
        (Some(run), None, None) => {
            node.allow("a server", &["run", "env", "env_file", "directory", "port", "ready", "killable"])?;
            if entry.killable && entry.port.is_none() {
                return Err(node.at("killable").problem("a server that may be killed needs its `port`"));
            }
            Ok(Companion::Server(Daemon {
                script: node.script("run", run, &entry.env)?,
                port: entry.port.map(|port| node.port("port", port)).transpose()?,
                ready: entry
                    .ready
                    .as_ref()
                    .map(|ready| node.script("ready", ready, &entry.env))
                    .transpose()?,
            }))
        }
        (None, Some(port), None) => {
            node.allow("a stub", &["stub", "answers", "idempotency_key"])?;
            let mut answers = Vec::new();
            for (route, TextOr(answer)) in &entry.answers.0 {
                let node = node.at("answers").at(route);
                answers
                    .push((route.parse().map_err(|what| node.problem(what))?, fixed_answer(answer, node)?));
            }
            let key = entry.idempotency_key.as_deref().map(str::parse::<IdempotencyKey>).transpose();
            let key = key.map_err(|what| node.at("idempotency_key").problem(what))?.unwrap_or_default();
            Ok(Companion::Served {
                port: node.port("stub", port)?,
                served: Served::Stub(Stub::new(answers, key)),
            })
        }
        (None, None, Some(port)) => {
            node.allow("a registry", &["registry", "schemas"])?;
            let mut registry = Registry::default();
            for (subject, file) in &entry.schemas.0 {
                let node = node.at("schemas").at(subject);
                registry.register(
                    subject,
                    read_schema(&node.path(file)).map_err(|problem| node.locate(problem))?,
                );
            }
            Ok(Companion::Served { port: node.port("registry", port)?, served: Served::Registry(registry) })
        }
        _ => Err(node.problem("an entry of `with` has exactly one of the keys `run`, `postgres`, `mysql`, `mariadb`, `redis`, `mongodb`, \
             `stub` and `registry`")),
    }
}

fn fixed_answer(answer: &Answer, node: Node<'_>) -> Result<FixedAnswer, Problem> {
    // YAML reads `{}` without quotes as a map, but its author means the JSON text.
    if node.yaml.text().is_none() && node.yaml.entries().next().is_none() {
        return Ok(FixedAnswer::ok("{}".to_owned()));
    }
    let status = answer.status.map_or(Some(StatusCode::OK), |code| StatusCode::from_u16(code).ok());
    let status = status.filter(|status| (200..600).contains(&status.as_u16()));
    let status =
        status.ok_or_else(|| node.at("status").problem("expected an HTTP status from 200 to 599"))?;
    let mut headers = HeaderMap::new();
    for (name, value) in &answer.headers.0 {
        let node = node.at("headers").at(name);
        let header = HeaderName::try_from(name).ok().zip(HeaderValue::try_from(&value.0).ok());
        let (name, value) =
            header.ok_or_else(|| node.problem("expected the name of an HTTP header, and one line"))?;
        if ["content-length", "transfer-encoding"].contains(&name.as_str()) {
            return Err(node.problem(format!("Trial sets `{name}` itself")));
        }
        headers.try_insert(name, value).map_err(|_| node.problem("the answer has too many headers"))?;
    }
    Ok(FixedAnswer { status, headers, body: answer.body.clone() })
}

pub fn read_schema(path: &Path) -> Result<Schema, Problem> {
    let source = Source::read_as(path, "schema", LARGEST_SCHEMA)?;
    Schema::of_file(path, &source.text)
        .map_err(|why| Problem::new(format!("{} is not a schema: {why}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats::yaml::{Repeated, parse};

    #[test]
    fn an_empty_map_as_an_answer_is_an_empty_json_object() {
        for (written, body) in [("{}", "{}"), ("'{}'", "{}"), ("''", ""), ("{ status: 204 }", "")] {
            let source = Source::of("system.yaml", &format!("answer: {written}"));
            let documents = parse(&source, Repeated::Refused).unwrap();
            let node = Node { yaml: &documents[0], directory: Path::new("."), environment: &[] }.at("answer");
            let TextOr(answer) = node.yaml.read::<TextOr<Answer>>().unwrap();
            assert_eq!(fixed_answer(&answer, node).unwrap().body, body, "{written}");
        }
    }
}
