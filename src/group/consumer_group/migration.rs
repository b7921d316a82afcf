//! Converts a group between the two protocols (`convertToConsumerGroup`, `convertToClassicGroup`). Its offsets stay.
//!
//! - The first member of the consumer protocol converts a classic group. The generation becomes all three epochs, and
//!   each member keeps its assignment.
//! - When the last such member is removed or replaced, the group becomes a classic group again. The group epoch becomes
//!   the generation, and each member's target its assignment.
//!
//! `group.consumer.migration.policy` can forbid either for a group with members.

use super::ConsumerGroup;
use super::operation::{Operation, Refusal, Timeout};
use super::records::Record;
use super::state::{Assignment, ClassicProtocols, MemberState, Owned, Partitions, Subscription};
use crate::collections::Collect;
use crate::common::Reason;
use crate::consumer::protocol::{self, PROTOCOL_TYPE};
use crate::error::ErrorCode;
use crate::flaw;
use crate::group::Name;
use crate::group::coordinator::GroupCoordinator;
use crate::group::metadata::{CLIENT_HOST, Group, GroupState, Member};
use crate::group::records::Key;
use crate::group::shards::Change;
use crate::group::topics::Topics;
use crate::hash_order::HashOrder;
use crate::ids::TopicId;
use crate::messages::schema::{Malformed, Reader};
use crate::note::GroupNote;
use crate::safety::{GroupCheck, ShareCheck};
use crate::subject::Subject;
use crate::time::Micros;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the coordinator uses of a classic member's serialized subscription.
pub(super) struct ClassicSubscription {
    pub topics: Arc<BTreeSet<Name>>,
    pub owned: Partitions,
    pub rack: Option<Name>,
}

fn read_version(reader: &mut Reader) -> Result<i16, Malformed> {
    Some(reader.int16()?).filter(|version| *version >= 0).ok_or(Malformed)
}

/// Reads partitions by topic name, and leaves out those of unknown topics.
fn read_partitions(reader: &mut Reader, topics: &Topics) -> Result<Partitions, Malformed> {
    let by_name = reader.list(|reader| Ok((reader.string()?, reader.list(Reader::int32)?)))?;
    let known = by_name.into_iter().filter_map(|(name, numbers)| Some((topics.get(&name)?.id, numbers)));
    Ok(known.flat_map(|(id, numbers)| numbers.into_iter().map(move |number| (id, number))).collect_set())
}

/// Reads a subscription. Unlike a consumer, the coordinator keeps the names of topics that do not exist.
pub(super) fn read_subscription(bytes: &Bytes, topics: &Topics) -> Result<ClassicSubscription, Malformed> {
    let mut reader = Reader::new(bytes);
    let (version, names, _user_data) =
        (read_version(&mut reader)?, reader.list(Reader::string)?, reader.nullable_bytes()?);
    let owned = if version >= 1 { read_partitions(&mut reader, topics)? } else { Partitions::new() };
    let _generation = if version >= 2 { reader.int32()? } else { -1 };
    let rack = if version >= 3 { reader.nullable_string()?.filter(|rack| !rack.is_empty()) } else { None };
    Ok(ClassicSubscription { topics: Arc::new(names.into_iter().collect_btree_set()), owned, rack })
}

/// Reads an assignment, and returns whether it has user data.
fn read_assignment(bytes: &Bytes, topics: &Topics) -> Result<(Partitions, bool), Malformed> {
    if bytes.is_empty() {
        return Ok((Partitions::new(), false));
    }
    let mut reader = Reader::new(bytes);
    read_version(&mut reader)?;
    Ok((read_partitions(&mut reader, topics)?, reader.nullable_bytes()?.is_some_and(|data| !data.is_empty())))
}

/// Serializes the assignment of a classic member, in the version of its subscription.
pub(super) fn write_assignment<'a>(
    partitions: impl IntoIterator<Item = &'a (TopicId, i32)>,
    subscription: &Bytes,
    coordinator: &GroupCoordinator,
) -> Bytes {
    let version = read_version(&mut Reader::new(subscription))
        .unwrap_or(0)
        .min(protocol::newest_version(&coordinator.era));
    protocol::write_assignment(&coordinator.shards.topics.named(partitions), version, &coordinator.era)
}

impl Operation<'_, '_> {
    /// Creates the consumer group, in place of the classic group with its id if there is one.
    pub(super) fn become_consumer_group(&mut self) -> Result<(), Refusal> {
        let refusal = |message| Refusal(ErrorCode::GROUP_ID_NOT_FOUND, message);
        if ShareCheck::GroupOfOtherType.decides(self.coordinator.share_group(self.name).is_some()) {
            return Err(refusal("The group is a share group."));
        }
        let Some(classic) = self.coordinator.classic_group(self.name) else { return self.create() };
        if classic.state == GroupState::Empty {
            return self.delete_group().and_then(|()| self.create());
        }
        let config = &self.coordinator.config.groups;
        if !config.migration.upgrades {
            return Err(refusal(
                "group.consumer.migration.policy does not allow the upgrade of a classic group.",
            ));
        } else if GroupCheck::UnsafeUpgrade.decides(!classic.is_of_consumers()) {
            return Err(refusal("The group is a classic group of another protocol type."));
        } else if classic.members.len() > config.max_size {
            return Err(refusal("The classic group has more than group.consumer.max.size members."));
        }
        let (group, mut context) =
            self.coordinator.group_with_context(self.name, self.env).expect("the group is classic");
        group.fail_waiting_requests(ErrorCode::REBALANCE_IN_PROGRESS, &mut context);
        let (generation, protocol, members) =
            (group.generation, group.protocol.clone(), group.members.clone());
        let mut converted = Vec::new();
        for member in &members {
            // Kafka throws an exception for a group that has not chosen its assignor yet.
            let protocol =
                protocol.as_ref().filter(|name| member.protocols.iter().any(|(own, _)| own == *name));
            let Some(protocol) = protocol else {
                flaw::mark("failed-upgrade", Subject::cluster().with_group(self.name));
                return Err(Refusal(
                    ErrorCode::UNKNOWN_SERVER_ERROR,
                    "The classic group has no assignor yet.",
                ));
            };
            let malformed = |_| refusal("A subscription or assignment of the classic group is malformed.");
            let (target, has_user_data) =
                read_assignment(&member.assignment, self.topics()).map_err(malformed)?;
            if GroupCheck::UnsafeUpgrade.decides(has_user_data) {
                return Err(refusal(
                    "The classic group uses a custom assignor, whose user data would be lost.",
                ));
            }
            let sent = read_subscription(&member.subscription(protocol), self.topics()).map_err(malformed)?;
            converted.push((member, sent, Arc::new(target)));
        }
        self.delete_group()?;
        self.create()?;
        for (member, sent, _) in &converted {
            let classic = ClassicProtocols {
                session_timeout: member.session_timeout.millis() as i32,
                protocols: member.protocols.clone(),
            };
            let subscription = Subscription {
                instance: member.instance.clone(),
                rack: sent.rack.clone(),
                client: member.client.clone(),
                host: CLIENT_HOST.into(),
                topics: sent.topics.clone(),
                pattern: None,
                rebalance_timeout: member.rebalance_timeout.millis() as i32,
                assignor: None,
                classic: Some(classic),
            };
            self.add(Record::Subscription(member.id.clone(), Some(Arc::new(subscription))))?;
            self.start(&member.id, Timeout::Session, member.session_timeout);
        }
        let is_stored = self.decide(|rules| rules.converted_metadata, |rule| rule.is_stored());
        let (hash, sizes) = if is_stored { self.topic_metadata() } else { (0, None) };
        if sizes.is_some() {
            self.add(Record::Topics(sizes))?;
        }
        self.add(Record::Epoch(Some((generation, hash))))?;
        converted.iter().try_for_each(|(member, _, target)| {
            self.add(Record::Target(member.id.clone(), Some(target.clone())))
        })?;
        self.add(Record::TargetEpoch(Some((generation, None))))?;
        for (member, _, target) in converted {
            let (assigned, revoking) =
                (target.iter().map(|partition| (*partition, generation)).collect_map(), Owned::new());
            let assignment = Assignment {
                epoch: generation,
                previous_epoch: generation,
                state: MemberState::Stable,
                assigned,
                revoking,
            };
            self.add(Record::Assignment(member.id.clone(), Some(Arc::new(assignment))))?;
        }
        self.note(|_| GroupNote::Converted { to_consumer: true, epoch: generation });
        Ok(())
    }

    fn create(&mut self) -> Result<(), Refusal> {
        self.coordinator.shards.compared_at.remove(self.name);
        self.change(Change::NewConsumerGroup(self.name.clone()), None)
    }

    /// Adds the tombstones of the group, whatever its type.
    pub(in crate::group) fn delete_group(&mut self) -> Result<(), Refusal> {
        match self.coordinator.consumer_group(self.name) {
            Some(group) => group.tombstones().into_iter().try_for_each(|record| self.add(record)),
            None => self.change(
                Change::Removal(self.name.clone()),
                [(Key::Group { group: self.name.clone() }.write(), None)],
            ),
        }
    }

    /// Creates an empty classic group, with or without a record.
    pub(in crate::group) fn create_classic_group(&mut self, is_logged: bool) -> Result<(), Refusal> {
        self.set_classic_group(Group::new(self.name.clone(), self.env.wall), is_logged)
    }

    fn set_classic_group(&mut self, group: Group, is_logged: bool) -> Result<(), Refusal> {
        let value = || group.to_record(&group.assignments()).write(&self.coordinator.era);
        let record = is_logged.then(|| (Key::Group { group: self.name.clone() }.write(), Some(value())));
        self.change(
            Change::Classic { group: self.name.clone(), is_simple: group.members.is_empty() },
            record,
        )?;
        self.coordinator.table_entry(self.name, self.env).replace_members(group);
        Ok(())
    }

    /// Returns whether the group becomes a classic group if these members are removed.
    pub(super) fn can_downgrade(&self, removed: &BTreeSet<Name>) -> bool {
        let members = &self.group().members;
        self.coordinator.config.groups.migration.downgrades
            && members.len() > removed.len()
            && members.iter().all(|(id, member)| member.is_classic() || removed.contains(id))
    }

    /// Returns whether the group becomes a classic group if a classic member replaces this one.
    pub(super) fn can_downgrade_after_replacing(&self, replaced: &Name) -> bool {
        self.coordinator.config.groups.migration.downgrades
            && self.group().members.iter().all(|(id, member)| member.is_classic() || id == replaced)
    }

    /// Replaces the consumer group with a classic group of all members but `removed`. `group` has its members, its
    /// generation and its assignments.
    pub(super) fn downgrade(
        &mut self,
        group: &ConsumerGroup,
        removed: &BTreeSet<Name>,
        rebalances: bool,
    ) -> Result<(), Refusal> {
        let mut classic = Group::new(self.name.clone(), self.env.wall);
        for (id, member) in group.members.iter().filter(|(id, _)| !removed.contains(*id)) {
            let subscription = &member.subscription;
            let own = subscription.classic.as_ref().expect("only classic members remain");
            let session_timeout = Micros::from_millis(own.session_timeout.into());
            let member = Member {
                id: id.clone(),
                instance: subscription.instance.clone(),
                client: subscription.client.clone(),
                session_timeout,
                rebalance_timeout: Micros::from_millis(subscription.rebalance_timeout.into()),
                protocols: own.protocols.clone(),
                assignment: Bytes::new(),
                joins: None,
                syncs: None,
                is_new: false,
                expires_at: Some(self.env.now + session_timeout),
            };
            classic.add(member, &PROTOCOL_TYPE.into());
        }
        let protocol = classic.vote(HashOrder::Java);
        for member in &mut classic.members {
            member.assignment = write_assignment(
                &*group.target(&member.id),
                &member.subscription(&protocol),
                self.coordinator,
            );
        }
        let generation =
            if rebalances { self.rules().downgraded_group.generation(group.epoch) } else { group.epoch };
        (classic.state, classic.generation, classic.protocol) =
            (GroupState::Stable, generation, Some(protocol));
        classic.subscribed = classic.subscribed_topics();
        self.note(|_| GroupNote::Converted { to_consumer: false, epoch: group.epoch });
        self.delete_group()?;
        self.set_classic_group(classic, true)?;
        if GroupCheck::RebalanceAfterDowngrade.decides(rebalances) {
            self.report();
            let (group, mut context) =
                self.coordinator.group_with_context(self.name, self.env).expect("the group is classic");
            group.prepare_rebalance(
                if removed.is_empty() { Reason::Subscribes } else { Reason::Left },
                &mut context,
            );
        }
        Ok(())
    }
}
