//! Checks the steps that disturb the requests of producers and consumers, such as `respond` and `evict`.

use super::Verb;
use super::program_faults::check_span;
use crate::base::facts::Side;
use crate::base::nodes::is_external_name;
use crate::base::real_programs::incident::Moment;
use crate::base::real_programs::instance::InstanceId;
use crate::language::check::mentions::{self, transactional_id};
use crate::language::check::names::Names;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::requests::{Respond, Victim};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use crate::programs::request_faults::ClientFault;
use kafka::error::ErrorCode;
use kafka::ids::Topic;
use kafka::messages::ApiKey;
use kafka::messages::error_response::REFUSABLE;
use kafka::messages::partition_errors::BY_PARTITION;

/// The keys with which a step selects the requests that it waits for.
#[derive(Default)]
pub struct Filter<'a> {
    pub before: Option<&'a str>,
    pub after: Option<&'a str>,
    pub from: Option<&'a Role>,
    pub instance: Option<InstanceId>,
    pub topic: Option<&'a String>,
    pub name: Option<&'a String>,
}

/// The APIs whose requests list topics.
const WITH_TOPICS: &[ApiKey] = &[
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::AddPartitionsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::OffsetsForLeaderEpoch,
];

/// Returns the APIs whose requests can get an error, and at which a fault of an instance can be aimed.
pub(super) fn of_clients() -> Vec<ApiKey> {
    [REFUSABLE, &[ApiKey::Metadata]].concat()
}

fn api_among(name: &str, apis: &[ApiKey], path: &Path) -> Result<ApiKey, Found> {
    ApiKey::called(name).filter(|api| apis.contains(api)).ok_or_else(|| {
        let problem = Problem::new(format!("this step cannot wait for `{name}` requests"));
        (path.clone(), problem.near_or_list(name, apis.iter().map(|api| api.name())))
    })
}

pub(crate) fn error_named(name: &str) -> Option<ErrorCode> {
    ErrorCode::ALL.iter().copied().find(|error| error.newest_name().eq_ignore_ascii_case(name))
}

impl Filter<'_> {
    /// Returns the moment that a validated step waits for, if it waits for one.
    pub fn moment(&self) -> Option<Moment> {
        let (side, api) = match self.before {
            Some(api) => (Side::Request, api),
            None => (Side::Response, self.after?),
        };
        Some(Moment { side, api: ApiKey::called(api).expect("API names were validated") })
    }

    /// Validates the keys of a step that can wait for the requests of `apis`.
    pub(super) fn check(&self, apis: &[ApiKey], names: &Names, path: &Path) -> Result<(), Found> {
        let fail = |key: &str, what: String| Err((path.key(key), Problem::new(what)));
        let api = match (self.before, self.after) {
            (Some(_), Some(_)) => return fail("after", "a step has either `before` or `after`".to_owned()),
            (Some(api), None) => Some(api_among(api, apis, &path.key("before"))?),
            (None, Some(api)) => Some(api_among(api, apis, &path.key("after"))?),
            (None, None) => None,
        };
        match (api, self.topic, self.name) {
            (None, Some(_), _) => return fail("topic", "`topic` needs `before` or `after`".to_owned()),
            (None, _, Some(_)) => return fail("as", "`as` needs `before` or `after`".to_owned()),
            (Some(api), Some(_), _) if !WITH_TOPICS.contains(&api) => {
                let allowed = Vec::from_iter(WITH_TOPICS.iter().map(|api| api.name())).join(", ");
                return fail(
                    "topic",
                    format!("`topic` cannot select {} requests, only {allowed}", api.name()),
                );
            }
            (_, Some(topic), _) if !Topic::is_legal_name(topic) => {
                return fail("topic", format!("`{topic}` is not a valid topic name"));
            }
            _ => {}
        }
        let is_client =
            |name: &str| names.has_real_clients && is_external_name(name) || names.client(name).is_some();
        match self.from {
            None => Ok(()),
            Some(Role::Node(name)) if is_client(name) => Ok(()),
            Some(other) => {
                let problem =
                    Problem::new(format!("`from` takes one producer or consumer, but `{other}` is not one"));
                let real = names.has_real_clients.then_some(["clients", "client:ID"]).into_iter().flatten();
                let known = names.clients.iter().map(|one| one.name.as_str()).chain(real);
                Err((path.key("from"), problem.near_or_list(&other.to_string(), known)))
            }
        }
    }

    /// Checks that the release has the API that the step waits for.
    pub(super) fn exists(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let release = cluster.era.release;
        match self.moment().filter(|moment| moment.api.newest_version(release).is_none()) {
            Some(moment) => Err(Problem::new(format!("Kafka {release} has no {} API", moment.api.name()))),
            None => Ok(()),
        }
    }
}

impl Respond {
    pub(crate) fn filter(&self) -> Filter<'_> {
        let (from, topic, name) = (self.from.as_ref(), self.topic.as_ref(), self.name.as_ref());
        Filter { before: Some(&self.api), from, topic, name, ..Filter::default() }
    }
}

impl Verb<Respond> for verb::Respond {
    fn names(respond: &Respond, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.message_rule(respond.name.as_ref(), path)
    }

    fn check(respond: &Respond, names: &Names, path: &Path) -> Result<(), Found> {
        let api = api_among(&respond.api, &of_clients(), &path.key("api"))?;
        respond.filter().check(&of_clients(), names, path)?;
        check_span(respond.span, path)?;
        if respond.partition.is_some() && !BY_PARTITION.contains(&api) {
            let problem = Problem::new(format!("an error of {} is never that of one partition", api.name()));
            return Err((path.key("partition"), problem));
        }
        if respond.count == Some(0) {
            return Err((
                path.key("count"),
                Problem::new("`count`, the number of requests, must be at least 1"),
            ));
        }
        if error_named(&respond.error).is_none() {
            let problem = Problem::new(format!("Trial knows no error `{}`", respond.error));
            let known = ErrorCode::ALL.iter().map(|error| error.newest_name());
            return Err((path.key("error"), problem.near_or_list(&respond.error, known)));
        }
        Ok(())
    }

    fn exists(respond: &Respond, cluster: &Cluster<'_>) -> Result<(), Problem> {
        respond.filter().exists(cluster)
    }
}

impl Verb<String> for verb::RejectRecord {
    fn check(topic: &String, names: &Names, path: &Path) -> Result<(), Found> {
        mentions::real_clients(names, path)?;
        mentions::topic(names, topic, path)
    }
}

impl Victim {
    pub(crate) fn filter(&self) -> Filter<'_> {
        let (before, after) = (self.before.as_deref(), self.after.as_deref());
        Filter { before, after, from: self.from.as_ref(), name: self.name.as_ref(), ..Filter::default() }
    }

    fn check(&self, fault: ClientFault, names: &Names, path: &Path) -> Result<(), Found> {
        self.filter().check(fault.apis(), names, path)?;
        if fault == ClientFault::Evict {
            return Ok(());
        }
        if self.from.is_some() && self.filter().moment().is_none() {
            let problem = Problem::new("a coordinator does not know the client of a producer");
            return Err((
                path.key("from"),
                problem.help("give its `transactional.id` in `of`, or add `before` or `after`"),
            ));
        }
        self.of.iter().try_for_each(|id| transactional_id(names, id, &path.key("of")))
    }
}

/// Validates the verbs that differ only in their [`ClientFault`].
macro_rules! client_faults {
    ($($verb:ident: $fault:ident),*) => {$(
        impl Verb<Victim> for verb::$verb {
            fn names(victim: &Victim, names: &mut Names, path: &Path) -> Result<(), Found> {
                names.message_rule(victim.name.as_ref(), path)
            }

            fn check(victim: &Victim, names: &Names, path: &Path) -> Result<(), Found> {
                victim.check(ClientFault::$fault, names, path)
            }

            fn exists(victim: &Victim, cluster: &Cluster<'_>) -> Result<(), Problem> {
                victim.filter().exists(cluster)
            }
        }
    )*};
}

client_faults!(Evict: Evict, FenceProducer: Fence, TimeOutTransaction: TimeOut);
