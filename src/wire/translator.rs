//! The crate's entry point: from a request frame to requests, and from their responses to a response frame.

use crate::collections::SortedMap;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, NodeId, Topic, TopicId};
use crate::messages::api_versions::ApiVersionsRequest;
use crate::messages::{ApiKey, Request, Response};
use crate::wire::apis::{self, Respond, Translation};
use crate::wire::context::{Address, Cluster, Context, Origin, Software};
use crate::wire::decode::{Header, Reader};
use crate::wire::schema::{self, Message};
use crate::wire::{Refusal, encode, unsupported};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The maximum number of groups, partitions or other resources in one client request. It also limits the number of
/// broker requests that one client request is split into.
pub const MOST_REQUESTS: usize = 10_000;

/// Translates the frames of all connections to one cluster.
#[derive(Debug)]
pub struct Translator {
    cluster: Cluster,
    last_errors: Vec<(&'static str, ErrorCode)>,
}

/// A decoded request frame.
pub struct Call {
    /// The API of the client's request.
    pub api: ApiKey,
    /// The `client.id` in the request header.
    pub client_id: Arc<str>,
    /// The requests to send to the broker in this order, each with its API version. There is at least one.
    pub requests: Vec<(i16, Request)>,
    /// The state that [`Translator::encode`] needs, besides the broker's responses, to build the response frame.
    pub pending: Pending,
    /// What the user must be told, if a limit of Trial affects the request.
    pub warning: Option<String>,
    /// The client library, if the request names it.
    pub software: Option<Software>,
}

/// A request whose response frame has not been written yet.
pub struct Pending {
    origin: Origin,
    correlation_id: i32,
    schema: &'static Message,
    /// The number of broker requests that the client's request was translated into.
    requests: usize,
    respond: Respond,
}

impl Translator {
    /// Creates the translator of a cluster whose brokers advertise these addresses.
    pub fn new(addresses: BTreeMap<BrokerId, Address>) -> Translator {
        let mut cluster = Cluster::default();
        cluster.addresses = addresses;
        Translator { cluster, last_errors: Vec::new() }
    }

    /// Sets the addresses that the brokers advertise in the following responses, as those of one listener.
    pub fn set_addresses(&mut self, addresses: &BTreeMap<BrokerId, Address>) {
        if self.cluster.addresses != *addresses {
            self.cluster.addresses.clone_from(addresses);
        }
    }

    /// Sets whether the cluster uses ZooKeeper. The two kinds of controller reject malformed requests differently.
    pub fn set_has_zookeeper(&mut self, has_zookeeper: bool) {
        self.cluster.has_zookeeper = has_zookeeper;
    }

    /// Sets the `security.protocol` that clients must use.
    pub fn set_protocol(&mut self, protocol: &'static str) {
        self.cluster.protocol = Some(protocol);
    }

    /// Sets the node of each KRaft controller.
    pub fn set_controllers(&mut self, controllers: SortedMap<BrokerId, NodeId>) {
        self.cluster.controllers = controllers;
    }

    /// Sets whether the following frames come from a client that has not logged in, although it must. Such a client
    /// cannot add to the limited number of topic names.
    pub fn set_before_login(&mut self, is_before_login: bool) {
        self.cluster.is_before_login = is_before_login;
    }

    /// Sets whether the process has reached its memory limit. While it has, new records and partitions are refused.
    pub fn set_memory_full(&mut self, is_full: bool) {
        self.cluster.is_memory_full = is_full;
    }

    /// Makes a topic known that a real broker has listed in a Metadata response.
    pub fn learn_topic(&mut self, topic: Topic, id: TopicId, partitions: usize) {
        self.cluster.learn_topic_id(topic, id);
        self.cluster.learn_partition_count(id, partitions);
    }

    /// Decodes a request frame, without its size, that a client has sent to `broker`, which runs `era`.
    ///
    /// # Errors
    /// If the frame is malformed, exceeds a limit, or has an API or version that the broker does not offer.
    pub fn decode(&mut self, broker: BrokerId, era: &Era, frame: Bytes) -> Result<Call, Refusal> {
        let release = era.release;
        let mut reader = Reader::new(frame);
        let Header { key, version, correlation_id, client_id } = reader
            .header()
            .map_err(|reason| Refusal::new(format!("the request header is malformed: {reason}")))?;
        let offered =
            apis::offered(release, self.cluster.has_zookeeper).find(|(api, _)| api.key.key() == key);
        let (api, offered) = offered.ok_or_else(|| unsupported::api(key, release))?;
        self.cluster.warning = None;
        self.cluster.software = None;
        let [request, schema] = schema::of(key).expect("every offered API has a schema");
        let mut origin = Origin { broker, era: Arc::new(era.clone()), version, client_id: client_id.clone() };
        let Translation { mut requests, respond } =
            if offered.contains(&version) && version >= api.oldest_translated {
                let body = reader.body(request, version)?;
                (api.translate)(&body, &mut Context::new(origin.clone(), &mut self.cluster))?
            } else if api.key == ApiKey::ApiVersions {
                origin.version = 0;
                apis::api_versions::unsupported_version(&offered)
            } else {
                return Err(unsupported::version(api.key, version, release));
            };
        if requests.len() > MOST_REQUESTS {
            return Err(Refusal::new(format!("{} names more than {MOST_REQUESTS} resources", request.name)));
        }
        let version_of = |request: &Request| match request.api() {
            own if own == api.key => origin.version,
            other => other.newest_version(release).unwrap_or(0),
        };
        let count = requests.len();
        // Even if the translator can answer by itself, a paused or unreachable broker must not appear to respond. So
        // send the broker an ApiVersions request, which has no side effects, and wait for its response.
        if requests.is_empty() {
            requests.push(ApiVersionsRequest { stands_for: Some(api.key) }.into());
        }
        let requests = requests.into_iter().map(|request| (version_of(&request), request)).collect();
        Ok(Call {
            api: api.key,
            warning: self.cluster.warning.take(),
            software: self.cluster.software.take(),
            client_id,
            requests,
            pending: Pending { origin, correlation_id, schema, requests: count, respond },
        })
    }

    /// Returns the response frame, with its size, as pieces to write in order. `responses` has one response for each
    /// request of the call. There are no pieces for a Produce request with `acks=0`.
    ///
    /// # Errors
    /// If Kafka closes the connection instead of responding.
    pub fn encode(&mut self, pending: Pending, mut responses: Vec<Response>) -> Result<Vec<Bytes>, Refusal> {
        let Pending { origin, correlation_id, schema, requests, respond } = pending;
        responses.truncate(requests);
        let version = origin.version;
        self.last_errors.clear();
        match respond(responses, &mut Context::new(origin, &mut self.cluster))? {
            Some(body) => {
                body.error_codes(&mut |code| {
                    let error = (schema.name.trim_end_matches("Response"), code);
                    if !self.last_errors.contains(&error) {
                        self.last_errors.push(error);
                    }
                });
                encode::response(schema, version, correlation_id, &body)
            }
            None => Ok(Vec::new()),
        }
    }

    /// Returns the distinct errors in the response that was last encoded, each with the name of the API.
    pub fn last_errors(&self) -> &[(&'static str, ErrorCode)] {
        &self.last_errors
    }
}
