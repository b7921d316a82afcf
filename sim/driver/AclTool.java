import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.Resource;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/** Adds or removes ACLs, with the admin client of Kafka 2.4 or later. Each entry has the keys of a step. */
final class AclTool extends AdminTool {
    @Override
    void request(Admin admin, JsonNode command, ObjectNode returned) throws ExecutionException, InterruptedException {
        List<AclBinding> bindings = new ArrayList<>();
        for (JsonNode step : command.get("acls")) {
            String principal = "User:" + step.get("user").asText();
            var permission = step.path("deny").asBoolean() ? AclPermissionType.DENY : AclPermissionType.ALLOW;
            JsonNode operations = step.get("operations");
            for (String name : operations.isArray() ? Driver.texts(operations) : List.of(operations.asText())) {
                var entry = new AccessControlEntry(principal, "*", operation(name), permission);
                bindings.add(new AclBinding(pattern(step), entry));
            }
        }
        if (command.get("grants").asBoolean()) {
            admin.createAcls(bindings).all().get();
        } else {
            admin.deleteAcls(bindings.stream().map(AclBinding::toFilter).toList()).all().get();
        }
    }

    /** Reads a name such as {@code IdempotentWrite}. */
    private static AclOperation operation(String name) {
        return Arrays.stream(AclOperation.values())
                .filter(known -> known.name().replace("_", "").equalsIgnoreCase(name.replace("_", "")))
                .findFirst()
                .orElseThrow();
    }

    private static ResourcePattern pattern(JsonNode step) {
        var type = step.path("prefixed").asBoolean() ? PatternType.PREFIXED : PatternType.LITERAL;
        for (String key : List.of("topic", "group", "transactional_id")) {
            if (step.has(key)) {
                return new ResourcePattern(ResourceType.fromString(key), step.get(key).asText(), type);
            }
        }
        return new ResourcePattern(ResourceType.CLUSTER, Resource.CLUSTER_NAME, type);
    }
}
