import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** Changes znodes, as Kafka's admin tools do with {@code --zookeeper}. */
final class ZooKeeperTool implements OperatorDriver.Tool {
    private static final int SESSION_TIMEOUT_MS = 30_000;
    private static final int ANY_VERSION = -1;

    /** All commands share one session, because closing one takes 100 ms. */
    private static ZooKeeper session;

    @Override
    public void execute(JsonNode command, ObjectNode returned) throws Exception {
        if (session == null || !session.getState().isAlive()) {
            session = new ZooKeeper(command.get("servers").asText(), SESSION_TIMEOUT_MS, event -> {});
        }
        try {
            for (JsonNode change : command.get("changes")) {
                apply(change);
            }
        } catch (KeeperException error) {
            returned.put("error", error.getMessage());
        }
        Driver.report(returned);
    }

    private static void apply(JsonNode change) throws KeeperException, InterruptedException {
        String path = change.get("path").asText();
        byte[] data = change.has("data") ? change.get("data").toString().getBytes(StandardCharsets.UTF_8) : null;
        switch (change.get("do").asText()) {
            case "create" -> session.create(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            case "append" -> session.create(path, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL);
            case "set" -> session.setData(path, data, ANY_VERSION);
            case "delete" -> session.delete(path, ANY_VERSION);
            default -> throw new IllegalArgumentException("a znode has no change " + change);
        }
    }
}
