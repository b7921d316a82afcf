"""Sequences that write and read records."""

from dataclasses import dataclass, field

from codec import CONTROL, LOG_APPEND_TIME, TRANSACTIONAL, Struct
from script import Script, Topic, config_list, rows
from session import Stuck
from symbols import HOUR, UNKNOWN_PRODUCER_ID, UNKNOWN_SESSION_ID

LAST_SEQUENCE = 2**31 - 1
TOPIC_SETTINGS = [
    ("cleanup.policy", "compact"),
    ("cleanup.policy", "compact,delete"),
    ("message.timestamp.type", "LogAppendTime"),
    ("message.timestamp.before.max.ms", str(24 * HOUR)),
    ("max.message.bytes", "500"),
    ("min.insync.replicas", "3"),
    *(("compression.type", kind) for kind in ("gzip", "uncompressed", "lz4", "zstd", "snappy")),
]


@dataclass
class Producer:
    id: int | str = UNKNOWN_PRODUCER_ID
    epoch: int = 0
    sequences: dict[tuple[str, int], int] = field(default_factory=dict)
    sent: list[tuple[Topic, int, Struct]] = field(default_factory=list)

    def adopt(self, answer: Struct | str) -> None:
        """Takes the id and epoch from a response to InitProducerId or EndTxn."""
        for row in rows(answer):
            if row["ErrorCode"] == "NONE" and row.get("ProducerId", -1) != -1:
                self.id, self.epoch, self.sequences = row["ProducerId"], row["ProducerEpoch"], {}


class Log(Script):
    """The requests that the families with records share."""

    def set_up(self, replicas: int = 1, configs: Struct | None = None, topics: int = 1) -> None:
        self.configs = {"retention.ms": "-1"} | (configs or {})
        self.topics = [self.create(f"t{n}", self.pick(1, 2), replicas, self.configs) for n in range(topics)]
        self.replicated = replicas > 1
        self.ends: dict[tuple[str, int], int] = {}

    def batch(self, odd: float = 0.0) -> Struct:
        items = []
        for _ in range(self.pick(1, 1, 2, 3, 5)):
            time = self.mostly(f"T+{self.random.randrange(50)}", f"T-{48 * HOUR}", f"T+{9 * HOUR}", -1, 0, rate=odd)
            value = self.mostly(f"v{self.random.randrange(1000)}", None, "", "x" * 300, "x" * 600, rate=2 * odd)
            headers = self.mostly([], [["h", "1"], ["h", None]])
            key = self.mostly(self.pick("a", "b", "c"), None, "", rate=2 * odd)
            items.append({"Timestamp": time, "Key": key, "Value": value, "Headers": headers})
        return {"Items": items, "Compression": self.mostly("none", "gzip", rate=3 * odd)}

    def send(
        self, topic: Topic, partition: int, batches: list[Struct], version: int | None = None, **more: object
    ) -> str:
        """Produces, and returns the error. Only acks=-1 leaves a replicated partition in a known state."""
        data = topic.fields() | {"PartitionData": [{"Index": partition, "Records": batches}]}
        request = {"Acks": -1 if self.replicated else self.pick(-1, 1), "TimeoutMs": 50000, "TopicData": [data]} | more
        answer = self.ask("Produce", request, self.leader(topic), version or self.version("Produce", 3))
        for row in rows(answer, "Responses", "PartitionResponses"):
            end = row["BaseOffset"] + len(batches[0]["Items"]) if row["ErrorCode"] == "NONE" else 0
            self.ends[topic.name, partition] = max(end, self.ends.get((topic.name, partition), 0))
            return str(row["ErrorCode"])
        return "unknown"

    def offset(self, topic: Topic, partition: int) -> int:
        end = self.ends.get((topic.name, partition), 0)
        return self.mostly(self.pick(0, end, self.random.randint(0, end)), end + 1, end + 100, -1, rate=0.08)

    def position(self, topic: Topic, partition: int) -> Struct:
        return {
            "Partition": partition,
            "FetchOffset": self.offset(topic, partition),
            "PartitionMaxBytes": self.mostly(100000, 0, 1, 200, rate=0.2),
            "CurrentLeaderEpoch": self.mostly(self.pick(-1, topic.epoch), 0, 1, 2, rate=0.06),
            "LastFetchedEpoch": self.mostly(-1, 0, 0, 1, rate=0.08),
        }

    def fetch_options(self) -> Struct:
        return {"MaxWaitMs": self.pick(0, 0, 20), "MinBytes": self.pick(0, 1, 10**6), "IsolationLevel": self.pick(0, 1)}

    def read(self, request: Struct, broker: int, version: int | None = None) -> Struct:
        """Fetches, and gives up the sequence if a follower has served the request."""
        answer: Struct = self.ask("Fetch", request, broker, version)
        elsewhere = {key for topic in self.topics if topic.leader != broker for key in (topic.name, topic.id)}
        for topic in rows(answer, "Responses"):
            served = any(partition["ErrorCode"] == "NONE" for partition in rows(topic, "Partitions"))
            if served and topic.get("Topic", topic.get("TopicId")) in elsewhere:
                raise Stuck("a follower's high watermark depends on timing")
        return answer

    def fetch(self) -> None:
        topic, partition = self.place(self.topics)
        topics = [topic.fields() | {"Partitions": [self.position(topic, partition)]}]
        self.read(self.fetch_options() | {"Topics": topics}, self.leader(topic))

    def read_all(self) -> None:
        for topic in self.topics:
            partitions = [{"Partition": n, "PartitionMaxBytes": 100000} for n in range(topic.partitions)]
            request = {"IsolationLevel": self.pick(0, 1), "Topics": [topic.fields() | {"Partitions": partitions}]}
            self.ask("Fetch", request, topic.leader, self.version("Fetch", 10))

    def list_offsets(self) -> None:
        topic, partition = self.place(self.topics)
        newest = -1 if "message.timestamp.type" in self.configs else -3  # The broker's clock decides about ties.
        time = self.mostly(self.pick(-1, -2, newest, f"T+{self.random.randrange(55)}"), 0, -4, -5, -6, -9, rate=0.12)
        partitions = [{"PartitionIndex": partition, "Timestamp": time, "CurrentLeaderEpoch": self.mostly(-1, 0, 1)}]
        topics = [topic.fields() | {"Partitions": self.mostly(partitions, partitions * 2, rate=0.005)}]
        request = {"ReplicaId": -1, "IsolationLevel": self.pick(0, 1), "Topics": topics, "TimeoutMs": 30000}
        self.ask("ListOffsets", request, self.leader(topic))

    def delete_records(self) -> None:
        topic, partition = self.place(self.topics)
        partitions = [{"PartitionIndex": partition, "Offset": self.mostly(self.offset(topic, partition), -1, -2)}]
        request = {"Topics": [topic.fields() | {"Partitions": partitions}], "TimeoutMs": 50000}
        self.ask("DeleteRecords", request, self.leader(topic))

    def describe_producers(self) -> None:
        topic, partition = self.place(self.topics)
        self.ask(
            "DescribeProducers", {"Topics": [topic.fields() | {"PartitionIndexes": [partition]}]}, self.leader(topic)
        )


class Produce(Log):
    """Records of all shapes go to topics with various settings."""

    def run(self) -> None:
        self.set_up(self.pick(1, 1, 1, 2), dict(self.some(TOPIC_SETTINGS)) if self.chance(0.8) else {})
        self.repeat(16, {self.produce: 12, self.produce_oddly: 1, self.fetch: 2, self.list_offsets: 3, self.alter: 1})
        self.read_all()

    def alter(self) -> None:
        configs = dict(self.some(TOPIC_SETTINGS, 1))
        self.configs |= configs
        resource = {"ResourceType": 2, "ResourceName": self.topics[0].name, "Configs": config_list(configs)}
        self.ask("IncrementalAlterConfigs", {"Resources": [resource]}, settle="metadata")

    def produce(self) -> None:
        self.send(*self.place(self.topics), [self.batch(odd=0.04)])

    def produce_oddly(self) -> None:
        batch, place = self.batch(odd=0.1), self.place(self.topics, rate=0.2)
        if self.chance(0.4):
            self.send(*place, [batch], Acks=self.pick(2, -2) if self.replicated else self.pick(0, 0, 0, 2))
            return
        flaws: list[Struct] = [{"WrongCrc": True}, {"BaseOffset": 7}, {"OffsetStep": 2}, {"MaxTimestamp": "T+60"}]
        flaws += [{"Flags": flag} for flag in (CONTROL, LOG_APPEND_TIME, TRANSACTIONAL)]
        self.send(*place, self.mostly([batch | self.pick(*flaws)], [batch, self.batch()], [], rate=0.2))


class Idempotence(Log):
    """Producers repeat batches, skip sequence numbers and change their epochs."""

    def run(self) -> None:
        self.set_up(self.pick(1, 1, 1, 3))
        self.producers = [Producer(), Producer()]
        for producer in self.producers:
            self.initialise(producer)
        actions = {self.produce: 14, self.resend: 4, self.bump: 1, self.describe_producers: 3, self.delete_records: 1}
        self.repeat(24, actions)
        self.read_all()

    def initialise(self, producer: Producer, **current: object) -> None:
        producer.adopt(self.ask("InitProducerId", {"TransactionalId": None, "TransactionTimeoutMs": -1, **current}))

    def bump(self) -> None:
        producer = self.pick(*self.producers)
        if self.chance(0.3):
            self.initialise(producer, ProducerId=producer.id, ProducerEpoch=self.mostly(producer.epoch, -1, rate=0.2))
        else:
            producer.epoch, producer.sequences = producer.epoch + 1, {}

    def produce(self) -> None:
        producer, (topic, partition), batch = self.pick(*self.producers), self.place(self.topics, 0.01), self.batch()
        due = producer.sequences.get((topic.name, partition), 0)
        sequence = self.mostly(due, due + 1, max(due - 1, 0), 0, LAST_SEQUENCE, LAST_SEQUENCE - 1, -1, rate=0.15)
        epoch = self.mostly(producer.epoch, max(producer.epoch - 1, 0), producer.epoch + 1, rate=0.08)
        sender = self.mostly(producer.id, UNKNOWN_PRODUCER_ID, rate=0.02)
        batch |= {"ProducerId": sender, "ProducerEpoch": epoch, "Sequence": sequence}
        if self.send(topic, partition, [batch]) == "NONE" and sender == producer.id:
            producer.sequences[topic.name, partition] = (sequence + len(batch["Items"])) & LAST_SEQUENCE
            producer.epoch = max(epoch, producer.epoch)
            producer.sent.append((topic, partition, batch))

    def resend(self) -> None:
        if sent := self.pick(*self.producers).sent:
            topic, partition, batch = self.pick(*sent)
            self.send(topic, partition, [batch])


class Fetch(Log):
    """A consumer reads with and without a session, while records are added and deleted."""

    def run(self) -> None:
        self.set_up(self.pick(1, 1, 2), topics=2)
        self.session_id, self.session_epoch = 0, 0
        self.broker, self.fetch_version = self.topics[0].leader, self.version("Fetch", 7)
        self.repeat(5, {self.produce: 1})
        actions = {self.produce: 5, self.fetch: 3, self.fetch_in_session: 8, self.list_offsets: 4}
        self.repeat(24, actions | {self.delete_records: 2, self.end_of_epoch: 2, self.wait: 1, self.move: 1})
        self.ask("Fetch", {"SessionId": self.session_id, "SessionEpoch": -1}, self.broker, self.fetch_version)

    def produce(self) -> None:
        self.send(*self.place(self.topics, rate=0), [self.batch()])

    def fetch_in_session(self) -> None:
        local = [topic for topic in self.topics if topic.leader == self.broker or self.chance(0.05)]
        topics: dict[str, Struct] = {}
        for topic, partition in self.places(local, self.pick(0, 0, 1, 2) if self.session_id else 3, rate=0.01):
            topics.setdefault(topic.name, topic.fields() | {"Partitions": []})
            topics[topic.name]["Partitions"].append(self.position(topic, partition))
        topic, partition = self.place(local, rate=0)
        epoch = self.mostly(self.session_epoch, self.session_epoch + 1, 0, -1, rate=0.08)
        request = self.fetch_options() | {
            "SessionId": self.mostly(self.session_id, UNKNOWN_SESSION_ID, rate=0.03),
            "SessionEpoch": epoch,
            "MaxBytes": self.mostly(10**6, 1, 300, rate=0.15),
            "Topics": list(topics.values()),
            "ForgottenTopicsData": self.mostly([], [topic.fields() | {"Partitions": [partition]}], rate=0.12),
        }
        for answer in rows(self.read(request, self.broker, self.mostly(self.fetch_version, 12, 13, rate=0.01))):
            self.session_id = answer["SessionId"]
            self.session_epoch = epoch + 1 if self.session_id else 0

    def wait(self) -> None:
        """A request waits at the end of the log for the next batch."""
        topic, partition = self.place(self.topics, rate=0)
        end = self.ends.get((topic.name, partition), 0)
        position = {"Partition": partition, "FetchOffset": end, "PartitionMaxBytes": 100000}
        request = {"MaxWaitMs": 300000, "MinBytes": 1, "Topics": [topic.fields() | {"Partitions": [position]}]}
        self.ask("Fetch", request, topic.leader, client="reader", blocks=2)
        self.append(topic, partition, blocks=50)

    def append(self, topic: Topic, partition: int, **more: int) -> None:
        batch = self.batch()
        data = topic.fields() | {"PartitionData": [{"Index": partition, "Records": [batch]}]}
        self.ask("Produce", {"Acks": -1, "TimeoutMs": 50000, "TopicData": [data]}, topic.leader, 9, **more)
        self.ends[topic.name, partition] = self.ends.get((topic.name, partition), 0) + len(batch["Items"])

    def move(self) -> None:
        """The second topic's follower becomes its leader, once."""
        topic = self.topics[1]
        if not self.replicated or topic.epoch:
            return
        replicas, indexes = [topic.leader % 3 + 1, topic.leader], list(range(topic.partitions))
        moves = topic.fields() | {"Partitions": [{"PartitionIndex": n, "Replicas": replicas} for n in indexes]}
        self.ask("AlterPartitionReassignments", {"Topics": [moves]}, settle="metadata")
        self.ask("ElectLeaders", {"TopicPartitions": [topic.fields() | {"Partitions": indexes}]}, settle="metadata")
        topic.leader, topic.epoch = replicas[0], 1
        for partition in indexes:  # Until then, the new leader's high watermark may lag.
            self.append(topic, partition)

    def end_of_epoch(self) -> None:
        topic, partition = self.place(self.topics)
        epochs = {"LeaderEpoch": self.pick(0, 0, 1, -1), "CurrentLeaderEpoch": self.pick(-1, 0, 0, 1)}
        request = {"ReplicaId": -1, "Topics": [topic.fields() | {"Partitions": [{"Partition": partition} | epochs]}]}
        self.ask("OffsetForLeaderEpoch", request, self.leader(topic))
