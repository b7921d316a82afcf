"""Sequences that send each API as a user who gains the permissions for it one by one, and sequences of logins."""

import functools
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from codec import Struct
from script import Script, config_list, name
from symbols import PREFIX, UNKNOWN_PRODUCER_ID, UNKNOWN_TOPIC_ID

RESOURCE_TYPES = {"topic": 2, "group": 3, "cluster": 4, "transaction": 5}
OPERATIONS = dict(
    zip(
        "ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS".split(),
        range(2, 12),
        strict=True,
    ),
    IDEMPOTENT_WRITE=12,
)
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
USER, PRINCIPAL = "user", "User:" + name("user")
CASES_IN_A_SEQUENCE = 4


@dataclass
class Case:
    """A request, and the permissions that bear on it, each as `OPERATION TYPE NAME`."""

    api: str
    permissions: str
    request: Struct | Callable[[], Struct]
    to: int | str | None = None
    lowest: int = 0
    highest: int = 99
    more: Struct = field(default_factory=dict)
    prepare: Callable[[], Any] = lambda: None


def hidden(*fields: str) -> Struct:
    return {"hide": list(fields)}


class Security(Script):
    """Consecutive seeds take consecutive cases, so that a few sequences cover every API."""

    def run(self) -> None:
        self.t0, self.t1 = self.create("t0", 1), self.create("t1", 1)
        self.group, self.transaction, self.members = name("g"), name("x"), 0
        cases = [*self.of_records(), *self.of_topics(), *self.of_groups(), *self.of_shares(), *self.of_transactions()]
        cases += [*self.of_cluster(), *self.of_security()]
        first = self.seed * CASES_IN_A_SEQUENCE
        for index in range(first, first + CASES_IN_A_SEQUENCE):
            self.try_case(cases[index % len(cases)])
        self.log_in()

    def try_case(self, case: Case) -> None:
        case.prepare()
        version = self.version(case.api, case.lowest, case.highest)
        permissions = case.permissions.split(", ")
        self.random.shuffle(permissions)
        changes = [(permission, ALLOW) for permission in permissions]
        changes.insert(self.random.randrange(len(changes) + 1), (self.other_permission(permissions[0]), ALLOW))
        changes += [(self.pick(*permissions), DENY)] * self.chance(0.5)
        for change in [None, *changes]:
            if change:
                self.ask("CreateAcls", {"Creations": [self.acl(*change)]}, settle="metadata")
            request = case.request() if callable(case.request) else case.request
            self.ask(case.api, request, case.to, version, client=USER, **case.more)
        self.ask("DeleteAcls", {"Filters": [self.acl_filter(PRINCIPAL)]}, settle="metadata")

    def other_permission(self, permission: str) -> str:
        return " ".join([self.pick(*list(OPERATIONS)[1:]), *permission.split()[1:]])

    def acl(self, permission: str, decision: int) -> Struct:
        operation, kind, *short = permission.split()
        resource, pattern = (name(short[0]) if short else "kafka-cluster"), LITERAL
        if short and self.chance(0.2):
            resource, pattern = self.pick((resource[:-1], PREFIXED), (resource, PREFIXED), ("*", LITERAL))
        return {
            "ResourceType": RESOURCE_TYPES[kind],
            "ResourceName": resource,
            "ResourcePatternType": pattern,
            "Principal": PRINCIPAL,
            "Host": self.mostly("*", "127.0.0.1", "127.0.0.2", rate=0.15),
            "Operation": OPERATIONS[self.mostly(operation, "ALL")],
            "PermissionType": decision,
        }

    def acl_filter(self, principal: str) -> Struct:
        every = {"ResourceTypeFilter": ANY, "PatternTypeFilter": ANY, "Operation": ANY, "PermissionType": ANY}
        return every | {"ResourceNameFilter": None, "HostFilter": None, "PrincipalFilter": principal}

    def both(self, partition: Struct, key: str = "Partitions") -> list[Struct]:
        """The first partition of both topics and of a topic that does not exist."""
        numbers = {"Partition": 0, "PartitionIndex": 0, "Index": 0}
        topics = [self.t0.fields(), self.t1.fields(), {"Name": name("t2"), "Topic": name("t2"), "TopicId": "7" * 32}]
        entry = [numbers | partition] if partition else [0]
        return [topic | {"TopicName": topic["Name"], key: entry, "PartitionIndexes": [0]} for topic in topics]

    def member(self) -> str:
        self.members += 1
        return f"member{self.members}"

    def commit(self) -> None:
        request = {"GroupId": self.group, "Topics": self.both({"CommittedOffset": 1})}
        self.ask("OffsetCommit", request, "group:" + self.group, 8)

    def of_records(self) -> list[Case]:
        batch = {"Items": [{"Timestamp": "T+0", "Key": None, "Value": "v"}]}
        of_transaction = batch | {"Flags": 16, "ProducerId": UNKNOWN_PRODUCER_ID, "ProducerEpoch": 0, "Sequence": 0}
        produce = {"Acks": 1, "TimeoutMs": 9000, "TopicData": self.both({"Records": [batch]}, "PartitionData")}
        transactional = produce | {"TransactionalId": self.transaction}
        transactional["TopicData"] = self.both({"Records": [of_transaction]}, "PartitionData")[2:]
        fetch = {"MaxBytes": 9000, "SessionEpoch": -1, "Topics": self.both({"PartitionMaxBytes": 9000})}
        delete = {"Topics": self.both({"Offset": 0}), "TimeoutMs": 9000}
        leader = self.t0.leader

        def on_topics(operation: str) -> str:
            return f"{operation} topic t0, {operation} topic t2"

        epochs = {"Topics": self.both({"LeaderEpoch": 0})}
        return [
            Case("Produce", on_topics("WRITE"), produce, leader),
            Case("Produce", on_topics("WRITE"), produce | {"Acks": 0}, leader),
            Case("Produce", "WRITE transaction x, WRITE topic t2", transactional, leader, highest=12),
            Case("Fetch", on_topics("READ"), fetch, leader),
            Case("ListOffsets", on_topics("DESCRIBE"), {"Topics": self.both({"Timestamp": -1})}, leader),
            Case("OffsetForLeaderEpoch", "DESCRIBE topic t0, CLUSTER_ACTION cluster", epochs, leader),
            Case("DeleteRecords", on_topics("DELETE"), delete, leader),
            Case("DescribeProducers", on_topics("READ"), {"Topics": self.both({})}, leader),
        ]

    def of_topics(self) -> list[Case]:
        operations = {"IncludeTopicAuthorizedOperations": True, "IncludeClusterAuthorizedOperations": True}
        named = [{"Name": name(short)} for short in ("t0", "t1", "t2")]
        by_id = [{"Name": None, "TopicId": topic} for topic in (self.t0.id, self.t1.id, UNKNOWN_TOPIC_ID)]
        metadata = operations | {"AllowAutoTopicCreation": False}
        describe = "DESCRIBE topic t0, DESCRIBE topic t2, DESCRIBE cluster"
        settle, others = {"settle": "metadata"}, hidden("others", "placement")

        def fresh() -> str:
            return name(f"t3-{len(self.steps)}")

        def new_topics() -> Struct:
            topics = [{"Name": name(short), "NumPartitions": 1, "ReplicationFactor": 1} for short in ("t0", "t2")]
            return {"Topics": topics, "validateOnly": True}

        def resources(configs: list[Struct]) -> Struct:
            kinds = [(2, name("t0")), (2, name("t2")), (4, "<broker 1>"), (32, self.group)]
            common = {"Configs": configs, "ConfigurationKeys": ["retention.ms", "consumer.session.timeout.ms"]}
            all_kinds = [{"ResourceType": kind, "ResourceName": resource} | common for kind, resource in kinds]
            return {"Resources": [self.pick(*all_kinds)], "ValidateOnly": True}

        def on_configs(operation: str) -> str:
            return ", ".join(f"{operation} {resource}" for resource in ("topic t0", "topic t2", "cluster", "group g"))

        def automatic() -> Struct:
            return {"Topics": [{"Name": fresh()}], "AllowAutoTopicCreation": True}

        grow = {"Topics": [topic | {"Count": 2, "Assignments": None} for topic in named], "ValidateOnly": True}
        delete = {"TopicNames": [name("t2"), name("t4")], "TimeoutMs": 9000}
        of_delete = "DELETE topic t4, DESCRIBE topic t4, DESCRIBE topic t2, DELETE cluster"
        deleted: Struct = {}

        def create_fourth() -> None:
            topic = self.create("t4", 1)
            deleted["Topics"] = [self.pick({"Name": topic.name}, {"Name": None, "TopicId": topic.id}), named[2]]

        def describe_all() -> None:
            self.ask("CreateAcls", {"Creations": [self.acl("DESCRIBE topic t3-", ALLOW) | {"ResourcePatternType": 4}]})

        of_resource = hidden("ResourceName")
        return [
            Case("Metadata", describe, metadata | {"Topics": named}, lowest=4),
            Case("Metadata", describe, metadata | {"Topics": by_id}, lowest=12),
            Case("Metadata", describe, metadata | {"Topics": None}, lowest=1, more=others),
            Case("Metadata", "CREATE cluster", automatic, prepare=describe_all, more=settle | hidden("Topics")),
            Case("Metadata", "DESCRIBE topic t2", {"Topics": named[2:], "AllowAutoTopicCreation": True}, lowest=4,
                 more=settle | hidden("Partitions")),
            Case("DescribeTopicPartitions", describe, {"Topics": named}),
            Case("DescribeTopicPartitions", describe, {"Topics": []},
                 more=hidden("others", "NextCursor", "LeaderId", "ReplicaNodes", "IsrNodes")),
            Case("CreateTopics", "CREATE topic t0, CREATE topic t2, DESCRIBE_CONFIGS topic t2", new_topics,
                 more=hidden("Configs", "TopicId")),
            Case("CreateTopics", "CREATE cluster", new_topics, more=hidden("TopicId")),
            Case("CreatePartitions", "ALTER topic t0, ALTER topic t2", grow | {"TimeoutMs": 9000}),
            Case("DeleteTopics", of_delete, lambda: delete | deleted, prepare=create_fourth, more=settle),
            Case("DescribeConfigs", on_configs("DESCRIBE_CONFIGS"), lambda: resources([]), 1, more=of_resource),
            Case("AlterConfigs", on_configs("ALTER_CONFIGS"), lambda: resources([]), 1, more=of_resource),
            Case("IncrementalAlterConfigs", on_configs("ALTER_CONFIGS"), lambda: resources(config_list({})), 1,
                 more=of_resource),
        ]  # fmt: skip

    def of_groups(self) -> list[Case]:
        to, group = "group:" + self.group, {"GroupId": self.group}
        member = group | {"MemberId": "nobody", "Members": [{"MemberId": "nobody"}], "GenerationId": 1}
        protocol = {"ProtocolType": "consumer", "ProtocolName": "range", "Protocols": [{"Name": "range"}]}
        join = member | protocol | {"SessionTimeoutMs": 9000, "RebalanceTimeoutMs": 9000}
        commit = group | {"Topics": self.both({"CommittedOffset": 2})}
        named, every = group | {"Topics": self.both({})}, group | {"Topics": None}
        find = {"Key": self.group, "CoordinatorKeys": [self.group, name("h")], "KeyType": 0}
        operations = {"IncludeAuthorizedOperations": True}
        of_offsets = "DESCRIBE group g, DESCRIBE topic t0, DESCRIBE topic t2"
        modern, timing = name("c"), hidden("MemberEpoch", "Assignment")

        def heartbeat() -> Struct:
            request = {"GroupId": modern, "MemberId": self.member(), "RebalanceTimeoutMs": 9000, "TopicPartitions": []}
            return request | {"SubscribedTopicNames": [self.t0.name]}

        def join_modern() -> None:
            request = heartbeat()
            for _ in range(2):
                self.ask("ConsumerGroupHeartbeat", request, "group:" + modern, 1, settle="metadata", **timing)

        state = hidden("Members", "GroupState", "GroupEpoch", "AssignmentEpoch")
        streams = group | operations | {"GroupIds": [self.group], "MemberId": "m"}
        return [
            Case("FindCoordinator", "DESCRIBE group g", find, more=hidden("NodeId")),
            Case("JoinGroup", "READ group g", join, to),
            Case("SyncGroup", "READ group g", member | protocol, to),
            Case("Heartbeat", "READ group g", member, to),
            Case("LeaveGroup", "READ group g", member, to),
            Case("OffsetCommit", "READ group g, READ topic t0, READ topic t2", commit, to),
            Case("OffsetFetch", of_offsets, named | {"Groups": [named]}, to, prepare=self.commit),
            Case("OffsetFetch", of_offsets, every | {"Groups": [every]}, to, lowest=2, prepare=self.commit),
            Case("OffsetDelete", "DELETE group g, READ topic t0", commit, to, prepare=self.commit),
            Case("DescribeGroups", "DESCRIBE group g, READ group g", operations | {"Groups": [self.group]}, to,
                 prepare=self.commit),
            Case("ListGroups", "DESCRIBE group g, DESCRIBE cluster", {}, to, prepare=self.commit,
                 more=hidden("others")),
            Case("DeleteGroups", "DELETE group g", {"GroupsNames": [self.group]}, to, prepare=self.commit),
            Case("ConsumerGroupHeartbeat", "READ group c, DESCRIBE topic t0", heartbeat, "group:" + modern, 1,
                 more=timing),
            Case("ConsumerGroupDescribe", "DESCRIBE group c, DESCRIBE topic t0", operations | {"GroupIds": [modern]},
                 "group:" + modern, prepare=join_modern, more=state),
            Case("StreamsGroupHeartbeat", "READ group g", streams, to),
            Case("StreamsGroupDescribe", "DESCRIBE group g", streams, to),
            Case("StreamsGroupTopologyDescriptionUpdate", "READ group g", streams, to),
        ]  # fmt: skip

    def of_shares(self) -> list[Case]:
        to, group = "group:" + name("s"), {"GroupId": name("s")}
        timing = hidden("MemberEpoch", "Assignment")

        def heartbeat() -> Struct:
            return group | {"MemberId": self.member(), "SubscribedTopicNames": [name("t2")]}

        def fetch() -> Struct:
            topics = [self.t0.fields() | {"Partitions": [{"PartitionIndex": 5}]}]
            return group | {"MemberId": self.member(), "MaxRecords": 1, "BatchSize": 1, "Topics": topics}

        named = group | {"Topics": self.both({})[:2]}
        alter = group | {"Topics": self.both({"StartOffset": 0})}
        describe = {"GroupIds": [name("s")], "IncludeAuthorizedOperations": True}
        acknowledge = group | {"MemberId": "nobody", "ShareSessionEpoch": 1}
        state = {"GroupId": "", "Topics": self.both({"StartOffset": 0})[:1]}
        of_coordinator = "Initialize{} Read{} Write{} Delete{} Read{}Summary".replace("{}", "ShareGroupState").split()
        find = {"CoordinatorKeys": ["no key"], "KeyType": 2}

        def set_offsets() -> None:
            self.ask("AlterShareGroupOffsets", alter, to, settle="metadata")

        return [
            Case("ShareGroupHeartbeat", "READ group s, DESCRIBE topic t2", heartbeat, to, more=timing),
            Case("ShareGroupDescribe", "DESCRIBE group s", describe, to, more=hidden("GroupEpoch", "AssignmentEpoch")),
            Case("ShareFetch", "READ group s, READ topic t0", fetch, self.t0.leader, more=hidden("CurrentLeader")),
            Case("ShareAcknowledge", "READ group s", acknowledge),
            Case("AlterShareGroupOffsets", "READ group s, READ topic t0, READ topic t2", alter, to),
            Case("DescribeShareGroupOffsets", "DESCRIBE group s, DESCRIBE topic t0", {"Groups": [named]}, to,
                 prepare=set_offsets),
            Case("DescribeShareGroupOffsets", "DESCRIBE group s, DESCRIBE topic t0",
                 {"Groups": [group | {"Topics": None}]}, to, prepare=set_offsets),
            Case("DeleteShareGroupOffsets", "DELETE group s, READ topic t0", named, to, prepare=set_offsets),
            Case("FindCoordinator", "CLUSTER_ACTION cluster", find, lowest=6),
            *(Case(api, "CLUSTER_ACTION cluster", state) for api in of_coordinator),
        ]  # fmt: skip

    def of_transactions(self) -> list[Case]:
        to, own = "transaction:" + self.transaction, {"TransactionalId": self.transaction}
        stranger = own | {"ProducerId": UNKNOWN_PRODUCER_ID, "GroupId": self.group}
        init = own | {"TransactionTimeoutMs": 60000}
        old = {"V3AndBelow" + key: value for key, value in (stranger | {"Topics": self.both({})[:2]}).items()}
        verify = {"Transactions": [stranger | {"VerifyOnly": True, "Topics": self.both({})[:1]}]}
        commit = stranger | {"Topics": self.both({"CommittedOffset": 1})[1:]}
        marker = {"ProducerId": UNKNOWN_PRODUCER_ID, "Topics": self.both({})[2:]}
        find = {"Key": self.transaction, "CoordinatorKeys": [self.transaction], "KeyType": 1}
        write = "WRITE transaction x"

        @functools.cache
        def begin() -> None:
            producer = self.ask("InitProducerId", init, to, 3)
            fields = own | {key: producer[key] for key in ("ProducerId", "ProducerEpoch")}
            request = {"V3AndBelow" + key: value for key, value in (fields | {"Topics": self.both({})[:2]}).items()}
            self.ask("AddPartitionsToTxn", request, to, 3)

        return [
            Case("FindCoordinator", "DESCRIBE transaction x", find, lowest=1, more=hidden("NodeId")),
            Case("InitProducerId", "IDEMPOTENT_WRITE cluster, WRITE topic t0", {"TransactionalId": None}),
            Case("InitProducerId", write, init, to),
            Case("AddPartitionsToTxn", f"{write}, WRITE topic t0, WRITE topic t1", old, to, highest=3),
            Case("AddPartitionsToTxn", "CLUSTER_ACTION cluster", verify, to, lowest=4),
            Case("AddOffsetsToTxn", f"{write}, READ group g", stranger, to),
            Case("TxnOffsetCommit", f"{write}, READ group g, READ topic t2", commit, "group:" + self.group),
            Case("EndTxn", write, stranger, to),
            Case("WriteTxnMarkers", "ALTER cluster, CLUSTER_ACTION cluster", {"Markers": [marker]}),
            Case("DescribeTransactions", "DESCRIBE transaction x, DESCRIBE topic t0",
                 {"TransactionalIds": [self.transaction]}, to, prepare=begin),
            Case("ListTransactions", "DESCRIBE transaction x", {}, to, prepare=begin, more=hidden("others")),
        ]  # fmt: skip

    def of_cluster(self) -> list[Case]:
        alter, describe, first = "ALTER cluster", "DESCRIBE cluster", self.both({})[:1]
        moves = {"Topics": self.both({"Replicas": None})[:1]}
        directories = {"Dirs": [{"Path": "/nowhere", "Topics": first}]}
        quorum = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
        of_quorum = hidden("LeaderId", "LeaderEpoch", "HighWatermark", "CurrentVoters", "Observers", "Nodes")
        voter = {"VoterId": 77, "VoterDirectoryId": "1" * 32, "ClusterId": self.pick(None, None, "other")}
        listener = {"Listeners": [{"Name": "QUORUM", "Host": "127.0.0.1", "Port": 1}], "TimeoutMs": 9000}

        def features() -> Struct:
            levels = [("group.version", 1), ("group.version", 0), ("transaction.version", 9), ("no.such", 1)]
            updates = [{"Feature": key, "MaxVersionLevel": level} for key, level in dict(self.some(levels)).items()]
            return {"FeatureUpdates": [each | {"UpgradeType": self.pick(1, 2)} for each in updates], "ValidateOnly": 1}

        def types() -> Struct:
            return {"ResourceTypes": self.pick([16], [4], [8], [99])}

        return [
            Case("DescribeCluster", f"{describe}, CREATE cluster", {"IncludeClusterAuthorizedOperations": True}),
            Case("DescribeLogDirs", describe, {"Topics": first}),
            Case("AlterReplicaLogDirs", alter, directories),
            Case("ElectLeaders", alter, {"TopicPartitions": first}),
            Case("AlterPartitionReassignments", alter, moves),
            Case("ListPartitionReassignments", describe, {"Topics": first}),
            Case("ListConfigResources", "DESCRIBE_CONFIGS cluster", types, more=hidden("ResourceName")),
            Case("DescribeQuorum", describe, quorum, more=of_quorum),
            Case("UpdateFeatures", alter, features, lowest=1),
            Case("AddRaftVoter", alter, voter | listener),
            Case("RemoveRaftVoter", alter, voter),
            Case("UnregisterBroker", alter, {"BrokerId": 77}),
            Case("UnregisterController", alter, {"ControllerId": 77}),
        ]

    def of_security(self) -> list[Case]:
        alter, describe, other = "ALTER cluster", "DESCRIBE cluster", name("other")
        settle = {"settle": "metadata"}

        def new_acls() -> Struct:
            odd: list[Struct] = [{"ResourceType": 4}, {"ResourceName": ""}, {"Principal": other}, {"Operation": 1}]
            own = {"Principal": "User:" + other}
            return {"Creations": [self.acl("READ topic t0", ALLOW) | own | self.mostly({}, *odd, rate=0.3)]}

        def acl_filter() -> Struct:
            pattern = {"ResourceNameFilter": name("t0"), "PatternTypeFilter": self.pick(ANY, MATCH, LITERAL, PREFIXED)}
            conditions: list[Struct] = [{}, pattern, {"Operation": 8}, {"HostFilter": "*"}]
            return self.acl_filter("User:" + other) | self.pick(*conditions)

        def add_acls() -> None:
            self.ask(
                "CreateAcls", {"Creations": [c for _ in range(4) for c in new_acls()["Creations"]]}, settle="metadata"
            )

        def credentials() -> Struct:
            user = {"Name": self.mostly(other, ""), "Mechanism": self.mostly(self.pick(1, 2), 0)}
            keys = {"Iterations": self.mostly(8192, 4095, 16385, rate=0.2), "Salt": "s", "SaltedPassword": "p"}
            added, deleted = {"Upsertions": [user | keys]}, {"Deletions": [user]}
            return self.pick(added, added, deleted, added | deleted)

        def entity() -> list[Struct]:
            user, client = {"EntityType": "user", "EntityName": other}, {"EntityType": "client-id"}
            odd = [
                [],
                [user | {"EntityType": "team"}],
                [user | {"EntityName": ""}],
                [user, client | {"EntityType": "ip"}],
            ]
            return self.mostly(
                self.pick([user], [user, client | {"EntityName": self.pick("a/b", None)}]), *odd, rate=0.15
            )

        def quotas() -> Struct:
            keys = ["producer_byte_rate", "consumer_byte_rate", "request_percentage"]
            values = {"Value": self.mostly(1000, 0, 0.5, rate=0.2), "Remove": self.chance(0.2)}
            operations = [values | {"Key": self.mostly(key, "speed")} for key in self.some(keys)]
            return {"Entries": [{"Entity": entity(), "Ops": operations}], "ValidateOnly": self.chance(0.1)}

        def quota_filter() -> Struct:
            client = {"EntityType": self.mostly("client-id", "ip", "team"), "MatchType": self.pick(0, 1, 2)}
            client["Match"] = self.mostly(None if client["MatchType"] else "a/b", None, "a/b")
            user = {"EntityType": "user", "MatchType": 0, "Match": other}
            return {"Components": self.pick([user], [user, client]), "Strict": self.chance(0.5)}

        def repeatedly(api: str, request: Callable[[], Struct]) -> Callable[[], Any]:
            return lambda: [self.ask(api, request(), settle="metadata") for _ in range(4)]

        users = {"Users": [{"Name": other}] * self.mostly(1, 2, rate=0.2)}
        owner = {"OwnerPrincipalType": "User", "OwnerPrincipalName": self.pick(None, other)}
        return [
            Case("CreateAcls", alter, new_acls, more=settle),
            Case("DescribeAcls", describe, acl_filter, prepare=add_acls),
            Case("DeleteAcls", alter, lambda: {"Filters": [acl_filter()]}, prepare=add_acls, more=settle),
            Case("AlterUserScramCredentials", alter, credentials, more=settle),
            Case("DescribeUserScramCredentials", describe, users,
                 prepare=repeatedly("AlterUserScramCredentials", credentials)),
            Case("AlterClientQuotas", "ALTER_CONFIGS cluster", quotas, more=settle),
            Case("DescribeClientQuotas", "DESCRIBE_CONFIGS cluster", quota_filter,
                 prepare=repeatedly("AlterClientQuotas", quotas)),
            Case("CreateDelegationToken", alter, owner),
            Case("RenewDelegationToken", alter, {"Hmac": "h"}),
            Case("ExpireDelegationToken", alter, {"Hmac": "h"}),
            Case("DescribeDelegationToken", describe, {"Owners": None}),
        ]  # fmt: skip

    def log_in(self) -> None:
        """Sends requests on a connection that has not logged in, up to the first that fails."""
        versions = "ApiVersions", {"ClientSoftwareName": "differ", "ClientSoftwareVersion": "1"}
        handshake = "SaslHandshake", {"Mechanism": "PLAIN"}
        right = "SaslAuthenticate", {"AuthBytes": "\0admin\0admin"}
        tokens = ["\0admin\0wrong", "\0nobody\0x", "admin", "\0\0x", "\0admin\0", f"{PREFIX}\0admin\0admin"]
        heartbeat = "Heartbeat", {"GroupId": ""}
        odd = [versions, handshake, right, heartbeat, ("SaslHandshake", {"Mechanism": "GSSAPI"})]
        odd += [("SaslAuthenticate", {"AuthBytes": self.pick(*tokens)})] * 3
        for usual in [versions, handshake, right, heartbeat, handshake, right]:
            api, request = self.mostly(usual, *odd, rate=0.25)
            version = 1 if api == "SaslHandshake" else None
            hide = hidden("ApiKeys", "SupportedFeatures", "FinalizedFeatures", "Mechanisms")
            answer = self.ask(api, request, 1, version, client="stranger", **hide)
            if isinstance(answer, str) or answer["ErrorCode"] not in ("NONE", "INVALID_GROUP_ID"):
                return
