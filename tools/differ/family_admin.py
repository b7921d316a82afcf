"""Sequences of requests for topics, settings and the cluster."""

from codec import Struct
from script import Script, Topic, config_list, name, rows
from symbols import PREFIX, UNKNOWN_TOPIC_ID

# For each setting, values that are valid and values that are probably not.
SETTINGS: dict[str, tuple[list[str], list[str]]] = {
    "cleanup.policy": (["compact", "delete", "compact,delete", "delete, compact"], ["", "Compact", "delete,delete"]),
    "retention.ms": (["-1", "86400000", " 172800000"], ["-2", "1.5", "week", ""]),
    "retention.bytes": (["-1", "1000000000"], ["1e9", "-5"]),
    "segment.bytes": (["1048576", "1073741824"], ["1000", "4294967296"]),
    "segment.ms": (["3600000"], ["0"]),
    "max.message.bytes": (["0", "2000000"], ["-1"]),
    "min.insync.replicas": (["1", "2", "5"], ["0"]),
    "compression.type": (["gzip", "zstd", "producer", "uncompressed"], ["none", "GZIP"]),
    "compression.gzip.level": (["-1", "9"], ["0", "10"]),
    "message.timestamp.type": (["CreateTime", "LogAppendTime"], ["createtime"]),
    "min.cleanable.dirty.ratio": (["0.1", "1", "0.50"], ["1.5", "half"]),
    "min.compaction.lag.ms": (["0", "5000"], ["-1"]),
    "max.compaction.lag.ms": (["1000", "86400000"], ["0"]),
    "delete.retention.ms": (["0", "1000"], ["-1"]),
    "unclean.leader.election.enable": (["true", "FALSE"], ["yes"]),
    "preallocate": (["false"], ["0"]),
    "flush.messages": (["1", "10000"], ["0"]),
    "local.retention.ms": (["-2", "1000"], ["-3"]),
    "leader.replication.throttled.replicas": (["*", "0:1,1:2", ""], ["0", "*,0:1"]),
}
BROKER_SETTINGS = {
    "log.retention.ms": "86400000",
    "message.max.bytes": "2000000",
    "log.cleanup.policy": "compact",
    "num.io.threads": "10",
    "num.replica.fetchers": "2",
    "log.cleaner.threads": "2",
    "compression.type": "gzip",
    "num.partitions": "3",
    "auto.create.topics.enable": "false",
    "group.min.session.timeout.ms": "1000",
    "transaction.max.timeout.ms": "1000",
}
ODD_NAMES = ["", ".", name("a b"), name("é"), name("x" * 240), name("x" * 241), PREFIX + ".t_0", PREFIX + ".t.0"]
TOPIC, BROKER = 2, 4


class Topics(Script):
    """Topics are created, grown, described and deleted. The cluster may choose their brokers."""

    def run(self) -> None:
        self.ids: dict[str, str] = {}
        self.create_topics()
        actions = {self.create_topics: 5, self.metadata: 4, self.describe: 3, self.grow: 3, self.delete: 2}
        self.repeat(12, actions)

    def names(self, rate: float = 0.08) -> list[str]:
        names = [self.mostly(name(short), *ODD_NAMES, rate=rate) for short in self.some(["t0", "t1", "t2"])]
        return self.mostly(names, names + names[:1], rate=0.02)

    def replicas(self, count: int) -> list[int]:
        return self.mostly(self.random.sample([1, 2, 3], count), [], [1, 1], [9], [1, 2, 3], [-1], rate=0.08)

    def settings(self) -> dict[str, str | None]:
        chosen = {key: self.value(key) for key in self.some(SETTINGS)}
        odd: list[Struct] = [{"no.such.setting": "1"}, {"retention.ms": None}, {"remote.storage.enable": "true"}]
        return chosen | self.mostly({}, *odd)

    def value(self, key: str) -> str:
        valid, invalid = SETTINGS[key]
        return self.mostly(self.pick(*valid), *invalid, rate=0.12)

    def new_topic(self, topic: str) -> Struct:
        request = {"Name": topic, "Configs": config_list(self.settings() if self.chance(0.3) else {})}
        if self.chance(0.7):
            partitions, replicas = (
                self.mostly(self.pick(-1, 1, 2, 3), 0, -2),
                self.mostly(self.pick(-1, 1, 3), 0, 4, -2),
            )
            return request | {"NumPartitions": partitions, "ReplicationFactor": replicas}
        count, indexes = self.pick(1, 2), self.mostly(self.pick([0], [0, 1], [1, 0]), [1], [0, 2], [0, 0], rate=0.15)
        request["Assignments"] = [{"PartitionIndex": index, "BrokerIds": self.replicas(count)} for index in indexes]
        return request | {"NumPartitions": self.mostly(-1, len(indexes)), "ReplicationFactor": self.mostly(-1, count)}

    def create_topics(self) -> None:
        request = {"Topics": [self.new_topic(topic) for topic in self.names()], "validateOnly": self.chance(0.12)}
        self.learn(self.ask("CreateTopics", request, settle="metadata", hide=["Configs"]))

    def learn(self, answer: Struct) -> None:
        self.ids |= {t["Name"]: t["TopicId"] for t in rows(answer, "Topics") if t.get("TopicId", "").startswith("<")}

    def metadata(self) -> None:
        version, names = self.version("Metadata"), self.names()
        topics: list[Struct] | None = [{"Name": topic} for topic in names]
        request = {"AllowAutoTopicCreation": False, "IncludeTopicAuthorizedOperations": self.chance(0.2)}
        hide = ["placement"]
        if self.chance(0.15):  # The topic is created in the background, so its name is not used again.
            topics, request = [{"Name": f"{PREFIX}-automatic-{len(self.steps)}"}], {"AllowAutoTopicCreation": True}
        elif version < 4 or self.chance(0.1):
            topics, hide = [] if version == 0 else None, [*hide, "others"]
        elif version >= 10 and self.chance(0.3):
            topics = [{"Name": None, "TopicId": self.ids.get(topic, UNKNOWN_TOPIC_ID)} for topic in names]
        self.learn(self.ask("Metadata", request | {"Topics": topics}, version=version, hide=hide))

    def describe(self) -> None:
        names = self.names()
        cursor = {"TopicName": self.mostly(self.pick(*names), name("t3")), "PartitionIndex": self.pick(0, 1, 5)}
        request = {"Topics": [{"Name": topic} for topic in names], "Cursor": self.mostly(None, cursor, rate=0.3)}
        limit = self.pick(2000, 2000, 1, 2, 3)
        self.learn(self.ask("DescribeTopicPartitions", request | {"ResponsePartitionLimit": limit}, hide=["placement"]))

    def grow(self) -> None:
        topics = []
        for topic in self.names():
            assignments = [{"BrokerIds": self.replicas(self.pick(1, 1, 2))} for _ in range(self.pick(1, 2))]
            count = self.mostly(self.pick(2, 3, 4, 5), 0, -1, 1)
            topics.append({"Name": topic, "Count": count, "Assignments": self.mostly(None, assignments, rate=0.3)})
        request = {"Topics": topics, "TimeoutMs": 30000, "ValidateOnly": self.chance(0.15)}
        self.ask("CreatePartitions", request, settle="metadata")

    def delete(self) -> None:
        names, topics = self.names(), []
        for topic in names:
            by_id = {"Name": None, "TopicId": self.ids.get(topic, UNKNOWN_TOPIC_ID)}
            topics.append(self.mostly(self.pick({"Name": topic}, by_id), by_id | {"Name": topic}, {"Name": None}))
        self.ask("DeleteTopics", {"TopicNames": names, "Topics": topics, "TimeoutMs": 30000}, settle="metadata")


class Configs(Topics):
    """The settings of topics are changed and read. Changes of brokers are only validated."""

    def run(self) -> None:
        topic = {
            "Name": name("t0"),
            "NumPartitions": 1,
            "ReplicationFactor": 1,
            "Configs": config_list(self.settings()),
        }
        created = self.ask("CreateTopics", {"Topics": [topic]}, settle="metadata")
        self.existing = ["t0", "t1"] if rows(created, "Topics")[0]["ErrorCode"] == "NONE" else ["t1"]
        self.create("t1", 1)
        self.repeat(10, {self.describe_configs: 8, self.alter: 3, self.alter_incrementally: 8, self.broker: 1})

    def resources(self) -> list[Struct]:
        names = [self.mostly(name(short), name("missing"), name("a b")) for short in self.some(self.existing)]
        return [{"ResourceType": TOPIC, "ResourceName": topic} for topic in self.mostly(names, names * 2, rate=0.01)]

    def describe_configs(self) -> None:
        keys = self.mostly(self.some([*SETTINGS, "no.such.setting"], 8), None, [], rate=0.15)
        resources = [resource | {"ConfigurationKeys": keys} for resource in self.resources()]
        self.ask("DescribeConfigs", {"Resources": resources, "IncludeSynonyms": self.chance(0.3)})

    def alter(self) -> None:
        resources = [resource | {"Configs": config_list(self.settings())} for resource in self.resources()]
        self.ask("AlterConfigs", {"Resources": resources, "ValidateOnly": self.chance(0.15)}, settle="metadata")

    def alter_incrementally(self) -> None:
        resources = self.resources()
        for resource in resources:
            configs = [
                c | {"ConfigOperation": self.mostly(self.pick(0, 0, 1), 2, 3)} for c in config_list(self.settings())
            ]
            if self.chance(0.25):
                value = self.pick("compact", "delete", "compact,delete")
                configs.append({"Name": "cleanup.policy", "Value": value, "ConfigOperation": self.pick(2, 3)})
            resource["Configs"] = configs
        request = {"Resources": resources, "ValidateOnly": self.chance(0.15)}
        self.ask("IncrementalAlterConfigs", request, settle="metadata")

    def broker(self) -> None:
        resource = {
            "ResourceType": BROKER,
            "ResourceName": self.mostly("<broker 1>", "", "<broker 2>", "one", rate=0.3),
        }
        if self.chance(0.5):
            resource["ConfigurationKeys"] = self.some(BROKER_SETTINGS, 4)
            self.ask(
                "DescribeConfigs",
                {"Resources": [resource], "IncludeSynonyms": self.chance(0.3)},
                1,
                hide=["ResourceName"],
            )
        else:
            resource["Configs"] = config_list(dict(self.some(BROKER_SETTINGS.items(), 1)))
            self.ask(
                "IncrementalAlterConfigs", {"Resources": [resource], "ValidateOnly": True}, 1, hide=["ResourceName"]
            )


class Operators(Script):
    """Reassignments, elections, and the requests that describe the cluster."""

    def run(self) -> None:
        self.topic = self.create("t0", 2, self.pick(1, 2, 3))
        self.repeat(10, {self.reassign: 4, self.elect: 3, self.log_dirs: 2, self.find: 2, self.cluster: 3})

    def partitions(self) -> tuple[Topic, list[int]]:
        topic, partition = self.place([self.topic], rate=0.12)
        return topic, self.mostly(self.pick([partition], [0, 1]), [], [0, 0], rate=0.03)

    def reassign(self) -> None:
        topic, partition = self.place([self.topic], rate=0.1)
        replicas = self.mostly(self.some([1, 2, 3], 3), None, [], [1, 1], [1, 9], [-1], rate=0.25)
        topics = [topic.fields() | {"Partitions": [{"PartitionIndex": partition, "Replicas": replicas}]}]
        request = {"Topics": topics, "AllowReplicationFactorChange": self.chance(0.7)}
        self.ask("AlterPartitionReassignments", request, settle="reassignment:" + self.topic.name)
        # The number of leader epochs depends on the order in which the new replicas catch up.
        request = {"Topics": [{"Name": self.topic.name}], "AllowAutoTopicCreation": False}
        self.ask("Metadata", request, version=self.version("Metadata", 4), hide=["LeaderEpoch"])

    def elect(self) -> None:
        topic, partitions = self.partitions()
        request = {"ElectionType": self.pick(0, 0, 1), "TopicPartitions": [topic.fields() | {"Partitions": partitions}]}
        self.ask("ElectLeaders", request, settle="metadata")

    def log_dirs(self) -> None:
        topic, partitions = self.partitions()
        topics = [topic.fields() | {"Partitions": partitions, "PartitionIndexes": partitions}]
        self.ask(self.pick("DescribeLogDirs", "ListPartitionReassignments"), {"Topics": topics})

    def find(self) -> None:
        keys = [self.mostly(name(short), "", rate=0.1) for short in self.some("abc")]
        request = {"Key": keys[0], "CoordinatorKeys": keys, "KeyType": self.mostly(self.pick(0, 1), 2, 9, rate=0.1)}
        self.ask("FindCoordinator", request, hide=["NodeId"])

    def cluster(self) -> None:
        software = {"ClientSoftwareName": self.mostly("differ", "a b", "", rate=0.2), "ClientSoftwareVersion": "1.0"}
        cluster = {"IncludeClusterAuthorizedOperations": self.chance(0.3), "IncludeFencedBrokers": self.chance(0.3)}
        acls = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "Operation": 1, "PermissionType": 1}
        requests: list[tuple[str, Struct]] = [
            ("ApiVersions", software),
            ("DescribeCluster", cluster | {"EndpointType": self.mostly(1, 2, 3, rate=0.2)}),
            ("Metadata", cluster | {"Topics": [{"Name": self.topic.name}]}),
            ("DescribeAcls", acls),
        ]
        api, request = self.pick(*requests)
        self.ask(api, request, hide=["ApiKeys", "LeaderEpoch"])  # `check` compares the offered versions once.
