//! Performs the steps of a group case, and returns the coordinator's responses in the form of the case.

use super::bench::{Bench, PRODUCER};
use super::file::{Action, ClassicGroup, ClassicJoin, Commit, Heartbeat, RecordedGroupCase, Sender};
use super::names::{Names, partitions, topic};
use super::records::{Records, USUAL_TIMEOUT, classic_assignment};
use crate::commands::compare::nulls::without_nulls;
use bytes::Bytes;
use kafka::consumer::assignor::Subscription;
use kafka::consumer::protocol::{write_assignment, write_subscription};
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::group::consumer_group::Timeout;
use kafka::group::records::{GroupMetadataValue, Key, MemberMetadataValue};
use kafka::group::topics::TopicInfo;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::Response;
use kafka::messages::consumer_group_describe::NamedPartitions;
use kafka::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka::messages::heartbeat::HeartbeatRequest;
use kafka::messages::join_group::JoinGroupRequest;
use kafka::messages::leave_group::{LeaveGroupRequest, LeavingMember};
use kafka::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest};
use kafka::messages::offset_fetch::{FetchingMember, OffsetFetchRequest};
use kafka::messages::sync_group::SyncGroupRequest;
use kafka::messages::txn_offset_commit::{ConsumerGroupMetadata, TxnOffsetCommitRequest};
use kafka::time::Micros;
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// The most partitions of a topic.
const MOST_PARTITIONS: i32 = 10_000;

/// More milliseconds than the assignment interval, and than the least time between two matchings of patterns.
const INTERVAL: i64 = 1_001;
const PATTERN_INTERVAL: i64 = 10_001;

/// The version of the consumer protocol in subscriptions and assignments.
const PROTOCOL_VERSION: i16 = 3;

type Name = Arc<str>;

pub(super) struct Player {
    bench: Bench,
    group: Name,
    pub names: Names,
    records: Records,
}

fn name(text: &Option<String>) -> Option<Name> {
    text.as_deref().map(Name::from)
}

fn refusal(error: ErrorCode) -> Value {
    json!({ "error": error.newest_name() })
}

impl Player {
    pub fn new(case: &RecordedGroupCase, era: &Era) -> Result<Player, String> {
        let (bench, names) = (Bench::new(era, case.interval), Names::of(case)?);
        let mut player =
            Player { bench, group: case.case.as_str().into(), names, records: Records::default() };
        case.topics.iter().try_for_each(|(topic, count)| player.set_topic(topic, topic, *count))?;
        Ok(player)
    }

    /// Performs a step, and returns its response and its records. `begins_matching` says whether the real coordinator
    /// began to match patterns, so that enough time must have passed since it last did.
    pub fn play(
        &mut self,
        action: &Action,
        begins_matching: bool,
    ) -> Result<(Option<Value>, Vec<Value>), String> {
        self.bench.wall.0 += if begins_matching { PATTERN_INTERVAL } else { 0 };
        if let Action::ClassicGroup(group) = action {
            return self.create_classic_group(group).map(|()| (None, Vec::new()));
        }
        let written = self.bench.log.len();
        let answer = self.perform(action)?;
        Ok((answer, self.records.convert(&self.bench.log[written..], &self.names, &self.bench.era)))
    }

    fn perform(&mut self, action: &Action) -> Result<Option<Value>, String> {
        let group = self.group.clone();
        let response = match action {
            Action::Heartbeat(heartbeat) => self.heartbeat(heartbeat)?,
            Action::Commit(commit) => return self.commit(commit, false),
            Action::TxnCommit(commit) => return self.commit(commit, true),
            Action::FetchOffsets(sender) => {
                let member = sender
                    .member
                    .as_ref()
                    .map(|member| FetchingMember { id: self.names.member_id(member), epoch: sender.epoch });
                let request = OffsetFetchRequest {
                    group,
                    partitions: None,
                    require_stable: true,
                    member,
                    topic_ids: Vec::new(),
                };
                self.bench
                    .ask(("", 9), |coordinator, from, env| coordinator.fetch_offsets(from, request, env))
            }
            Action::Describe {} => return Ok(Some(self.describe())),
            Action::DeleteGroup {} => self
                .bench
                .ask(("", 2), |coordinator, from, env| coordinator.on_delete_group(from, &group, env)),
            Action::ClassicJoin(join) => self.join(join)?,
            Action::ClassicSync(sender) => {
                let (member, generation, instance) = self.identify(sender);
                let (protocol_type, protocol) = (Some("consumer".into()), Some("range".into()));
                let request = SyncGroupRequest {
                    group,
                    generation,
                    member,
                    instance,
                    protocol_type,
                    protocol,
                    assignments: Vec::new(),
                };
                self.bench.ask(("", 5), |coordinator, from, env| coordinator.on_sync(from, request, env))
            }
            Action::ClassicHeartbeat(sender) => {
                let (member, generation, instance) = self.identify(sender);
                let request = HeartbeatRequest { group, generation, member, instance };
                self.bench
                    .ask(("", 4), |coordinator, from, env| coordinator.on_heartbeat(from, &request, env))
            }
            Action::ClassicLeave(sender) => {
                let (member, _, instance) = self.identify(sender);
                let request = LeaveGroupRequest {
                    group,
                    members: vec![LeavingMember { member, instance, reason: None }],
                };
                self.bench.ask(("", 5), |coordinator, from, env| coordinator.on_leave(from, request, env))
            }
            Action::ClassicDescribe {} => {
                let described = self.bench.coordinator.describe(&group, 5);
                let mut members =
                    Vec::from_iter(described.members.iter().map(|it| self.names.member(&it.member)));
                members.sort_unstable();
                return Ok(Some(
                    described.error.map_or(json!({ "state": described.state, "members": members }), refusal),
                ));
            }
            event => return self.let_happen(event).map(|()| None),
        };
        Ok(response.map(|response| self.answer(&response)))
    }

    /// Performs a step that is not a request.
    fn let_happen(&mut self, event: &Action) -> Result<(), String> {
        match event {
            Action::TxnEnd { commit } => self.bench.end_transaction(*commit),
            Action::SessionEnds { member } => self.time_out(member, Timeout::Session),
            Action::RebalanceTimeout { member } => self.time_out(member, Timeout::Rebalance),
            Action::RegexResolved {} => self.bench.finish_matching(),
            Action::IntervalPasses {} => self.bench.wall.0 += INTERVAL,
            Action::AddPartitions { topic, count } => {
                let id = self.names.of_id(self.existing(topic)?.id).to_owned();
                self.set_topic(topic, &id, *count)?;
            }
            Action::CreateTopic { topic, count, id } => {
                self.set_topic(topic, id.as_ref().unwrap_or(topic), *count)?
            }
            Action::DeleteTopic { topic } => {
                let TopicInfo { topic, partitions, .. } = *self.existing(topic)?;
                let deleted =
                    Vec::from_iter((0..partitions).map(|partition| TopicPartition { topic, partition }));
                self.bench.change_topics(|all| all.retain(|info| info.topic != topic));
                self.bench.run(|coordinator, env| coordinator.on_deleted_partitions(&deleted, env));
            }
            Action::Reload {} => self.bench.reload(),
            _ => unreachable!("the step is a request"),
        }
        Ok(())
    }

    fn time_out(&mut self, member: &str, timeout: Timeout) {
        let (group, id) = (&self.group, self.names.member_id(member));
        self.bench.run(|coordinator, env| coordinator.time_out(group, &id, timeout, env));
    }

    fn existing(&self, topic: &str) -> Result<&TopicInfo, String> {
        self.bench
            .coordinator
            .topics()
            .get(topic)
            .ok_or_else(|| format!("the topic {topic} does not exist at this step"))
    }

    fn set_topic(&mut self, name: &str, id: &str, partitions: i32) -> Result<(), String> {
        if !(1..=MOST_PARTITIONS).contains(&partitions) {
            return Err(format!(
                "the topic {name} has {partitions} partitions; expected 1 to {MOST_PARTITIONS}"
            ));
        }
        let info = TopicInfo { topic: topic(name)?, id: self.names.id(id)?, partitions, racks: Vec::new() };
        self.names.assign(id, name);
        self.bench.change_topics(|all| {
            all.retain(|known| known.topic != info.topic);
            all.push(info);
        });
        Ok(())
    }

    /// Returns the member id, the epoch and the instance id of a request.
    fn identify(&self, sender: &Sender) -> (Name, i32, Option<Name>) {
        (
            self.names.member_id(sender.member.as_deref().unwrap_or_default()),
            sender.epoch,
            name(&sender.instance),
        )
    }

    fn heartbeat(&mut self, step: &Heartbeat) -> Result<Option<Response>, String> {
        let mut request = ConsumerGroupHeartbeatRequest::default();
        (request.member, request.epoch, request.instance) = self.identify(&step.sender);
        (request.group, request.client) = (self.group.clone(), name(&step.sender.member).unwrap_or_default());
        (request.rack, request.pattern, request.assignor) =
            (name(&step.rack), name(&step.regex), name(&step.assignor));
        request.rebalance_timeout = step.timeout.filter(|timeout| *timeout != -1);
        request.topics =
            step.topics.as_ref().map(|topics| topics.iter().map(|topic| topic.as_str().into()).collect());
        request.owned = step.owned.as_ref().map(|owned| self.names.by_id(owned)).transpose()?;
        Ok(self
            .bench
            .ask(("", 1), |coordinator, from, env| coordinator.on_consumer_heartbeat(from, &request, env)))
    }

    fn commit(&mut self, step: &Commit, is_transactional: bool) -> Result<Option<Value>, String> {
        // The broker refuses a partition that does not exist before the coordinator sees the commit.
        let exists = |of: &TopicPartition| {
            self.existing(of.topic.name()).is_ok_and(|it| (0..it.partitions).contains(&of.partition))
        };
        let (known, unknown): (Vec<_>, Vec<_>) = partitions(&step.partitions)?.into_iter().partition(exists);
        let entry = |partition| OffsetCommitPartition {
            partition,
            offset: Offset(step.offset),
            leader_epoch: None,
            metadata: "".into(),
        };
        let (group, partitions) = (self.group.clone(), known.into_iter().map(entry).collect());
        let (member, generation, instance) = self.identify(&step.sender);
        let response = match is_transactional {
            true => {
                let group = ConsumerGroupMetadata { group, generation, member, instance };
                let request = TxnOffsetCommitRequest {
                    transactional_id: "t".into(),
                    producer: PRODUCER,
                    group,
                    partitions,
                };
                let version = step.version.unwrap_or(5);
                self.bench.ask(("", version), |coordinator, from, env| {
                    coordinator.on_txn_offset_commit(from, request, None, env)
                })
            }
            false => {
                let request = OffsetCommitRequest {
                    group,
                    generation,
                    member,
                    instance,
                    retention: None,
                    partitions,
                    topic_ids: Vec::new(),
                };
                let version = step.version.unwrap_or(9);
                self.bench.ask(("", version), |coordinator, from, env| {
                    coordinator.on_offset_commit(from, request, Vec::new(), env)
                })
            }
        };
        let Some(response) = response else { return Ok(None) };
        let results = match &response {
            Response::OffsetCommit(answer) => &answer.partitions,
            Response::TxnOffsetCommit(answer) => &answer.partitions,
            other => unreachable!("not the response to a commit: {other:?}"),
        };
        let own = results.iter().map(|(of, error)| (*of, error.map_or("NONE", ErrorCode::newest_name)));
        let all =
            Vec::from_iter(own.chain(
                unknown.into_iter().map(|of| (of, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.newest_name())),
            ));
        Ok(Some(match all.first() {
            Some((_, first)) if all.iter().any(|(_, error)| error != first) => {
                json!({ "errors": Map::from_iter(all.iter().map(|(of, error)| (of.to_string(), json!(error)))) })
            }
            Some((_, error)) if *error != "NONE" => json!({ "error": error }),
            _ => json!({}),
        }))
    }

    fn subscription(&self, topics: &[String], owned: Vec<TopicPartition>) -> Result<Bytes, String> {
        let topics = topics.iter().map(|name| topic(name)).collect::<Result<_, _>>()?;
        let subscription =
            Subscription { topics, user_data: None, owned, generation: None, instance: None, rack: None };
        Ok(write_subscription(&subscription, &self.bench.era))
    }

    fn join(&mut self, step: &ClassicJoin) -> Result<Option<Response>, String> {
        let (member, _, instance) = self.identify(&step.sender);
        let (client, timeout) =
            (step.sender.member.as_deref().unwrap_or_default(), Micros::from_millis(USUAL_TIMEOUT.into()));
        let request = JoinGroupRequest {
            group: self.group.clone(),
            client: client.into(),
            session_timeout: timeout,
            rebalance_timeout: timeout,
            member: if step.new { "".into() } else { member },
            instance,
            protocol_type: "consumer".into(),
            protocols: vec![("range".into(), self.subscription(&step.topics, partitions(&step.owned)?)?)],
            reason: None,
        };
        let response =
            self.bench.ask((client, 9), |coordinator, from, env| coordinator.on_join(from, request, env));
        if let Some(Response::JoinGroup(answer)) = &response
            && step.new
            && !answer.member.is_empty()
        {
            self.names.members.insert(client.to_owned(), answer.member.clone());
        }
        Ok(response)
    }

    fn create_classic_group(&mut self, step: &ClassicGroup) -> Result<(), String> {
        let mut members = Vec::new();
        for (member, assigned) in &step.members {
            let mut assignment =
                write_assignment(&partitions(assigned)?, PROTOCOL_VERSION, &self.bench.era).to_vec();
            if step.user_data {
                // The assignment ends with the length of its user data, which is -1 for none.
                assignment.splice(assignment.len() - 4.., [0, 0, 0, 1, 1]);
            }
            members.push(MemberMetadataValue {
                member: member.as_str().into(),
                instance: step.instances.get(member).map(|instance| instance.as_str().into()),
                client: member.as_str().into(),
                host: "/127.0.0.1".into(),
                rebalance_timeout: USUAL_TIMEOUT,
                session_timeout: USUAL_TIMEOUT,
                subscription: self.subscription(&step.topics, Vec::new())?,
                assignment: assignment.into(),
            });
        }
        let value = GroupMetadataValue {
            protocol_type: "consumer".into(),
            generation: step.generation,
            protocol: Some("range".into()),
            leader: members.first().map(|leader| leader.member.clone()),
            state_timestamp: Some(self.bench.wall),
            members,
        };
        self.bench.append(Key::Group { group: self.group.clone() }.write(), value.write(&self.bench.era));
        self.bench.reload();
        Ok(())
    }

    fn describe(&mut self) -> Value {
        let described =
            self.bench.run(|coordinator, env| coordinator.describe_consumer_group(&self.group, env));
        let Some(group) = described.group else { return refusal(described.error) };
        let set = |topics: &NamedPartitions| {
            self.names.grouped(topics.iter().map(|(id, _, numbers)| (*id, numbers)))
        };
        let members = group.members.iter().map(|member| {
            let fields = without_nulls(json!({
                "epoch": member.epoch,
                "instance": member.instance.as_deref(),
                "topics": Value::from_iter(member.topics.iter().map(|topic| &**topic)),
                "regex": member.pattern.as_deref().filter(|pattern| !pattern.is_empty()),
                "classic": member.is_classic.then_some(true),
                "assignment": set(&member.assignment),
                "target": set(&member.target),
            }));
            (self.names.member(&member.member).to_owned(), fields)
        });
        json!({
            "state": group.state,
            "epoch": group.epoch,
            "assignmentEpoch": group.assignment_epoch,
            "assignor": group.assignor,
            "members": Map::from_iter(members),
        })
    }

    /// Converts the response to any request but a commit.
    fn answer(&self, response: &Response) -> Value {
        let (error, fields) = match response {
            Response::ConsumerGroupHeartbeat(it) => {
                let assigned = it
                    .assignment
                    .as_ref()
                    .map(|all| self.names.grouped(all.iter().map(|(id, numbers)| (*id, numbers))));
                (it.error, json!({ "epoch": it.epoch, "assignment": assigned }))
            }
            Response::OffsetFetch(it) => {
                let offsets = it.partitions.iter().map(|(of, committed)| {
                    (
                        of.to_string(),
                        committed
                            .as_ref()
                            .map_or_else(|error| json!(error.newest_name()), |it| json!(it.offset.0)),
                    )
                });
                (it.error, json!({ "offsets": Map::from_iter(offsets) }))
            }
            Response::DeleteGroups(it) => (it.error, json!({})),
            Response::JoinGroup(it) => {
                let leader = Some(self.names.member(&it.leader)).filter(|leader| !leader.is_empty());
                (it.error, json!({ "generation": it.generation, "leader": leader }))
            }
            Response::SyncGroup(it) => {
                (it.error, json!({ "assignment": classic_assignment(&it.assignment) }))
            }
            Response::Heartbeat(it) => (it.error, json!({})),
            Response::LeaveGroup(it) => {
                let of_member = it.members.first().and_then(|member| member.error);
                (it.error.or(of_member), json!({}))
            }
            other => unreachable!("no step gets this response: {other:?}"),
        };
        error.map_or(without_nulls(fields), refusal)
    }
}
