import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ElectionNotNeededException;
import org.apache.kafka.common.protocol.Errors;

/** Sends admin requests to brokers, with the admin client of Kafka 2.4 or later. */
class AdminTool implements OperatorDriver.Tool {
    @Override
    public void execute(JsonNode command, ObjectNode returned) throws InterruptedException {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", command.get("servers").asText()))) {
            try {
                request(admin, command, returned);
            } catch (ExecutionException error) {
                error.printStackTrace();
                returned.put("error", Errors.forException(error.getCause()).name());
            }
            Driver.report(returned);
        }
    }

    void request(Admin admin, JsonNode command, ObjectNode returned) throws ExecutionException, InterruptedException {
        String topic = command.path("topic").asText();
        switch (command.get("do").asText()) {
            case "create_topic" -> admin.createTopics(List.of(newTopic(topic, command))).all().get();
            case "delete_topic" -> admin.deleteTopics(List.of(topic)).all().get();
            case "add_partitions" -> {
                var added = NewPartitions.increaseTo(command.get("partitions").asInt(), assignment(command));
                admin.createPartitions(Map.of(topic, added)).all().get();
            }
            case "set" -> admin.incrementalAlterConfigs(changes(command)).all().get();
            case "delete_records" -> {
                var records = RecordsToDelete.beforeOffset(command.get("before").asLong());
                admin.deleteRecords(Map.of(Driver.partition(command.get("partition").asText()), records)).all().get();
            }
            case "elect" -> elect(admin, command);
            case "reassign" -> admin.alterPartitionReassignments(targets(command.get("targets"))).all().get();
            case "list_reassignments" -> {
                ArrayNode result = returned.putArray("result");
                for (TopicPartition partition : admin.listPartitionReassignments().reassignments().get().keySet()) {
                    result.add(partition.toString());
                }
            }
            default -> throw new IllegalArgumentException("the admin client has no command " + command);
        }
    }

    private static void elect(Admin admin, JsonNode command) throws ExecutionException, InterruptedException {
        var type = ElectionType.valueOf(command.get("type").asText());
        var partitions = new HashSet<>(Driver.partitions(command.get("partitions")));
        for (Optional<Throwable> error : admin.electLeaders(type, partitions).partitions().get().values()) {
            if (error.isPresent() && !(error.get() instanceof ElectionNotNeededException)) {
                throw new ExecutionException(error.get());
            }
        }
    }

    private static NewTopic newTopic(String name, JsonNode command) {
        Map<String, String> settings = new HashMap<>();
        for (String setting : Driver.keys(command.get("settings"))) {
            settings.put(setting, command.get("settings").get(setting).asText());
        }
        List<List<Integer>> assignment = assignment(command);
        if (assignment == null) {
            short replicas = command.get("replicas").shortValue();
            return new NewTopic(name, command.get("partitions").asInt(), replicas).configs(settings);
        }
        Map<Integer, List<Integer>> numbered = new HashMap<>();
        for (List<Integer> replicas : assignment) {
            numbered.put(numbered.size(), replicas);
        }
        return new NewTopic(name, numbered).configs(settings);
    }

    /** Returns null if Kafka is to place the replicas. */
    private static List<List<Integer>> assignment(JsonNode command) {
        if (!command.hasNonNull("assignment")) {
            return null;
        }
        List<List<Integer>> assignment = new ArrayList<>();
        for (JsonNode replicas : command.get("assignment")) {
            assignment.add(brokers(replicas));
        }
        return assignment;
    }

    private static List<Integer> brokers(JsonNode ids) {
        return Driver.texts(ids).stream().map(Integer::valueOf).toList();
    }

    private static Map<ConfigResource, Collection<AlterConfigOp>> changes(JsonNode command) {
        List<AlterConfigOp> changes = new ArrayList<>();
        for (String name : Driver.keys(command.get("settings"))) {
            String value = command.get("settings").get(name).textValue();
            var operation = value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET;
            changes.add(new AlterConfigOp(new ConfigEntry(name, value), operation));
        }
        var type = ConfigResource.Type.valueOf(command.get("type").asText());
        return Map.of(new ConfigResource(type, command.get("name").asText()), changes);
    }

    /** A target of null cancels the reassignment of its partition. */
    private static Map<TopicPartition, Optional<NewPartitionReassignment>> targets(JsonNode given) {
        Map<TopicPartition, Optional<NewPartitionReassignment>> targets = new HashMap<>();
        for (String partition : Driver.keys(given)) {
            JsonNode replicas = given.get(partition);
            var target = replicas.isNull() ? null : new NewPartitionReassignment(brokers(replicas));
            targets.put(Driver.partition(partition), Optional.ofNullable(target));
        }
        return targets;
    }
}
