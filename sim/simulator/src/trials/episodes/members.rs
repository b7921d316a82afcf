//! Changes of a group or a share group: its members, their subscriptions, and their positions.

use super::cast::{GUEST, STRANGER, SUCCESSOR, setting, topics_of};
use super::script::Script;
use crate::language::grammar::condition::{Condition, ShareIs};
use crate::language::grammar::step::{Seek, ShareSubscribe, StartWord, Step};
use crate::language::grammar::words::{Many, Partition, Span};
use crate::trials::groups::departure;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{millis, node};
use crate::trials::steps::{by, subscription, when};
use kafka::command::StartAt;
use kafka::ids::Offset;

impl Script<'_> {
    /// Lets a further consumer join its group, or leave it if it has joined.
    pub(super) fn toggle_guest(&mut self, guest: &'static str) {
        if self.guests.contains(&guest) {
            self.guests.retain(|other| *other != guest);
            return self.add(Step::Close(by(guest)));
        }
        self.guests.push(guest);
        if guest == GUEST && !self.cast.share_members.is_empty() {
            self.share_as_guest(1);
        } else {
            self.add(subscription(guest, self.cast.shape.topics()));
        }
    }

    /// Subscribes the guest to the share group. It takes `processing` milliseconds for each record.
    fn share_as_guest(&mut self, processing: u64) {
        let commits = self.random.one_in(2).then_some(true);
        self.add(Step::ShareSubscribe(ShareSubscribe {
            by: by(GUEST),
            to: self.cast.shape.topics(),
            processing: Some(Span(millis(processing))),
            commits,
            ..ShareSubscribe::default()
        }));
    }

    /// Lets a member of the share group work for longer than its locks last.
    pub(super) fn outlast_locks(&mut self) {
        let lock = setting(self.cast.cluster, "group.share.record.lock.duration.ms");
        let lock: u64 =
            lock.and_then(|it| it.parse().ok()).expect("a plan with share groups has short locks");
        if !self.guests.contains(&GUEST) {
            self.guests.push(GUEST);
        }
        let processing = self.random.of(&[lock / 2, lock + 20]);
        self.share_as_guest(processing);
        self.wait(1_200);
        self.write_everywhere();
        self.wait(lock);
    }

    /// Lets a consumer try to join that the group must refuse.
    pub(super) fn send_stranger(&mut self) {
        let mut join = subscription(STRANGER, self.cast.shape.topics());
        if !self.cast.share_members.is_empty() {
            // The first member decides the type of a group for good.
            let group = self.cast.client_setting(STRANGER, "group.id").expect("it has a group").to_owned();
            let exists =
                ShareIs { group, of: Partition(self.focus), start: None, records: None, deliveries: None };
            join = when(Condition::Share(exists), millis(100), vec![join]);
        }
        self.add(join);
        self.guests.push(STRANGER);
        self.wait(200);
    }

    pub(super) fn dismiss_guests(&mut self) {
        for guest in std::mem::take(&mut self.guests) {
            // A consumer that another fault has stopped would subscribe again when it starts.
            self.add_all(vec![Step::Resume(node(guest)), Step::restart(node(guest)), Step::Close(by(guest))]);
        }
    }

    /// Subscribes a member to only one topic until the episode ends.
    pub(super) fn narrow_subscription(&mut self, member: &str) {
        let topic = self.random.of(&self.cast.shape.topics().0);
        self.add(subscription(member, Many(vec![topic])));
        self.repairs.push(subscription(member, topics_of(self.cast.shape, member)));
    }

    /// Makes a member seek to the start of each partition that it owns.
    pub(super) fn rewind_member(&mut self, member: &str) {
        let to = StartWord(self.random.of(&[StartAt::Earliest, StartAt::Offset(Offset::ZERO)]));
        for (of, _) in &self.cast.shape.partitions {
            self.add(Step::Seek(Seek { by: member.to_owned(), of: Partition(*of), to }));
        }
    }

    pub(super) fn restart_client(&mut self, client: &str) {
        self.inject(Fault::kill(&node(client)), &[10, 1_000]);
    }

    /// Makes a member of the consumer group leave and join again, which changes the generation twice.
    pub(super) fn leave_and_join(&mut self, member: &str) {
        let topics = topics_of(self.cast.shape, member);
        self.add(self.random.of(&[departure(self.cast.cluster, member), Step::Unsubscribe(by(member))]));
        self.wait_one_of(&[50, 1_000, 4_000]);
        self.add(subscription(member, topics));
    }

    /// Lets another process join with the `group.instance.id` of the first member, until that one is restarted.
    pub(super) fn replace_static_member(&mut self) {
        let (_, topics) = self.cast.shape.members[0].clone();
        self.add(Step::restart(node(SUCCESSOR)));
        self.wait(1);
        self.add(subscription(SUCCESSOR, topics));
        self.has_successor = true;
    }

    /// Stops the process that has replaced a static member, and starts that member again.
    pub(super) fn restore_static_member(&mut self) {
        let (first, topics) = self.cast.shape.members[0].clone();
        self.add(Step::Close(by(SUCCESSOR)));
        self.wait(500);
        self.add(Step::Kill(node(SUCCESSOR)));
        self.restart_client(&first);
        self.wait(1);
        self.add(subscription(&first, topics));
    }
}
