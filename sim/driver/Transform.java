import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** The producer's side of a consume-transform-produce application. Trial passes each call on to that producer. */
final class Transform {
    enum Outcome {
        DONE,
        ABORTED,
        FAILED
    }

    /** Waits for the outcome of a call. */
    interface Results {
        Outcome next() throws ReflectiveOperationException, InterruptedException;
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

    /** Returns when the producer's {@code send} has, which may block for metadata or memory. */
    void send(ConsumerRecord<?, ?> record) throws ReflectiveOperationException, InterruptedException {
        String name = Driver.name((byte[]) record.value());
        String value = name == null ? record.partition() + "#" + record.offset() : name;
        String key = record.key() == null ? null : new String((byte[]) record.key(), StandardCharsets.UTF_8);
        Driver.report(usage("send").put("key", key).put("value", value + "'"));
        results.next();
    }

    /** Makes a call without arguments, which Trial repeats while it times out. */
    Outcome call(String method) throws ReflectiveOperationException, InterruptedException {
        Driver.report(usage(method));
        return results.next();
    }

    boolean succeeds(String method) throws ReflectiveOperationException, InterruptedException {
        return call(method) == Outcome.DONE;
    }

    /** Sends the offsets and commits. If either fails, Trial aborts the transaction. */
    Outcome commit(ObjectNode positions) throws ReflectiveOperationException, InterruptedException {
        ObjectNode usage = usage("sendOffsetsToTransaction");
        usage.set("arguments", positions);
        Driver.report(usage);
        return results.next();
    }
}
