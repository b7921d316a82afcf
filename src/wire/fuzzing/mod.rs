//! Generates request frames for fuzz tests. Only the feature `wire-fuzzing` includes this module.
//!
//! Frames follow the table of schemas, for every API and version that a release offers. Several clients learn topic
//! ids, member ids, producer ids and fetch sessions from their responses, so that requests pass the first checks of a
//! broker. Half of the frames have extreme values in some fields, and a few have changed bytes.

mod batches;
mod client;
mod random;
mod request;

pub use client::TOPICS;
pub use random::Random;
pub use request::USERS;

use crate::collections::SortedMap;
use crate::config::ConfigKind;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::ApiKey;
use crate::time::Timestamp;
use crate::wire::decode::Reader;
use crate::wire::encode::Writer;
use crate::wire::value::{Struct, Value};
use crate::wire::{apis, schema};
use bytes::{Buf, BufMut, Bytes};
use client::Client;
use request::Request;
use std::ops::RangeInclusive;

/// The number of clients whose state the generator keeps.
const CLIENTS: usize = 6;

/// Generates the frames for one cluster.
pub struct Generator {
    random: Random,
    era: Era,
    brokers: Vec<BrokerId>,
    offered: Vec<(ApiKey, RangeInclusive<i16>)>,
    clients: Vec<Client>,
    topic_ids: SortedMap<&'static str, u128>,
    /// The index of the broker that is believed to be the leader or coordinator of each resource.
    routes: SortedMap<String, usize>,
}

/// A generated request frame.
#[derive(Clone)]
pub struct Frame {
    /// The broker to send the frame to.
    pub broker: BrokerId,
    /// The frame without its size.
    pub bytes: Bytes,
    /// The API for which the frame was generated. Corrupting the frame's bytes may have changed the key in its header.
    pub api: ApiKey,
    client: usize,
    fields: Struct,
}

impl Frame {
    /// Returns the API key and the version in the header, if the frame is long enough.
    fn key_and_version(&self) -> Option<(i16, i16)> {
        let mut header = self.bytes.get(..4)?;
        Some((header.get_i16(), header.get_i16()))
    }

    /// Describes the frame for the report of a failure.
    pub fn describe(&self) -> String {
        let mut fields = format!("{:?}", self.fields);
        for repeated in ["x", "€"] {
            fields = fields.replace(&repeated.repeat(80), "").replace(&repeated.repeat(4), "");
        }
        format!("{:?} {:?} to broker {}: {fields:.1500}", self.api, self.key_and_version(), self.broker)
    }
}

impl Generator {
    /// Creates the generator for a cluster with these brokers.
    pub fn new(seed: u64, era: Era, brokers: Vec<BrokerId>) -> Generator {
        let mut random = Random::new(seed);
        // The APIs of both kinds of cluster, so that each also gets those that it does not offer.
        let kinds = [true, false].into_iter().filter(|has_zookeeper| era.has_zookeeper() || !has_zookeeper);
        let offered = kinds
            .flat_map(|has_zookeeper| apis::offered(era.release, has_zookeeper))
            .map(|(api, versions)| (api.key, versions));
        let offered =
            SortedMap::from_iter(offered.filter(|(_, versions)| !versions.is_empty())).into_iter().collect();
        let clients = (0..CLIENTS).map(|_| Client::new(&mut random)).collect();
        Generator {
            random,
            era,
            brokers,
            offered,
            clients,
            topic_ids: SortedMap::new(),
            routes: SortedMap::new(),
        }
    }

    /// Returns the next frame. `now` is the date on the brokers' clocks.
    pub fn frame(&mut self, now: Timestamp) -> Frame {
        let index = self.random.below(CLIENTS);
        // Occasionally replace a client with a new one, or with a copy of another client. A copy soon has a stale
        // generation or epoch.
        match self.random.below(200) {
            0 => self.clients[index] = Client::new(&mut self.random),
            1 => self.clients[index] = self.random.pick(&self.clients),
            _ => {}
        }
        let (api, version) = self.choose_api(index);
        self.frame_of(index, (api, version), now)
    }

    /// Returns a frame of one API, for a connection that is logging in. `token` is the token of SaslAuthenticate, or
    /// the mechanism of SaslHandshake.
    pub fn login_frame(&mut self, api: ApiKey, version: i16, token: &[u8]) -> Frame {
        let fields = match api {
            ApiKey::SaslHandshake => fields! { Mechanism: String::from_utf8_lossy(token).into_owned() },
            _ => fields! { AuthBytes: Bytes::copy_from_slice(token) },
        };
        let defects = self.random.pick(&[0, 0, 0, 0, 0, 0, 0, 1]);
        Frame {
            broker: self.brokers[0],
            bytes: self.encode((api, version), "c0", &fields, defects),
            api,
            client: 0,
            fields,
        }
    }

    /// Returns a SASL token without a request header, as a client sends it after version 0 of SaslHandshake.
    pub fn raw_token(&mut self, token: &[u8]) -> Frame {
        Frame { bytes: Bytes::copy_from_slice(token), ..self.login_frame(ApiKey::SaslAuthenticate, 0, token) }
    }

    fn frame_of(&mut self, index: usize, (api, version): (ApiKey, i16), now: Timestamp) -> Frame {
        let client = self.clients[index].clone();
        let route = self.routes.get(&client.resource(api)).copied().unwrap_or(0);
        let broker =
            if self.random.one_in(20) { self.random.pick(&self.brokers) } else { self.brokers[route] };
        let defects = self.random.pick(&[0, 0, 0, 16, 8, 3]);
        let has_broker_settings = api != ApiKey::CreateTopics && self.random.one_in(3);
        let settings_of = if has_broker_settings { ConfigKind::Broker } else { ConfigKind::Topic };
        let [message, _] = schema::of(api.key()).expect("every offered API has a schema");
        let fields = Request { generator: self, client, api, version, now, defects, settings_of }
            .fill("", &message.fields);

        let client_id =
            if self.random.one_in(defects * 4) { self.random.extreme_str() } else { format!("c{index}") };
        let bytes = self.encode((api, version), &client_id, &fields, defects);
        Frame { broker, bytes, api, client: index, fields }
    }

    /// Encodes a request, and changes some of its bytes once in about twice `defects` times.
    fn encode(
        &mut self,
        (api, version): (ApiKey, i16),
        client_id: &str,
        fields: &Struct,
        defects: usize,
    ) -> Bytes {
        let [message, _] = schema::of(api.key()).expect("every offered API has a schema");
        let mut bytes = Vec::new();
        bytes.put_i16(api.key());
        bytes.put_i16(version);
        bytes.put_u32(self.random.bits() as u32);
        bytes.put_i16(client_id.len() as i16);
        bytes.put_slice(client_id.as_bytes());
        bytes.extend(message.flexible.contains(&version).then_some(0));
        let mut writer = Writer::new(message, version);
        writer.write_struct(&message.fields, fields).expect("every generated string fits");
        bytes.extend(writer.finish().concat());
        while self.random.one_in(defects * 2) {
            self.random.mutate(&mut bytes);
        }
        bytes.into()
    }

    fn choose_api(&mut self, client: usize) -> (ApiKey, i16) {
        use ApiKey::*;
        let wanted = match self.random.below(10) {
            0..5 => self.clients[client].next.take(),
            5 => Some(self.random.pick(&[Produce, Produce, Fetch, JoinGroup, InitProducerId])),
            _ => None,
        };
        let known = self.offered.iter().find(|(api, _)| Some(*api) == wanted).cloned();
        let (api, versions) = known.unwrap_or_else(|| self.random.pick(&self.offered));
        // Skip most DeleteTopics requests, so that topics exist long enough to get records.
        if [DeleteTopics, UnregisterBroker, UpdateFeatures].contains(&api) && !self.random.one_in(4) {
            return self.choose_api(client);
        }
        let older = if self.random.one_in(3) { 0 } else { self.random.below(versions.len()) };
        (api, versions.end() - older as i16)
    }

    /// Learns from the response frame to `frame`. Returns the first error code in the response, or 0.
    ///
    /// # Panics
    /// If the response does not match its schema, or has a wrong size or correlation id.
    pub fn on_response(&mut self, frame: &Frame, pieces: &[Bytes]) -> i16 {
        if pieces.is_empty() {
            return 0;
        }
        let mut bytes = Bytes::from(pieces.concat());
        assert_eq!(bytes.get_u32() as usize, bytes.len(), "the size of a response");
        assert_eq!(bytes.split_to(4), frame.bytes[4..8], "the correlation id");
        let (key, version) = frame.key_and_version().expect("an answered frame has a header");
        // Read only the error code of an ApiVersions response: its header has no tagged fields, and its body can have a
        // different version than the request.
        if key == ApiKey::ApiVersions.key() {
            return bytes.get_i16();
        }
        let [_, message] = schema::of(key).expect("every answered API has a schema");
        let response = Reader::new(bytes).body(message, version).unwrap_or_else(|reason| panic!("{reason}"));
        let code = self.scan(&response);
        if key != frame.api.key() {
            return code;
        }
        let client = &mut self.clients[frame.client];
        match code {
            0 => client.on_success(&mut self.random, frame.api, &response),
            _ => client.on_error(frame.api, code, &response),
        }
        let wrong_broker =
            [ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NOT_COORDINATOR, ErrorCode::NOT_CONTROLLER];
        let route = self.routes.entry(client.resource(frame.api)).or_default();
        if wrong_broker.iter().any(|error| error.code() == code) && self.brokers[*route] == frame.broker {
            *route = (*route + 1) % self.brokers.len();
        }
        code
    }

    /// Learns the topic ids in a response. Returns its first error code, or 0.
    fn scan(&mut self, response: &Struct) -> i16 {
        if let (Some(Value::Str(name)), Some(Value::Uuid(id @ 1..))) =
            (response.find("Name"), response.find("TopicId"))
        {
            self.topic_ids
                .extend(TOPICS.into_iter().find(|topic| **topic == **name).map(|topic| (topic, *id)));
        }
        let mut codes = Vec::new();
        for (name, value) in &response.0 {
            match value {
                Value::Int(code) if matches!(*name, "ErrorCode" | "PartitionErrorCode") => {
                    codes.push(*code as i16)
                }
                Value::Structs(all) => codes.extend(all.iter().map(|element| self.scan(element))),
                _ => {}
            }
        }
        codes.into_iter().find(|code| *code != 0).unwrap_or(0)
    }
}
