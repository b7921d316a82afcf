//! The steps that disturb the requests of producers and consumers: `respond`, `reject_record`, `evict`,
//! `fence_producer` and `time_out_transaction`.

use super::{AtRequest, ProgramFault, check_span};
use crate::base::facts::Side;
use crate::base::groups::GroupView;
use crate::base::nodes::{CLIENT_PREFIX, client_node_name, is_external_name};
use crate::base::programs::incident::Moment;
use crate::base::programs::instance::InstanceId;
use crate::programs::ServesPrograms;
use crate::programs::request_faults::{Action, ClientFault, Identity, RequestFault};
use crate::scenarios::check::mentions;
use crate::scenarios::check::worlds::Cluster;
use crate::scenarios::condition::transactional_id;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::verbs::{Step, Verb, verb};
use crate::scenarios::words::{Role, Span};
use kafka::error::ErrorCode;
use kafka::ids::{NodeId, Topic};
use kafka::messages::ApiKey;
use kafka::messages::error_response::REFUSABLE;
use kafka::messages::partition_errors::BY_PARTITION;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The requests that get an error, and that error.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Respond {
    /// The Kafka API name, such as `Produce`.
    pub api: String,
    /// The name of the error, such as `NOT_ENOUGH_REPLICAS`.
    pub error: String,
    /// If true, the broker executes the request, and only its response is replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub executed: bool,
    /// If true, only a request to which Kafka could give the error gets it. Its version and its fields decide that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub if_possible: bool,
    /// The client that sends the request. Default: any client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// A topic that the request must name. Default: any topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The number of the one partition that gets the error. The broker handles the others of the request as usual.
    /// Default: every partition gets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<u16>,
    /// How long the error lasts, from the first request that gets it. Default: until `count` or a `release` step.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub span: Option<Span>,
    /// The number of matching requests to affect. Default: all, until a `release` step.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// Selects a group member or a transactional producer, now or by its next request.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Victim {
    /// The member's group, or the producer's `transactional.id`. Default: any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// The client. Default: any client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The fault happens once, before the next request of this API arrives. Default: at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// The fault happens once, just after the next request of this API has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// A name for this step. A later `release` step can use the name to cancel the fault.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

objects!(Respond, Victim);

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

fn error_named(name: &str) -> Option<ErrorCode> {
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
        let is_client = |name: &str| {
            names.has_real_clients && is_external_name(name)
                || names.clients.iter().any(|one| one.name == name)
        };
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

    /// Returns what a step with these keys needs for an effect.
    pub(super) fn needs(&self, run: &Runner<'_>) -> Option<Needs> {
        match self.moment() {
            Some(_) => run.message_rules.last().map(|(_, rule)| Needs::Message(*rule)),
            None => Some(Needs::Time),
        }
    }
}

impl AtRequest<'_> {
    /// `from` is the node of the filter's client.
    pub fn fault(&self, from: Option<NodeId>) -> RequestFault {
        RequestFault {
            moment: self.filter.moment().expect("the step waits for a request"),
            from,
            instance: self.filter.instance,
            topic: self.filter.topic.map(|name| Topic::new(name)),
            count: self.count,
            action: self.action.clone(),
        }
    }

    /// Lets the fault wait for its requests. `what` describes its action for the story.
    pub(super) fn wait(&self, what: &str, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let filter = &self.filter;
        let moment = filter.moment().expect("the step waits for a request");
        let from = filter.from.map(|role| run.find(role, &at.argument.key("from"))).transpose()?;
        let api = moment.api.name_in(run.era);
        let mut heading = match (&self.action, moment.side, self.count) {
            (Action::Respond { .. }, _, None) => format!("{what} to {api} requests"),
            (Action::Respond { .. }, _, Some(1)) => format!("{what} to the next {api} request"),
            (Action::Respond { .. }, _, Some(count)) => format!("{what} to the next {count} {api} requests"),
            (Action::Reject(_), ..) => what.to_owned(),
            (_, Side::Request, _) => format!("{what} before the next {api} request"),
            (_, Side::Response, _) => format!("{what} after the next {api} request"),
        };
        heading.extend(filter.topic.map(|topic| format!(" for {topic}")));
        heading.extend(from.as_ref().map(|(_, client)| format!(" from {client}")));
        heading.extend(filter.name.map(|name| format!(" (step name: {name})")));
        run.heading(&heading);
        let rule = run.world.add_request_fault(self.fault(from.map(|(node, _)| node)));
        if self.is_selective {
            run.world.programs.request_faults.make_selective(rule);
        }
        run.message_rules.push((filter.name.cloned(), rule));
        Ok(())
    }
}

pub(super) fn fault_of(step: &Step) -> Option<ProgramFault<'_>> {
    Some(match step {
        Step::Respond(respond) => ProgramFault::AtRequest(respond.at_request()),
        Step::RejectRecord(topic) => ProgramFault::AtRequest(rejection(topic)),
        Step::Evict(victim) => victim.fault(ClientFault::Evict),
        Step::FenceProducer(victim) => victim.fault(ClientFault::Fence),
        Step::TimeOutTransaction(victim) => victim.fault(ClientFault::TimeOut),
        _ => return None,
    })
}

fn rejection(topic: &String) -> AtRequest<'_> {
    let filter = Filter { before: Some(ApiKey::Produce.name()), topic: Some(topic), ..Filter::default() };
    AtRequest { filter, action: Action::Reject(None), count: None, is_selective: false }
}

impl Respond {
    fn at_request(&self) -> AtRequest<'_> {
        let action = Action::Respond {
            error: error_named(&self.error).expect("error names were validated"),
            is_executed: self.executed,
            partition: self.partition.map(i32::from),
            span: self.span.map(|span| span.0),
        };
        AtRequest { filter: self.filter(), action, count: self.count, is_selective: self.if_possible }
    }

    fn filter(&self) -> Filter<'_> {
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

    fn act(respond: &Respond, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let error = error_named(&respond.error).expect("error names were validated");
        let executed = if respond.executed { ", after the execution," } else { "" };
        let mut what = format!("respond with {}", error.name(run.era));
        what.extend(respond.partition.map(|number| format!(" in partition {number}")));
        what.extend(respond.span.map(|span| format!(" for {span}")));
        what += executed;
        respond.at_request().wait(&what, run, at)
    }

    fn needs(respond: &Respond, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        respond.filter().needs(run)
    }
}

impl Verb<String> for verb::RejectRecord {
    fn check(topic: &String, names: &Names, path: &Path) -> Result<(), Found> {
        mentions::real_clients(names, path)?;
        mentions::topic(names, topic, path)
    }

    fn act(topic: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        rejection(topic).wait("always reject the next record", run, at)
    }

    fn needs(_: &String, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.message_rules.last().map(|(_, rule)| Needs::Message(*rule))
    }
}

impl Victim {
    fn fault(&self, fault: ClientFault) -> ProgramFault<'_> {
        if self.filter().moment().is_none() {
            return ProgramFault::OfClient(fault, self);
        }
        let action = Action::Client(fault, self.of.as_deref().map(Into::into));
        ProgramFault::AtRequest(AtRequest::once(self.filter(), action))
    }

    fn filter(&self) -> Filter<'_> {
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

    /// Returns the first member or producer that matches the step and can have the fault now, with its name.
    fn find(&self, fault: ClientFault, run: &Runner<'_>) -> Option<(Identity, String)> {
        let is_named = |name: &str| self.of.as_deref().is_none_or(|of| of == name);
        let is_client = |client_id: &str| match &self.from {
            Some(Role::Node(name)) if name.starts_with(CLIENT_PREFIX) => client_node_name(client_id) == *name,
            Some(Role::Node(name)) if !is_external_name(name) => {
                let own = run
                    .ready
                    .scenario()
                    .cluster
                    .clients
                    .get(name)
                    .and_then(|it| it.settings.get("client.id"));
                own.map_or(name, |setting| &setting.0) == client_id
            }
            _ => true,
        };
        let mut all = Vec::new();
        for (_, broker) in run.world.nodes.brokers() {
            for group in GroupView::all(broker.groups()).filter(|group| is_named(group.name())) {
                all.extend(group.members().filter(|member| is_client(member.client)).map(|member| {
                    let identity =
                        Identity::Member { group: group.name().clone(), member: member.id.clone() };
                    (identity, member.client.to_string())
                }));
                let shared = broker.groups().share_group(group.name()).into_iter().flat_map(|it| &it.members);
                all.extend(shared.filter(|(_, it)| is_client(&it.subscription.client)).map(|(id, it)| {
                    (
                        Identity::Member { group: group.name().clone(), member: id.clone() },
                        it.subscription.client.to_string(),
                    )
                }));
            }
            let ids = broker.transactions().into_iter().flat_map(|coordinator| coordinator.transactions());
            all.extend(
                ids.filter(|(id, _)| is_named(id))
                    .map(|(id, _)| (Identity::Producer(id.clone()), "a client".to_owned())),
            );
        }
        all.into_iter().find(|(identity, _)| run.world.command_for(fault, identity).is_some())
    }

    fn no_effect(&self, fault: ClientFault, run: &Runner<'_>) -> Option<String> {
        let missing = match fault {
            ClientFault::Evict => "no group has a matching member",
            ClientFault::Fence => "no coordinator knows a matching transactional id",
            ClientFault::TimeOut => "no matching transaction is open",
        };
        (self.filter().moment().is_none() && self.find(fault, run).is_none())
            .then(|| format!("{missing} at this moment"))
    }

    fn act(&self, fault: ClientFault, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let ProgramFault::AtRequest(waiting) = self.fault(fault) else {
            if let Some((victim, client)) = self.find(fault, run) {
                run.world.hit_client(fault, &victim, &client, None);
            }
            return Ok(());
        };
        let mut what = match fault {
            ClientFault::Evict => "evict a member",
            ClientFault::Fence => "fence the producer",
            ClientFault::TimeOut => "time out the transaction",
        }
        .to_owned();
        what.extend(self.of.as_ref().map(|name| format!(" of {name}")));
        waiting.wait(&what, run, at)
    }
}

/// Implements the verbs that differ only in their [`ClientFault`].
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

            fn no_effect(victim: &Victim, run: &Runner<'_>) -> Option<String> {
                victim.no_effect(ClientFault::$fault, run)
            }

            fn act(victim: &Victim, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                victim.act(ClientFault::$fault, run, at)
            }

            fn needs(victim: &Victim, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                victim.filter().needs(run)
            }
        }
    )*};
}

client_faults!(Evict: Evict, FenceProducer: Fence, TimeOutTransaction: TimeOut);
