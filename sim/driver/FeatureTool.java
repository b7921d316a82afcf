import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;

/** Changes the level of a feature, with the admin client of Kafka 3.3 or later. */
final class FeatureTool extends AdminTool {
    @Override
    void request(Admin admin, JsonNode command, ObjectNode returned) throws ExecutionException, InterruptedException {
        FeatureUpdate.UpgradeType type = switch (command.get("way").asText()) {
            case "upgrade" -> FeatureUpdate.UpgradeType.UPGRADE;
            case "downgrade" -> FeatureUpdate.UpgradeType.SAFE_DOWNGRADE;
            default -> FeatureUpdate.UpgradeType.UNSAFE_DOWNGRADE;
        };
        var update = new FeatureUpdate(command.get("level").shortValue(), type);
        admin.updateFeatures(Map.of(command.get("feature").asText(), update), new UpdateFeaturesOptions()).all().get();
    }
}
