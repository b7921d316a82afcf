"""Sequences for transactions."""

from codec import TRANSACTIONAL, Struct
from family_groups import GROUP, LONG, Groups
from family_records import Log, Producer
from script import Topic, name
from symbols import PREFIX, UNKNOWN_PRODUCER_ID

ID = name("transaction")
COORDINATOR = "transaction:" + ID


class Transactions(Log, Groups):
    """Producers with the same transactional id take turns, and the older one is sometimes still active."""

    def run(self) -> None:
        self.set_up(self.pick(1, 1, 1, 3))
        self.producers = [Producer()]
        self.added: set[tuple[str, int] | str] = set()
        self.initialise(self.producers[0])
        self.invent_members(self.pick("", "a"))
        self.repeat(3, {self.follow_protocol: 1})
        actions = {self.produce: 10, self.commit_offsets: 4, self.end: 6, self.restart: 2, self.bump: 1}
        actions |= {self.fetch: 2, self.list_offsets: 1, self.fetch_offsets: 3, self.describe: 3}
        self.repeat(22, actions | {self.describe_producers: 1, self.inspect: 1, self.stray: 1})
        self.read_all()

    def protocol_version(self, api: str, first_of_version_2: int) -> int:
        return self.version(api, 3 if api == "Produce" else 0, first_of_version_2 - 1)

    def must_add(self, what: tuple[str, int] | str) -> bool:
        return what not in self.added and self.chance(0.92)

    def producer(self) -> Producer:
        return self.mostly(self.producers[-1], *self.producers[-2:], rate=0.15)

    def credentials(self, producer: Producer) -> Struct:
        return {
            "TransactionalId": ID,
            "ProducerId": self.mostly(producer.id, UNKNOWN_PRODUCER_ID, rate=0.02),
            "ProducerEpoch": self.mostly(producer.epoch, max(producer.epoch - 1, 0), producer.epoch + 1),
        }

    def coordinate(self, api: str, request: Struct, version: int | None = None) -> Struct:
        to = self.mostly(COORDINATOR, "not-" + COORDINATOR, rate=0.02)
        answer: Struct = self.ask(api, request, to, version, settle=COORDINATOR)
        return answer

    def initialise(self, producer: Producer, **current: object) -> None:
        timeout = self.mostly(LONG, 0, 900_000, 900_001, rate=0.04)
        for _ in range(3):
            request = {"TransactionalId": ID, "TransactionTimeoutMs": timeout} | current
            answer = self.coordinate("InitProducerId", request, self.version("InitProducerId", 3 if current else 0))
            producer.adopt(answer)
            if answer["ErrorCode"] in ("NONE", "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"):
                break
            timeout = LONG
        self.added.clear()

    def restart(self) -> None:
        self.producers.append(Producer())
        self.initialise(self.producers[-1])

    def bump(self) -> None:
        producer = self.producer()
        self.initialise(producer, **self.credentials(producer))

    def add_partition(self, producer: Producer, topic: Topic, partition: int) -> None:
        places = self.mostly([(topic, partition)], [(topic, partition), (Topic(name("missing")), 0)], rate=0.03)
        request = self.credentials(producer) | {"Topics": [t.fields() | {"Partitions": [n]} for t, n in places]}
        request = {"V3AndBelow" + key: value for key, value in request.items()}
        self.coordinate("AddPartitionsToTxn", request, self.version("AddPartitionsToTxn", 0, 3))
        self.added.add((topic.name, partition))

    def produce(self) -> None:
        producer, (topic, partition), batch = self.producer(), self.place(self.topics, rate=0.02), self.batch()
        if self.must_add((topic.name, partition)):
            self.add_partition(producer, topic, partition)
        due = producer.sequences.get((topic.name, partition), 0)
        batch |= self.credentials(producer) | {"Sequence": self.mostly(due, 0, due + 1)}
        batch["Flags"] = self.mostly(TRANSACTIONAL, 0, rate=0.02)
        sender = self.mostly(batch.pop("TransactionalId"), None, rate=0.01)
        if self.send(topic, partition, [batch], self.protocol_version("Produce", 12), TransactionalId=sender) == "NONE":
            producer.sequences[topic.name, partition] = batch["Sequence"] + len(batch["Items"])

    def commit_offsets(self) -> None:
        producer = self.producer()
        if self.must_add(GROUP):
            self.coordinate("AddOffsetsToTxn", self.credentials(producer) | {"GroupId": GROUP})
            self.added.add(GROUP)
        request = self.credentials(producer) | {"GroupId": GROUP, "Topics": self.offsets()} | self.identity()
        self.ask("TxnOffsetCommit", request, self.coordinator(), self.protocol_version("TxnOffsetCommit", 5))

    def end(self) -> None:
        producer = self.producer()
        request, version = (
            self.credentials(producer) | {"Committed": self.chance(0.6)},
            self.protocol_version("EndTxn", 5),
        )
        producer.adopt(self.coordinate("EndTxn", request, version))
        if self.chance(0.15):  # The response was lost.
            self.coordinate("EndTxn", request | {"Committed": request["Committed"] ^ self.chance(0.2)}, version)
        self.added.clear()

    def describe(self) -> None:
        if self.chance(0.6):
            self.coordinate("DescribeTransactions", {"TransactionalIds": self.mostly([ID], [ID, ID], rate=0.02)})
            return
        request = {
            "StateFilters": self.mostly([], ["Ongoing"], ["Empty", "CompleteAbort"], ["Odd"], rate=0.5),
            "ProducerIdFilters": self.mostly([], [self.producers[-1].id], [UNKNOWN_PRODUCER_ID], rate=0.3),
            "DurationFilter": self.mostly(-1, 10**7, rate=0.15),
            "TransactionalIdPattern": self.mostly(None, PREFIX + ".*", PREFIX, "", "(", rate=0.4),
        }
        self.ask("ListTransactions", request, COORDINATOR, hide=["others"])


class Transactions2(Transactions):
    """Version 2 of the protocol (KIP-890): the brokers add partitions, and every transaction has a new epoch."""

    def protocol_version(self, api: str, first_of_version_2: int) -> int:
        return self.version(api, first_of_version_2)

    def must_add(self, what: tuple[str, int] | str) -> bool:
        return False
