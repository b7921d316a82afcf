//! One-line descriptions of requests and responses: the API name, then only the most important fields.

use super::names::Names;
use super::wording::{isr, joined, or_ok, outcome, results};
use super::{group_lines, quorum_lines, share_lines, transaction_lines};
use kafka::era::Era;
use kafka::ids::{BrokerId, LeaderEpoch};
use kafka::messages::delete_topics::TopicKey;
use kafka::messages::fetch::FetchResponse;
use kafka::messages::incremental_alter_configs::ConfigResource;
use kafka::messages::leader_and_isr::LeaderAndIsrPartition;
use kafka::messages::list_offsets::OffsetQuery;
use kafka::messages::zookeeper::{Op, OpResult, ZooKeeperAnswer, ZooKeeperRequest, ZooKeeperResponse};
use kafka::messages::{Request, Response};
use kafka::security::CLIENT_ID;

fn epoch(epoch: Option<LeaderEpoch>) -> String {
    epoch.map_or(String::new(), |leader_epoch| format!(" in epoch {leader_epoch}"))
}

fn leadership(partition: &LeaderAndIsrPartition) -> String {
    let leader =
        if partition.leader == BrokerId::NONE { "none".to_owned() } else { partition.leader.to_string() };
    let (partition, epoch, isr) = (partition.partition, partition.leader_epoch, isr(&partition.isr));
    format!("{partition}: leader {leader}, leader epoch {epoch}, ISR {isr}")
}

/// Describes a request in one line.
pub fn request(request: &Request, era: &Era) -> String {
    let body = match request {
        Request::Produce(produce) => {
            let acks = crate::history::accounts::ledger::acks_name(produce.acks);
            let batches = produce.partitions.iter().map(|(partition, records)| {
                format!("{partition} {record_count} records", record_count = records.count())
            });
            format!("acks={acks} {}", joined(batches))
        }
        Request::Fetch(fetch) => {
            let asked = fetch.partitions.iter().map(|part| {
                let in_leader_epoch = epoch(part.current_leader_epoch);
                let (partition, fetch_offset) = (part.partition, part.fetch_offset);
                format!("{partition} from offset {fetch_offset}{in_leader_epoch}")
            });
            let gone =
                fetch.forgotten.iter().map(|partition| format!("{partition} removed from the fetch session"));
            // A Fetch request may list no partitions, because an incremental fetch includes only those that changed in
            // the fetch session.
            match joined(asked.chain(gone)) {
                nothing if nothing.is_empty() => "(session unchanged)".to_owned(),
                changes => changes,
            }
        }
        Request::ListOffsets(list) => joined(list.partitions.iter().map(|(partition, query, current)| {
            let query = match query {
                OffsetQuery::Earliest => "earliest".to_owned(),
                OffsetQuery::Latest => "latest".to_owned(),
                OffsetQuery::MaxTimestamp => "offset of the largest timestamp".to_owned(),
                OffsetQuery::LatestTiered => "latest offset in tiered storage".to_owned(),
                OffsetQuery::AtOrAfter(timestamp) => {
                    format!("first offset at or after timestamp {}", timestamp.0)
                }
            };
            format!("{partition} {query}{}", epoch(*current))
        })),
        Request::Metadata(metadata) => match &metadata.topics {
            Some(topics) => topics.iter().map(|topic| topic.name()).collect::<Vec<_>>().join(" "),
            None => "all topics".to_owned(),
        },
        Request::LeaderAndIsr(control) => {
            let epoch = control.controller_epoch;
            let partitions = joined(control.partitions.iter().map(leadership));
            format!("controller epoch {epoch}; partition states: {partitions}")
        }
        Request::UpdateMetadata(control) => {
            let live: Vec<BrokerId> = control.live_brokers.iter().map(|(broker, _)| *broker).collect();
            let partitions = joined(control.partitions.iter().map(leadership));
            let (epoch, broker_ids) = (control.controller_epoch, isr(&live));
            format!("controller epoch {epoch}; live brokers {broker_ids}; partition states: {partitions}")
        }
        Request::StopReplica(control) => {
            let partitions = control
                .partitions
                .iter()
                .map(|part| format!("{}{}", part.partition, if part.delete { " delete" } else { "" }));
            let (epoch, partitions_to_stop) = (control.controller_epoch, joined(partitions));
            format!("controller epoch {epoch}; {partitions_to_stop}")
        }
        Request::ControlledShutdown(shutdown) => format!("broker {}", shutdown.broker),
        Request::OffsetCommit(request) => group_lines::offset_commit(request),
        Request::OffsetFetch(request) => group_lines::offset_fetch(request),
        Request::FindCoordinator(request) => group_lines::find_coordinator(request),
        Request::JoinGroup(request) => group_lines::join_group(request),
        Request::Heartbeat(request) => group_lines::heartbeat(request),
        Request::ConsumerGroupHeartbeat(request) => super::consumer_group_lines::heartbeat(request),
        Request::LeaveGroup(request) => group_lines::leave_group(request),
        Request::SyncGroup(request) => group_lines::sync_group(request),
        Request::InitProducerId(request) => transaction_lines::init(request),
        Request::AddPartitionsToTxn(request) => transaction_lines::add_partitions(request),
        Request::AddOffsetsToTxn(request) => {
            let (transactional_id, group_id) = (&request.transactional_id, &request.group);
            format!("for transactional id {transactional_id}, group {group_id}")
        }
        Request::EndTxn(request) => {
            format!("{} {}", transaction_lines::decision(request.committed), request.transactional_id)
        }
        Request::WriteTxnMarkers(request) => transaction_lines::markers(request),
        Request::TxnOffsetCommit(request) => transaction_lines::commit_offsets(request),
        Request::OffsetsForLeaderEpoch(ask) => joined(ask.partitions.iter().map(|question| {
            let (partition, requested_epoch) = (question.partition, question.leader_epoch);
            let end_offset_query = format!("{partition}: end offset of epoch {requested_epoch}");
            match question.current_leader_epoch {
                Some(current_epoch) => format!("{end_offset_query} (current leader epoch {current_epoch})"),
                None => end_offset_query,
            }
        })),
        Request::ListTransactions(filters) if *filters == Default::default() => "all".to_owned(),
        Request::DescribeTransactions(request) => request.transactional_id.to_string(),
        Request::AlterReplicaLogDirs(request) => {
            let (partition, directory) = (request.partition, &request.directory);
            format!("move {partition} to log directory {directory}")
        }
        Request::DescribeProducers(request) => joined(request.partitions.iter().map(ToString::to_string)),
        Request::DeleteRecords(delete) => {
            joined(delete.partitions.iter().map(|(partition, before)| match before.0 {
                -1 => format!("{partition}: delete all records below the high watermark"),
                before => format!("{partition}: delete records below offset {before}"),
            }))
        }
        Request::BrokerRegistration(request) => format!("broker {}", request.broker),
        Request::ControllerRegistration(request) => format!("controller {}", request.controller),
        Request::BrokerHeartbeat(request) => quorum_lines::heartbeat(request),
        Request::AllocateProducerIds(request) => format!("broker {}", request.broker),
        Request::AssignReplicasToDirs(request) => {
            format!("for the replicas on broker {broker_id}", broker_id = request.broker)
        }
        Request::CreateTopics(request) => joined(request.topics.keys().map(ToString::to_string)),
        Request::DeleteTopics(request) => joined(request.topics.iter().map(|key| match key {
            TopicKey::Name(topic) => topic.to_string(),
            TopicKey::Id(id) => format!("the topic with the id {id}"),
        })),
        Request::CreatePartitions(request) => joined(
            request
                .topics
                .values()
                .map(|added| format!("grow {} to {} partitions", added.topic, added.count)),
        ),
        Request::IncrementalAlterConfigs(request) => match request.resource {
            ConfigResource::Topic(topic) => topic.to_string(),
            ConfigResource::Broker(Some(broker)) => format!("broker {broker}"),
            ConfigResource::Broker(None) => "all brokers".to_owned(),
        },
        Request::AlterClientQuotas(request) => joined(request.entries.iter().map(|entry| {
            match entry.entity.0.get(CLIENT_ID).filter(|_| entry.entity.0.len() == 1) {
                Some(client_id) => client_id.as_deref().unwrap_or("the default client").to_owned(),
                None => entry.entity.name().to_string(),
            }
        })),
        Request::AddRaftVoter(request) => format!("controller {}", request.voter.id),
        Request::RemoveRaftVoter(request) => format!("controller {}", request.voter),
        Request::UnregisterBroker(request) => format!("broker {}", request.broker),
        Request::UpdateFeatures(request) => {
            joined(request.updates.iter().map(|update| format!("{} {}", update.feature, update.level)))
        }
        Request::ElectLeaders(request) => {
            joined(request.partitions.iter().flatten().map(ToString::to_string))
        }
        Request::AlterPartitionReassignments(request) => {
            joined(request.partitions.keys().map(ToString::to_string))
        }
        Request::ListPartitionReassignments(_) => "all partitions".to_owned(),
        Request::FetchSnapshot(request) => {
            let (last_offset, position) = (request.snapshot.offset.0 - 1, request.position);
            format!("snapshot up to offset {last_offset}, from byte {position}")
        }
        Request::Vote(request) => quorum_lines::vote(request),
        Request::BeginQuorumEpoch(request) => {
            let (node_id, epoch) = (request.leader, request.epoch);
            format!("controller {node_id} is quorum leader in epoch {epoch}")
        }
        Request::EndQuorumEpoch(request) => {
            let (node_id, epoch) = (request.leader, request.epoch);
            format!("controller {node_id} resigns as leader in epoch {epoch}")
        }
        Request::AlterPartition(alter) => joined(alter.partitions.iter().map(|change| {
            let (partition, new_isr, partition_epoch) =
                (change.partition, isr(&change.new_isr), change.zk_version);
            format!("{partition}: proposed ISR {new_isr}, state version {partition_epoch}")
        })),
        Request::ZooKeeper(zookeeper) => self::zookeeper(zookeeper, era),
        other => share_lines::request(other).unwrap_or_else(|| format!("{other:?}")),
    };
    format!("{} {body}", request.api().name_in(era))
}

fn zookeeper(request: &ZooKeeperRequest, era: &Era) -> String {
    match request {
        ZooKeeperRequest::Connect { session: Some(session), .. } => {
            format!("reconnect to session {session_id}", session_id = session.0)
        }
        ZooKeeperRequest::Connect { session: None, .. } => "connect".to_owned(),
        ZooKeeperRequest::Ping => "ping".to_owned(),
        ZooKeeperRequest::Op(op) => self::op(op, era),
        ZooKeeperRequest::Multi(ops) => {
            format!("multi [{}]", ops.iter().map(|one| op(one, era)).collect::<Vec<_>>().join(", "))
        }
        ZooKeeperRequest::Close => "close".to_owned(),
        ZooKeeperRequest::SetWatches { .. } => "set watches".to_owned(),
    }
}

fn op(op: &Op, era: &Era) -> String {
    match op {
        Op::Create { path, ephemeral, .. } => {
            format!("create {path}{}", if *ephemeral { " (ephemeral)" } else { "" })
        }
        Op::Delete { path, .. } => format!("delete {path}"),
        Op::SetData { path, data, .. } => {
            format!("set {path} to {znode_data}", znode_data = data.text_in(era.release))
        }
        Op::Check { path, version } => format!("check that znode {path} has version {version}"),
        Op::GetData { path, .. } => format!("get {path}"),
        Op::Exists { path, .. } => format!("exists {path}"),
        Op::GetChildren { path, .. } => format!("children {path}"),
    }
}

/// Describes a response in one line.
pub fn response(response: &Response, names: &Names, era: &Era) -> String {
    let body = match response {
        Response::None => return "no response".to_owned(),
        Response::Produce(produce) => joined(produce.partitions.iter().map(|outcome| match outcome.result {
            Ok(offset) => {
                format!("{partition} appended at offset {offset}", partition = outcome.partition)
            }
            Err(error) => format!("{} {}", outcome.partition, error.name(era)),
        })),
        Response::Fetch(FetchResponse { error: Some(error), .. }) => error.name(era).to_owned(),
        Response::Fetch(fetch) if fetch.partitions.is_empty() && fetch.throttle_time.0 > 0 => {
            format!("empty, throttled for {} ms", fetch.throttle_time.millis())
        }
        Response::Fetch(fetch) if fetch.partitions.is_empty() => "no changes".to_owned(),
        Response::Fetch(fetch) => {
            joined(fetch.partitions.iter().map(|part| match (part.error, part.diverging_epoch) {
                (Some(error), _) => format!("{} {}", part.partition, error.name(era)),
                (None, Some(diverging)) => {
                    let (partition, epoch, end_offset) =
                        (part.partition, diverging.epoch, diverging.end_offset);
                    format!("{partition}: the log diverges; epoch {epoch} ended at offset {end_offset}")
                }
                (None, None) if part.snapshot.is_some() => {
                    format!(
                        "{partition}: the fetch offset is below the log start offset, \
                         so a snapshot is needed",
                        partition = part.partition
                    )
                }
                (None, None) => {
                    let records = names.cells(part.partition, &part.records);
                    let records = if records.is_empty() { "nothing".to_owned() } else { records };
                    let (partition, high_watermark) = (part.partition, part.high_watermark);
                    format!("{partition} returns {records}, high watermark {high_watermark}")
                }
            }))
        }
        Response::ListOffsets(list) => {
            results(&list.partitions, era, |partition, found| format!("{partition} {}", found.offset))
        }
        Response::Metadata(metadata) => {
            let brokers: Vec<BrokerId> = metadata.brokers.iter().map(|(broker, _)| *broker).collect();
            let leaders = metadata.topics.iter().flat_map(|topic| {
                let partitions = topic.partitions.as_deref().unwrap_or_default();
                partitions.iter().map(|part| {
                    let leader = part.leader.map_or("none".to_owned(), |leader| leader.to_string());
                    let (topic, partition) = (&topic.topic, part.partition);
                    format!("{topic}-{partition} leader {leader}")
                })
            });
            let (broker_ids, partition_leaders) = (isr(&brokers), joined(leaders));
            format!("live brokers {broker_ids}; {partition_leaders}")
        }
        Response::LeaderAndIsr(control) => outcome(control.error, &control.partitions, era),
        Response::StopReplica(control) => outcome(control.error, &control.partitions, era),
        Response::UpdateMetadata(control) => or_ok(control.error, era),
        Response::ControlledShutdown(shutdown) => match shutdown.error {
            Some(error) => error.name(era).to_owned(),
            None => format!("the broker still leads {} partitions", shutdown.remaining.len()),
        },
        Response::OffsetCommit(answer) => outcome(None, &answer.partitions, era),
        Response::OffsetFetch(answer) => group_lines::offset_fetch_response(answer, era),
        Response::FindCoordinator(answer) => group_lines::find_coordinator_response(answer, era),
        Response::JoinGroup(answer) => group_lines::join_group_response(answer, era),
        Response::Heartbeat(answer) => or_ok(answer.error, era),
        Response::ConsumerGroupHeartbeat(answer) => {
            super::consumer_group_lines::heartbeat_response(answer, era)
        }
        Response::LeaveGroup(answer) => group_lines::leave_group_response(answer, era),
        Response::SyncGroup(answer) => group_lines::sync_group_response(answer, era),
        Response::InitProducerId(answer) => match answer.producer {
            Ok(producer) => transaction_lines::producer(producer),
            Err(error) => error.name(era).to_owned(),
        },
        Response::AddPartitionsToTxn(answer) => outcome(None, &answer.partitions, era),
        Response::AddOffsetsToTxn(answer) => or_ok(answer.error, era),
        Response::EndTxn(answer) => transaction_lines::end_response(answer, era),
        Response::WriteTxnMarkers(answer) => transaction_lines::markers_response(answer, era),
        Response::TxnOffsetCommit(answer) => outcome(None, &answer.partitions, era),
        Response::OffsetsForLeaderEpoch(answer) => results(&answer.partitions, era, |partition, end| {
            let end_offset = end.end_offset;
            match end.leader_epoch {
                Some(epoch) => format!("{partition}: epoch {epoch} ended at offset {end_offset}"),
                None => format!("{partition}: requested epoch ended at {end_offset}"),
            }
        }),
        Response::ListTransactions(answer) => match answer.error {
            None => transaction_lines::listed(&answer.transactions),
            Some(error) => error.name(era).to_owned(),
        },
        Response::DescribeTransactions(answer) => match &answer.transaction {
            Ok(described) => transaction_lines::description(described),
            Err(error) => error.name(era).to_owned(),
        },
        Response::AlterReplicaLogDirs(answer) => or_ok(answer.error, era),
        Response::DescribeProducers(answer) => transaction_lines::described(answer, era),
        Response::DeleteRecords(answer) => results(&answer.partitions, era, |partition, low_watermark| {
            format!("{partition} low watermark {low_watermark}")
        }),
        Response::ControllerRegistration(answer) => {
            answer.error.map_or("done", |error| error.name(era)).to_owned()
        }
        Response::BrokerRegistration(answer) => match answer.epoch {
            Ok(epoch) => format!("broker epoch {epoch}"),
            Err(error) => error.name(era).to_owned(),
        },
        Response::BrokerHeartbeat(answer) => quorum_lines::heartbeat_response(answer, era),
        Response::AllocateProducerIds(answer) => match &answer.block {
            Ok(block) => {
                let (first_id, last_id) = (block.start, block.end - 1);
                format!("producer ids {first_id} to {last_id}")
            }
            Err(error) => error.name(era).to_owned(),
        },
        Response::AssignReplicasToDirs(answer) => match &answer.partitions {
            Ok(_) => "done".to_owned(),
            Err(error) => error.name(era).to_owned(),
        },
        Response::CreateTopics(_)
        | Response::DeleteTopics(_)
        | Response::CreatePartitions(_)
        | Response::AlterClientQuotas(_)
        | Response::IncrementalAlterConfigs(_)
        | Response::AddRaftVoter(_)
        | Response::RemoveRaftVoter(_)
        | Response::UnregisterBroker(_)
        | Response::UpdateFeatures(_)
        | Response::ElectLeaders(_)
        | Response::AlterPartitionReassignments(_) => {
            response.refusal().map_or("ok", |refusal| refusal.name(era)).to_owned()
        }
        Response::ListPartitionReassignments(answer) => match &answer.outcome {
            Ok(moving) if moving.is_empty() => "none".to_owned(),
            Ok(moving) => joined(moving.iter().map(|one| one.partition.to_string())),
            Err(refusal) => refusal.name(era).to_owned(),
        },
        Response::FetchSnapshot(answer) => match answer.error {
            Some(error) => error.name(era).to_owned(),
            None => {
                let (chunk_size, total_size) = (answer.bytes.len(), answer.size);
                format!("{chunk_size} of the snapshot's {total_size} bytes")
            }
        },
        Response::Vote(answer) => quorum_lines::vote_response(answer, era),
        Response::BeginQuorumEpoch(answer) => {
            quorum_lines::epoch_response(answer.error, answer.leader, answer.epoch, era)
        }
        Response::EndQuorumEpoch(answer) => {
            quorum_lines::epoch_response(answer.error, answer.leader, answer.epoch, era)
        }
        Response::AlterPartition(alter) => match alter.error {
            Some(error) => error.name(era).to_owned(),
            None => results(&alter.partitions, era, |partition, state| {
                let (isr, partition_epoch) = (isr(&state.isr), state.zk_version);
                format!("{partition}: ISR is {isr}, state version {partition_epoch}")
            }),
        },
        Response::ZooKeeper(answer) => zookeeper_response(answer, era),
        other => share_lines::response(other, era).unwrap_or_else(|| format!("{other:?}")),
    };
    let api_name = response.api().map_or("no", |api| api.name_in(era));
    format!("{api_name} response: {body}")
}

fn zookeeper_response(answer: &ZooKeeperResponse, era: &Era) -> String {
    match &answer.answer {
        ZooKeeperAnswer::Connected { session, .. } => format!("session {}", session.0),
        ZooKeeperAnswer::SessionExpired => "session expired".to_owned(),
        ZooKeeperAnswer::Pong => "pong".to_owned(),
        ZooKeeperAnswer::Op(Ok(result)) => match result {
            OpResult::Data(data, stat) => {
                let (znode_data, znode_version) = (data.text_in(era.release), stat.version);
                format!("{znode_data}, version {znode_version}")
            }
            OpResult::Children(names) => format!("[{}]", names.join(", ")),
            OpResult::Set(stat) => format!("version {}", stat.version),
            OpResult::Created { path, .. } => format!("created {path}"),
            OpResult::Exists(stat) => {
                if stat.is_some() { "the znode exists" } else { "the znode does not exist" }.to_owned()
            }
            OpResult::Deleted | OpResult::Checked => "ok".to_owned(),
        },
        ZooKeeperAnswer::Op(Err(error)) => error.name().to_owned(),
        ZooKeeperAnswer::Multi(Ok(results)) => {
            format!("all {count} operations of the multi request succeeded", count = results.len())
        }
        ZooKeeperAnswer::Multi(Err((index, error))) => {
            format!("operation {index} of the multi request failed: {error}", error = error.name())
        }
        ZooKeeperAnswer::Closed => "closed".to_owned(),
        ZooKeeperAnswer::WatchesSet => "watches set".to_owned(),
    }
}
