"""What all families of sequences share: random choices, and a list of the steps that were executed."""

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from codec import Struct
from session import Session, Stuck
from symbols import PREFIX, UNKNOWN_TOPIC_ID

# With ZooKeeper, only the broker that is the controller handles these.
CONTROLLER_APIS = """CreateTopics DeleteTopics CreatePartitions ElectLeaders AlterPartitionReassignments
ListPartitionReassignments""".split()
# Older versions carry message formats 0 and 1, return the offsets of segments, or store offsets in ZooKeeper.
OLDEST_VERSIONS = {"Produce": 3, "Fetch": 4, "ListOffsets": 1, "OffsetCommit": 1, "OffsetFetch": 1}


@dataclass
class Topic:
    name: str
    id: str = UNKNOWN_TOPIC_ID
    leader: int = 1
    partitions: int = 0
    epoch: int = 0

    def fields(self) -> Struct:
        """The topic under all the field names that requests use. A version keeps the one that it has."""
        return {"Name": self.name, "Topic": self.name, "TopicId": self.id}


def name(short: str) -> str:
    return f"{PREFIX}.{short}"


def rows(answer: Any, *path: str) -> list[Struct]:
    """The structures at a path of lists in a normalised answer."""
    if not isinstance(answer, dict):
        return []
    if not path:
        return [answer]
    return [row for item in (answer.get(path[0]) or {}).values() for row in rows(item, *path[1:])]


def config_list(configs: dict[str, str | None]) -> list[Struct]:
    return [{"Name": key, "Value": value} for key, value in configs.items()]


class Script:
    """A family is a subclass. Its choices depend only on the seed and on the answers so far."""

    def __init__(self, session: Session, seed: int) -> None:
        self.session, self.seed, self.random = session, seed, random.Random(seed)
        self.steps: list[Struct] = []

    def run(self) -> None:
        raise NotImplementedError

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick[Choice](self, *choices: Choice) -> Choice:
        return self.random.choice(choices)

    def some(self, choices: Any, most: int = 2) -> list[Any]:
        return self.random.sample(list(choices), self.random.randint(1, min(most, len(choices))))

    def mostly[Choice](self, usual: Choice, *unusual: Choice, rate: float = 0.05) -> Choice:
        return self.pick(*unusual) if self.chance(rate) else usual

    def repeat(self, count: int, weights: dict[Callable[[], Any], int]) -> None:
        for action in self.random.choices(list(weights), list(weights.values()), k=count):
            action()

    def version(self, api: str, lowest: int = 0, highest: int = 99) -> int:
        oldest, newest = self.session.cluster.versions[api]
        oldest, newest = max(oldest, lowest, OLDEST_VERSIONS.get(api, 0)), min(newest, highest)
        return newest if self.chance(0.4) else self.random.randint(oldest, newest)

    def ask(
        self, api: str, request: Struct, to: int | str | None = None, version: int | None = None, **more: Any
    ) -> Any:
        """Executes a step, and returns its normalised answer, or None if the cluster does not offer the API."""
        if api not in self.session.cluster.versions:
            return None
        if self.session.cluster.has_zookeeper and api in CONTROLLER_APIS:
            to = "controller"
        version = self.version(api) if version is None else version
        request = self.session.cluster.codec.prune(api, version, request)
        step = {"api": api, "version": version, "to": to or self.pick(1, 2, 3), "request": request, **more}
        step["outcome"] = self.session.execute(step)
        self.steps.append(step)
        return step["outcome"]["answer"]

    def create(self, short: str, partitions: int, replicas: int = 1, configs: Struct | None = None) -> Topic:
        """Creates a topic whose partitions all have the same, known leader."""
        topic = Topic(name(short), leader=self.pick(1, 2, 3), partitions=partitions)
        brokers = [(topic.leader + n - 1) % 3 + 1 for n in range(replicas)]
        assignments = [{"PartitionIndex": index, "BrokerIds": brokers} for index in range(partitions)]
        request = topic.fields() | {"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": assignments}
        self.ask(
            "CreateTopics", {"Topics": [request | {"Configs": config_list(configs or {})}]}, 1, 4, settle="metadata"
        )
        answer = self.ask("Metadata", {"Topics": [{"Name": topic.name}], "AllowAutoTopicCreation": False}, 1, 12)
        if answer["Topics"][topic.name]["ErrorCode"] != "NONE":
            raise Stuck(f"could not create a topic with {configs}")
        topic.id = answer["Topics"][topic.name]["TopicId"]
        return topic

    def place(self, topics: list[Topic], rate: float = 0.04) -> tuple[Topic, int]:
        """A partition, which usually exists."""
        topic = self.pick(*topics)
        wrong = (Topic(name("missing"), leader=topic.leader), 0), (topic, topic.partitions)
        return self.mostly((topic, self.random.randrange(topic.partitions)), *wrong, rate=rate)

    def places(self, topics: list[Topic], count: int, rate: float = 0.04) -> list[tuple[Topic, int]]:
        """Up to `count` different partitions."""
        return list({(t.name, n): (t, n) for t, n in (self.place(topics, rate) for _ in range(count))}.values())

    def leader(self, topic: Topic) -> int:
        return self.mostly(topic.leader, topic.leader % 3 + 1, (topic.leader + 1) % 3 + 1, rate=0.03)
