import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** The producer's side of a consume-transform-produce application. Trial passes each call on to that producer. */
final class Transform {
    /** Waits for the result of a call, and returns the name of its exception, or null. */
    interface Results {
        String next() throws ReflectiveOperationException, InterruptedException;
    }

    final String input;
    final boolean isTransactional;
    private final Results results;

    Transform(JsonNode command, Results results) {
        input = command.get("topic").asText();
        isTransactional = command.get("is_transactional").asBoolean();
        this.results = results;
    }

    private static ObjectNode usage(String method) {
        return Driver.event("uses").put("method", method);
    }

    void send(ConsumerRecord<?, ?> record) {
        String name = Driver.name((byte[]) record.value());
        String value = name == null ? record.partition() + "#" + record.offset() : name;
        String key = record.key() == null ? null : new String((byte[]) record.key(), StandardCharsets.UTF_8);
        Driver.report(usage("send").put("key", key).put("value", value + "'"));
    }

    /** Repeats a transactional call while it times out. Returns whether it has succeeded. */
    boolean call(String method) throws ReflectiveOperationException, InterruptedException {
        String error;
        do {
            Driver.report(usage(method));
            error = results.next();
        } while ("TimeoutException".equals(error));
        return error == null;
    }

    /** Returns whether all records since the last flush were written. */
    boolean flush() throws ReflectiveOperationException, InterruptedException {
        Driver.report(usage("flush"));
        return results.next() == null;
    }

    boolean commit(ObjectNode positions) throws ReflectiveOperationException, InterruptedException {
        ObjectNode usage = usage("sendOffsetsToTransaction");
        usage.set("arguments", positions);
        Driver.report(usage);
        return results.next() == null && call("commitTransaction");
    }
}
