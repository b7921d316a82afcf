//! The calls that ask the cluster for offsets or partitions, and retry until `default.api.timeout.ms` has passed.

use super::{Progress, returns};
use crate::client::{Leader, Readiness};
use crate::command::ClientError;
use crate::common::calls::{CallNumber, Offsets, Returned, Thrown};
use crate::consumer::back_off::Failed;
use crate::consumer::member::RequestPurpose;
use crate::consumer::subscription_state::FetchState;
use crate::consumer::{Consumer, PendingCall, Purpose};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, Offset, Topic, TopicPartition};
use crate::messages::ApiKey;
use crate::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, OffsetQuery};
use crate::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};
use crate::node::Env;
use crate::time::Time;

/// What the current call has asked and learned.
#[derive(Clone, Default, Debug)]
pub(super) struct Lookup {
    /// The offsets in the responses so far. [`Offset::NONE`] says that a partition has no such offset.
    found: Offsets,
    /// The ListOffsets requests in flight, each with its partitions.
    in_flight: Vec<(CallId, Vec<TopicPartition>)>,
    /// Whether an OffsetFetch request is queued or in flight.
    has_asked_coordinator: bool,
    /// The version of the metadata when the call asked for a topic.
    metadata_version: Option<u64>,
    not_before: Time,
    error: Option<ErrorCode>,
}

impl Lookup {
    /// Returns the result of the call, once each of `partitions` has an answer or one has an error.
    fn result(&self, partitions: &[TopicPartition]) -> Option<Progress> {
        if let Some(error) = self.error {
            return Some(Progress::Ends(Err(Thrown::Client(ClientError::Kafka(error)))));
        }
        let offsets = self.found.iter().copied().filter(|(_, offset)| *offset != Offset::NONE);
        partitions
            .iter()
            .all(|partition| self.has(*partition))
            .then(|| returns(Returned::Offsets(offsets.collect())))
    }

    fn has(&self, partition: TopicPartition) -> bool {
        self.found.iter().any(|(found, _)| *found == partition)
    }
}

impl Consumer {
    fn lookup(&mut self) -> &mut Lookup {
        &mut self.caller_mut().lookup
    }

    /// Continues a call of `position`.
    pub(super) fn find_position(&mut self, partition: TopicPartition, env: &mut Env<'_>) -> Progress {
        let Some(assigned) = self.subscriptions.find(partition) else {
            return Progress::Ends(Err(Thrown::IllegalState(
                "the partition is not assigned to this consumer",
            )));
        };
        if let Some(position) = assigned.valid_position() {
            return returns(Returned::Offsets(vec![(partition, position.offset)]));
        }
        let is_stopped = assigned.state == FetchState::Stopped;
        match self.caller_mut().without_position.get(&partition).filter(|_| is_stopped) {
            // Only a fetch fails for a position that the log does not have.
            Some(Thrown::OutOfRange { position, .. }) => {
                return returns(Returned::Offsets(vec![(partition, *position)]));
            }
            Some(thrown) => return Progress::Ends(Err(thrown.clone())),
            None => {}
        }
        if let Some(thrown) = self.exception_of_positions().filter(|_| is_stopped) {
            return Progress::Ends(Err(thrown));
        }
        let mut again = Time::NEVER;
        if self.member.is_some() {
            again = self.fetch_committed_offsets(env.now);
        }
        Progress::Waits(again.min(self.send_validations(env)).min(self.send_list_offsets(env)))
    }

    /// Continues a call of `partitionsFor`. A topic that a metadata update has not brought has no partitions.
    pub(super) fn find_partitions(&mut self, topic: Topic, env: &mut Env<'_>) -> Progress {
        let version = self.client.metadata.version();
        let asked_in = *self.lookup().metadata_version.get_or_insert(version);
        let count = self.client.metadata.partition_count(topic);
        if count.is_some() || version > asked_in && !self.client.metadata.is_awaited() {
            let partitions = (0..count.unwrap_or(0)).map(|partition| TopicPartition { topic, partition });
            return returns(Returned::Partitions(partitions.collect()));
        }
        self.client.metadata.want(topic);
        if version == asked_in {
            self.client.metadata.request_update();
        }
        self.client.maybe_update_metadata(env);
        Progress::Waits(Time::NEVER)
    }

    /// Continues a call of `committed`.
    pub(super) fn find_commits(
        &mut self,
        number: CallNumber,
        partitions: &[TopicPartition],
        now: Time,
    ) -> Progress {
        if let Some(result) = self.lookup().result(partitions) {
            return result;
        }
        if self.lookup().has_asked_coordinator {
            return Progress::Waits(Time::NEVER);
        }
        let member = self.member_mut();
        if member.membership.not_before() > now {
            return Progress::Waits(member.membership.not_before());
        }
        if member.membership.coordinator().is_none() {
            let request = member.membership.look_for_coordinator(now);
            member.enqueue_membership_request(request);
            return Progress::Waits(Time::NEVER);
        }
        let request = OffsetFetchRequest {
            member: None,
            group: member.membership.group().clone(),
            partitions: Some(partitions.to_vec()),
            require_stable: true,
        };
        member.enqueue(request.into(), RequestPurpose::Committed(number));
        self.lookup().has_asked_coordinator = true;
        Progress::Waits(Time::NEVER)
    }

    /// Lets a call of `committed` send its request again, unless that call has timed out.
    pub(in crate::consumer) fn repeat_lookup_of_commits(&mut self, number: CallNumber) {
        if self.caller_mut().is_executing(number) {
            self.lookup().has_asked_coordinator = false;
        }
    }

    pub(in crate::consumer) fn on_looked_up_commits(
        &mut self,
        number: CallNumber,
        response: OffsetFetchResponse,
        env: &mut Env<'_>,
    ) {
        if !self.caller_mut().is_executing(number) {
            return;
        }
        self.lookup().has_asked_coordinator = false;
        let of_partition = response.partitions.iter().find_map(|(_, committed)| committed.as_ref().err());
        match response.error.or(of_partition.copied()) {
            None => {
                for (partition, committed) in response.partitions {
                    self.lookup().found.extend(committed.ok().map(|committed| (partition, committed.offset)));
                }
            }
            Some(ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE) => {
                self.member_mut().membership.on_lost(ApiKey::OffsetFetch, env.now);
            }
            Some(error) if error.is_retriable() => self.back_off(Failed::Offsets, env),
            Some(error) => self.lookup().error = Some(error),
        }
    }

    /// Continues a call of `beginningOffsets`, `endOffsets` or `offsetsForTimes`.
    pub(super) fn find_offsets(
        &mut self,
        partitions: &[TopicPartition],
        query: OffsetQuery,
        env: &mut Env<'_>,
    ) -> Progress {
        let lookup = self.lookup();
        if let Some(result) = lookup.result(partitions) {
            return result;
        }
        if lookup.not_before > env.now {
            return Progress::Waits(lookup.not_before);
        }
        let mut missing = partitions.to_vec();
        missing.retain(|partition| {
            !lookup.has(*partition) && lookup.in_flight.iter().all(|(_, asked)| !asked.contains(partition))
        });
        let mut again = Time::NEVER;
        while let Some(&first) = missing.first() {
            let metadata = &mut self.client.metadata;
            let Some(leader) = metadata.leader(first) else {
                metadata.want(first.topic);
                metadata.request_update();
                missing.remove(0);
                continue;
            };
            let is_led = |partition: &mut TopicPartition| {
                metadata.leader(*partition).is_some_and(|own| own.node == leader.node)
            };
            let led: Vec<TopicPartition> = missing.extract_if(.., is_led).collect();
            match self.client.ready(leader.node, env) {
                Readiness::Ready => {
                    let call = self.send_offset_lookup(leader, &led, query, env);
                    self.lookup().in_flight.push((call, led));
                }
                Readiness::NotBefore(at) => again = again.min(at),
                Readiness::Waiting => {}
            }
        }
        self.client.maybe_update_metadata(env);
        Progress::Waits(again)
    }

    fn send_offset_lookup(
        &mut self,
        leader: Leader,
        partitions: &[TopicPartition],
        query: OffsetQuery,
        env: &mut Env<'_>,
    ) -> CallId {
        let version =
            self.client.version(leader.node, ApiKey::ListOffsets).expect("every release has ListOffsets");
        let epoch_of =
            |partition| self.client.metadata.leader(partition)?.epoch.filter(|_| self.rule.tracks_epochs());
        let request = ListOffsetsRequest {
            isolation: self.config.isolation,
            replica: BrokerId::NONE,
            partitions: partitions
                .iter()
                .map(|partition| (*partition, query, epoch_of(*partition)))
                .collect(),
        };
        let call = self.client.send(leader.node, version, request.into(), true, env);
        let purpose = Purpose::OffsetLookup;
        self.calls.push(PendingCall { call, node: leader.node, broker: leader.broker, purpose });
        call
    }

    pub(in crate::consumer) fn on_looked_up_offsets(
        &mut self,
        call: CallId,
        response: ListOffsetsResponse,
        env: &mut Env<'_>,
    ) {
        if self.lookup().in_flight.extract_if(.., |(asked, _)| *asked == call).count() == 0 {
            return;
        }
        for (partition, answer) in response.partitions {
            match answer {
                Ok(listed) => self.lookup().found.push((partition, listed.offset)),
                Err(error) if error.is_denial() => self.lookup().error = Some(error),
                Err(_) => self.back_off_lookup(env.now),
            }
        }
    }

    pub(in crate::consumer) fn on_lookup_lost(&mut self, call: CallId, env: &mut Env<'_>) {
        if self.lookup().in_flight.extract_if(.., |(asked, _)| *asked == call).count() > 0 {
            self.back_off_lookup(env.now);
        }
    }

    fn back_off_lookup(&mut self, now: Time) {
        self.client.metadata.request_update();
        self.lookup().not_before = now + self.config.retry_backoff;
    }
}
