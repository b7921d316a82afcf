import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;

/** Changes the quotas of a client id, with the admin client of Kafka 2.6 or later. */
final class QuotaTool extends AdminTool {
    @Override
    void request(Admin admin, JsonNode command, ObjectNode returned) throws ExecutionException, InterruptedException {
        List<ClientQuotaAlteration.Op> changes = new ArrayList<>();
        for (String name : Driver.keys(command.get("settings"))) {
            String value = command.get("settings").get(name).textValue();
            changes.add(new ClientQuotaAlteration.Op(name, value == null ? null : Double.valueOf(value)));
        }
        // The name null stands for the default.
        var names = Collections.singletonMap(ClientQuotaEntity.CLIENT_ID, command.get("client").textValue());
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(names), changes))).all().get();
    }
}
