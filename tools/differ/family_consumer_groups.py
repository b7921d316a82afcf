"""Sequences for groups with the consumer protocol (KIP-848), alone and together with classic members."""

import struct
from dataclasses import dataclass, field

from codec import Struct
from family_groups import COORDINATOR, GROUP, LONG, Groups, Member
from script import config_list, name, rows

GROUP_RESOURCE = 32


@dataclass
class Consumer:
    """A member with the consumer protocol, as its client knows itself."""

    id: str
    instance: str | None
    topics: list[str]
    epoch: int = 0
    owned: list[Struct] = field(default_factory=list)
    assigned: list[Struct] = field(default_factory=list)


class ConsumerGroups(Groups):
    """Members join, revoke, miss responses, change their topics, restart and leave."""

    def run(self) -> None:
        # `uniform` orders several topics by their random ids, so only `range` gets more than one.
        self.assignor = self.pick(None, "uniform", "range")
        self.begin(2 if self.assignor == "range" else 1, "")
        actions = {self.beat: 30, self.beat_oddly: 4, self.change_topics: 3, self.depart: 4, self.commit: 6}
        self.repeat(45, actions | {self.fetch_as_member: 3, self.describe: 5, self.inspect: 2, self.delete: 1})

    def begin(self, topics: int, classic_clients: str) -> None:
        self.topics = [self.create(f"t{number}", self.pick(2, 3, 5)) for number in range(topics)]
        self.invent_members(classic_clients)
        self.consumers = [
            Consumer(letter, self.mostly(None, "i" + letter, "iA", rate=0.3), self.some_topics())
            for letter in "ABC"[: self.pick(2, 3)]
        ]
        # Without the interval, the responses do not depend on the time between the requests.
        configs = config_list({"consumer.assignment.interval.ms": "0", "consumer.session.timeout.ms": "60000"})
        resource = {"ResourceType": GROUP_RESOURCE, "ResourceName": GROUP, "Configs": configs}
        self.ask("IncrementalAlterConfigs", {"Resources": [resource]}, settle="metadata")

    def some_topics(self) -> list[str]:
        return sorted(topic.name for topic in self.some(self.topics))

    def send(self, consumer: Consumer, more: Struct, is_heard: bool = True) -> None:
        request = {"GroupId": GROUP, "MemberId": consumer.id, "MemberEpoch": consumer.epoch, "RebalanceTimeoutMs": -1}
        nulls = dict.fromkeys(["RackId", "SubscribedTopicNames", "ServerAssignor", "TopicPartitions"])
        request |= nulls | {"InstanceId": consumer.instance, "SubscribedTopicRegex": None} | more
        answer = self.ask("ConsumerGroupHeartbeat", request, self.coordinator(), client=consumer.id, blocks=10)
        for client, released in self.steps[-1]["outcome"].get("released", {}).items():
            self.update(self.members[client], released)
        if answer["ErrorCode"] in ("FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "GROUP_ID_NOT_FOUND"):
            consumer.epoch, consumer.owned, consumer.assigned = 0, [], []
        elif answer["ErrorCode"] == "NONE" and is_heard:
            consumer.epoch = max(answer["MemberEpoch"], 0)
            if answer["Assignment"] is not None:
                consumer.assigned = sorted(rows(answer["Assignment"], "TopicPartitions"), key=str)
            if consumer.epoch == 0:
                consumer.owned, consumer.assigned = [], []

    def all_fields(self, consumer: Consumer) -> Struct:
        return {
            "RebalanceTimeoutMs": LONG,
            "SubscribedTopicNames": consumer.topics,
            "ServerAssignor": self.assignor,
            "TopicPartitions": consumer.owned,
        }

    def beat(self) -> None:
        consumer = self.pick(*self.consumers)
        acknowledges = consumer.owned != consumer.assigned and self.chance(0.8)
        if acknowledges:
            consumer.owned = consumer.assigned
        more = {"TopicPartitions": consumer.owned} if acknowledges else {}
        is_full = consumer.epoch == 0 or self.chance(0.2)
        self.send(consumer, self.all_fields(consumer) if is_full else more, is_heard=self.chance(0.9))

    def beat_oddly(self) -> None:
        consumer = self.pick(*self.consumers)
        odd: Struct = self.pick(
            {"MemberEpoch": consumer.epoch + 1},
            {"MemberEpoch": max(consumer.epoch - 1, 0)},
            {"MemberEpoch": 0, "TopicPartitions": []},
            {"MemberEpoch": -3},
            {"InstanceId": "other"},
            {"InstanceId": ""},
            {"RackId": "r"},
            {"ServerAssignor": "unknown"},
            {"RebalanceTimeoutMs": -1},
            {"TopicPartitions": None},
            {"SubscribedTopicNames": None},
        )
        self.send(consumer, self.all_fields(consumer) | odd)

    def change_topics(self) -> None:
        consumer = self.pick(*self.consumers)
        consumer.topics = self.mostly(self.some_topics(), [], [name("missing")], rate=0.3)
        self.send(consumer, {"SubscribedTopicNames": consumer.topics} if consumer.epoch else self.all_fields(consumer))

    def depart(self) -> None:
        consumer = self.pick(*self.consumers)
        self.send(consumer, {"MemberEpoch": self.mostly(-2 if consumer.instance else -1, -1, -2, rate=0.2)})
        if consumer.instance and self.chance(0.6):  # Its process restarts.
            consumer.id, consumer.epoch, consumer.owned, consumer.assigned = consumer.id + "2", 0, [], []

    def identity(self) -> Struct:
        if self.chance(0.25):
            return super().identity()
        consumer = self.pick(*self.consumers)
        epoch = self.mostly(consumer.epoch, consumer.epoch - 1, consumer.epoch + 1, rate=0.3)
        return {"GenerationIdOrMemberEpoch": epoch, "MemberId": consumer.id, "GroupInstanceId": consumer.instance}

    def fetch_as_member(self) -> None:
        consumer = self.pick(*self.consumers)
        epoch = self.mostly(consumer.epoch, consumer.epoch - 1, rate=0.3)
        group = {"GroupId": GROUP, "MemberId": consumer.id, "MemberEpoch": epoch, "Topics": None}
        self.ask("OffsetFetch", {"Groups": [group], "RequireStable": True}, COORDINATOR, self.version("OffsetFetch", 9))

    def describe(self) -> None:
        self.ask("ConsumerGroupDescribe", {"GroupIds": [GROUP]}, self.coordinator())


class MixedGroups(ConsumerGroups):
    """Classic members and members with the consumer protocol share a group, which changes its type."""

    def run(self) -> None:
        self.assignor = "range"
        self.begin(1, self.pick("x", "xy"))
        self.type = "consumer"
        self.consumers.pop()
        self.repeat(self.pick(0, 6), {self.follow_protocol: 1})
        actions = {self.beat: 14, self.follow_protocol: 18, self.depart: 4, self.commit: 4}
        self.repeat(36, actions | {self.describe: 4, self.inspect: 2, self.stray: 1})

    def is_consumer_group(self) -> bool:
        answer = self.session.call(COORDINATOR, "ConsumerGroupDescribe", 0, {"GroupIds": [GROUP]})
        return not answer["Groups"][0]["ErrorCode"]

    def depart(self) -> None:
        # The hash codes of generated member ids would choose the leader of a group that becomes classic.
        if all(member.id in ("", member.client) for member in self.members.values()) or len(self.members) == 1:
            super().depart()

    def join(self, member: Member) -> None:
        # A consumer group would generate a random member id, by which `range` sorts the members.
        if not member.id and self.is_consumer_group():
            member.id = member.client
        super().join(member)

    def share(self, index: int) -> str:
        topic = self.topics[0]
        header = struct.pack(">hih", 0, 1, len(topic.name)) + topic.name.encode()
        return (header + struct.pack(">iii", 1, index % topic.partitions, -1)).decode("latin-1")
