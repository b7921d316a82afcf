// The calls of an Admin client. Each waits for `all()` of its result.

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.MemberToRemove;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.RemoveMembersFromConsumerGroupOptions;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;

final class AdminCalls implements Calls {
    private final Admin admin;

    AdminCalls(Map<String, Object> settings) {
        // Java refuses a timeout for calls that is shorter than the one for requests.
        if (settings.get("default.api.timeout.ms") instanceof String timeout) {
            settings.put("request.timeout.ms", timeout);
        }
        admin = Admin.create(settings);
    }

    @Override
    public String call(String method, List<String> arguments) throws Exception {
        KafkaFuture<?> change = change(method, arguments);
        if (change == null) {
            return query(method, arguments);
        }
        change.get();
        return Words.OK;
    }

    /** Starts a call whose value a script does not show. Returns null for any other call. */
    private KafkaFuture<?> change(String method, List<String> arguments) throws Exception {
        String first = arguments.isEmpty() ? null : arguments.getFirst();
        List<String> rest = arguments.stream().skip(1).toList();
        return switch (method) {
            case "create-topics" -> admin.createTopics(
                    Stream.of(first.split(",", -1)).map(name -> newTopic(name, rest)).toList()).all();
            case "delete-topics" -> admin.deleteTopics(arguments).all();
            case "create-partitions" -> {
                int total = Integer.parseInt(rest.getFirst());
                NewPartitions added = rest.size() == 1
                        ? NewPartitions.increaseTo(total)
                        : NewPartitions.increaseTo(total, assignment(rest.get(1)));
                yield admin.createPartitions(Map.of(first, added)).all();
            }
            case "delete-records" -> admin.deleteRecords(Map.of(
                    Words.partition(first), RecordsToDelete.beforeOffset(Long.parseLong(rest.getFirst())))).all();
            case "alter-configs" -> admin.incrementalAlterConfigs(
                    Map.of(resource(first), rest.stream().map(AdminCalls::operation).toList())).all();
            case "delete-groups" -> admin.deleteConsumerGroups(arguments).all();
            case "remove-members" -> admin.removeMembersFromConsumerGroup(first,
                    new RemoveMembersFromConsumerGroupOptions(rest.stream().map(MemberToRemove::new).toList())).all();
            case "remove-all-members" ->
                admin.removeMembersFromConsumerGroup(first, new RemoveMembersFromConsumerGroupOptions()).all();
            case "alter-group-offsets" -> admin.alterConsumerGroupOffsets(first, Words.offsets(rest)).all();
            case "delete-group-offsets" ->
                admin.deleteConsumerGroupOffsets(first, Set.copyOf(Words.partitions(rest))).all();
            case "reassign" -> admin.alterPartitionReassignments(arguments.stream().collect(Collectors.toMap(
                    pair -> Words.partition(Words.key(pair)),
                    pair -> Optional.of(Words.value(pair))
                            .filter(target -> !target.equals("cancel"))
                            .map(target -> new NewPartitionReassignment(numbers(target)))))).all();
            case "elect" -> admin.electLeaders(
                    ElectionType.valueOf(constant(first)),
                    rest.isEmpty() ? null : Set.copyOf(Words.partitions(rest))).all();
            case "create-acls" -> admin.createAcls(arguments.stream().map(AdminCalls::acl).toList()).all();
            case "abort-transaction" -> admin.abortTransaction(abortion(Words.partition(first), rest)).all();
            case "fence-producers" -> admin.fenceProducers(arguments).all();
            default -> null;
        };
    }

    private String query(String method, List<String> arguments) throws Exception {
        String first = arguments.isEmpty() ? null : arguments.getFirst();
        List<String> rest = arguments.stream().skip(1).toList();
        return switch (method) {
            case "list-topics" -> Words.sorted(admin.listTopics().names().get());
            case "describe-topics" -> Words.sorted(admin.describeTopics(arguments).allTopicNames().get().values()
                    .stream()
                    .flatMap(topic -> topic.partitions().stream().map(state -> partition(topic.name(), state)))
                    .toList());
            case "count-replicas" -> Words.pairs(admin.describeTopics(arguments).allTopicNames().get(),
                    topic -> topic.partitions().size() + "x" + topic.partitions().getFirst().replicas().size());
            case "describe-cluster" -> joined(admin.describeCluster().nodes().get().stream().map(Node::id).sorted());
            case "describe-configs" -> Words.sorted(admin.describeConfigs(List.of(resource(first))).all().get()
                    .get(resource(first)).entries().stream()
                    .filter(entry -> rest.contains(entry.name()))
                    .map(entry -> "%s=%s;%s%s".formatted(
                            entry.name(), entry.value(), word(entry.source()), entry.isReadOnly() ? ";readonly" : ""))
                    .toList());
            case "list-offsets" -> offsets(arguments, IsolationLevel.READ_UNCOMMITTED);
            case "list-stable-offsets" -> offsets(arguments, IsolationLevel.READ_COMMITTED);
            case "list-groups" -> Words.sorted(admin.listGroups().all().get().stream()
                    .map(group -> "%s=%s;%s".formatted(
                            group.groupId(), word(group.type().orElseThrow()), group.groupState().orElseThrow()))
                    .toList());
            case "describe-groups" ->
                Words.pairs(admin.describeConsumerGroups(arguments).all().get(), AdminCalls::group);
            case "group-offsets" -> Words.pairs(
                    admin.listConsumerGroupOffsets(first).partitionsToOffsetAndMetadata().get(),
                    OffsetAndMetadata::offset);
            case "list-reassignments" -> Words.pairs(admin.listPartitionReassignments().reassignments().get(),
                    move -> "replicas:%s;adding:%s;removing:%s".formatted(
                            joined(move.replicas().stream()),
                            joined(move.addingReplicas().stream()),
                            joined(move.removingReplicas().stream())));
            case "describe-acls" -> acls(admin.describeAcls(filter(first)).values().get());
            case "delete-acls" ->
                acls(admin.deleteAcls(arguments.stream().map(AdminCalls::filter).toList()).all().get());
            case "list-transactions" -> Words.sorted(admin.listTransactions().all().get().stream()
                    .map(listed -> listed.transactionalId() + "=" + listed.state())
                    .toList());
            case "describe-transactions" -> Words.pairs(admin.describeTransactions(arguments).all().get(),
                    it -> "%s;coordinator:%d;epoch:%d;timeout:%d;partitions:%s".formatted(
                            it.state(), it.coordinatorId(), it.producerEpoch(), it.transactionTimeoutMs(),
                            joined(it.topicPartitions().stream().map(Object::toString).sorted())));
            case "describe-producers" -> Words.sorted(producers(Words.partition(first)).stream()
                    .map(it -> "epoch:%d;sequence:%d;transaction:%d".formatted(
                            it.producerEpoch(), it.lastSequence(), it.currentTransactionStartOffset().orElse(-1)))
                    .toList());
            default -> throw new Words.BadScript("an admin client has no call " + method);
        };
    }

    private String offsets(List<String> pairs, IsolationLevel isolation) throws Exception {
        Map<TopicPartition, OffsetSpec> specs = new HashMap<>();
        for (String pair : pairs) {
            specs.put(Words.partition(Words.key(pair)), switch (Words.value(pair)) {
                case "earliest" -> OffsetSpec.earliest();
                case "latest" -> OffsetSpec.latest();
                case "max-timestamp" -> OffsetSpec.maxTimestamp();
                default -> OffsetSpec.forTimestamp(Long.parseLong(Words.value(pair)));
            });
        }
        return Words.pairs(admin.listOffsets(specs, new ListOffsetsOptions(isolation)).all().get(),
                listed -> listed.offset() + (listed.timestamp() < 0 ? "" : ";timestamp:" + listed.timestamp()));
    }

    private List<ProducerState> producers(TopicPartition partition) throws Exception {
        return admin.describeProducers(List.of(partition)).all().get().get(partition).activeProducers();
    }

    /** Describes the open transaction of a partition. A number among `options` is added to the producer's epoch. */
    private AbortTransactionSpec abortion(TopicPartition partition, List<String> options) throws Exception {
        ProducerState open = producers(partition).stream()
                .filter(producer -> producer.currentTransactionStartOffset().isPresent())
                .findFirst()
                .orElseThrow(() -> new Words.BadScript(partition + " has no open transaction"));
        int epoch = open.producerEpoch() + (options.isEmpty() ? 0 : Integer.parseInt(options.getFirst()));
        return new AbortTransactionSpec(partition, open.producerId(), (short) epoch, open.coordinatorEpoch().orElse(0));
    }

    private static String partition(String topic, TopicPartitionInfo state) {
        return "%s-%d=leader:%s;replicas:%s;isr:%s".formatted(
                topic,
                state.partition(),
                state.leader() == null ? "none" : state.leader().id(),
                joined(state.replicas().stream().map(Node::id)),
                joined(state.isr().stream().map(Node::id).sorted()));
    }

    private static String group(ConsumerGroupDescription group) {
        Stream<String> members = group.members().stream().map(member -> "%s(%s)".formatted(
                member.groupInstanceId().orElse("dynamic"),
                joined(member.assignment().topicPartitions().stream().map(Object::toString).sorted())));
        return "%s;%s;assignor:%s;coordinator:%d;members:%s%s".formatted(
                word(group.type()), group.groupState(), group.partitionAssignor(), group.coordinator().id(),
                joined(members.sorted()), group.isSimpleConsumerGroup() ? ";simple" : "");
    }

    /** Reads `2x3` or `0,1/1,2`, and then the settings. */
    private static NewTopic newTopic(String name, List<String> words) {
        String[] counts = words.getFirst().split("x");
        NewTopic topic;
        if (counts.length == 2) {
            topic = new NewTopic(name, Integer.parseInt(counts[0]), Short.parseShort(counts[1]));
        } else {
            Map<Integer, List<Integer>> replicas = new HashMap<>();
            assignment(words.getFirst()).forEach(brokers -> replicas.put(replicas.size(), brokers));
            topic = new NewTopic(name, replicas);
        }
        return topic.configs(words.stream().skip(1).collect(Collectors.toMap(Words::key, Words::value)));
    }

    private static List<List<Integer>> assignment(String word) {
        return Stream.of(word.split("/")).map(AdminCalls::numbers).toList();
    }

    private static List<Integer> numbers(String word) {
        return Stream.of(word.split(",")).map(Integer::valueOf).toList();
    }

    /** Reads `topic:a`, `group:g`, `broker:1`, or `broker:` for the default of all brokers. */
    private static ConfigResource resource(String word) {
        String[] parts = word.split(":", 2);
        return new ConfigResource(ConfigResource.Type.valueOf(constant(parts[0])), parts[1]);
    }

    /** Reads `set:NAME=VALUE`, `append:…`, `subtract:…` or `delete:NAME`. */
    private static AlterConfigOp operation(String word) {
        String[] parts = word.split("[:=]", 3);
        ConfigEntry entry = new ConfigEntry(parts[1], parts.length == 3 ? parts[2] : null);
        return new AlterConfigOp(entry, AlterConfigOp.OpType.valueOf(constant(parts[0])));
    }

    /** Reads `allow,User:alice,read,topic,literal,a`. */
    private static AclBinding acl(String word) {
        String[] parts = word.split(",", -1);
        return new AclBinding(
                new ResourcePattern(ResourceType.valueOf(constant(parts[3])), parts[5],
                        PatternType.valueOf(constant(parts[4]))),
                new AccessControlEntry(parts[1], "*", AclOperation.valueOf(constant(parts[2])),
                        AclPermissionType.valueOf(constant(parts[0]))));
    }

    /** Reads an ACL in which any part may be `any`. */
    private static AclBindingFilter filter(String word) {
        String[] parts = word.split(",", -1);
        Function<String, String> text = part -> part.equals("any") ? null : part;
        return new AclBindingFilter(
                new ResourcePatternFilter(ResourceType.valueOf(constant(parts[3])), text.apply(parts[5]),
                        PatternType.valueOf(constant(parts[4]))),
                new AccessControlEntryFilter(text.apply(parts[1]), null, AclOperation.valueOf(constant(parts[2])),
                        AclPermissionType.valueOf(constant(parts[0]))));
    }

    private static String acls(Collection<AclBinding> all) {
        return Words.sorted(all.stream()
                .map(acl -> String.join(",", word(acl.entry().permissionType()), acl.entry().principal(),
                        word(acl.entry().operation()), word(acl.pattern().resourceType()),
                        word(acl.pattern().patternType()), acl.pattern().name()))
                .toList());
    }

    private static String constant(String word) {
        return word.toUpperCase(Locale.ROOT);
    }

    /** Returns the name of a constant in small letters, without underscores. */
    private static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace("_", "");
    }

    private static String joined(Stream<?> items) {
        return items.map(Object::toString).collect(Collectors.joining(","));
    }

    @Override
    public void discard() {
        admin.close(Duration.ZERO);
    }
}
