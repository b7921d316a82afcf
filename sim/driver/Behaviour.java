import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** What the {@code application} steps have said about the application of a consumer. */
final class Behaviour {
    private static final int DEFAULT_ATTEMPTS = 10;

    private final ObjectNode keys = JsonNodeFactory.instance.objectNode();
    /** How often each record has thrown in this process. */
    private final Map<String, Integer> exceptions = new HashMap<>();

    /** What is not given stays as it is. */
    void change(JsonNode command) {
        for (String key : Driver.keys(command)) {
            if (command.hasNonNull(key)) {
                keys.set(key, command.get(key));
            }
        }
    }

    Duration processing(Duration shortest) {
        long spread = keys.path("longest_nanos").asLong() - shortest.toNanos();
        return spread > 0 ? shortest.plusNanos(ThreadLocalRandom.current().nextLong(spread)) : shortest;
    }

    /** Returns whether the processing of a record throws this time. */
    boolean fails(ConsumerRecord<?, ?> record) {
        long every = keys.path("throws_every").asLong();
        String value = Driver.name((byte[]) record.value());
        boolean isBad = every > 0 && (record.offset() + 1) % every == 0
                || value != null && Driver.texts(keys.path("throws_on")).contains(value);
        int most = keys.path("throws_times").asInt(Integer.MAX_VALUE);
        return isBad && exceptions.merge(place(record), 1, Integer::sum) <= most;
    }

    boolean hasAttemptsLeft(ConsumerRecord<?, ?> record) {
        return exceptions.get(place(record)) < keys.path("attempts").asInt(DEFAULT_ATTEMPTS);
    }

    private static String place(ConsumerRecord<?, ?> record) {
        return record.topic() + "-" + record.partition() + "@" + record.offset();
    }

    String afterException() {
        return keys.path("after_exception").asText("close");
    }

    /** Reacts to an exception of {@code poll}, and returns whether the application polls again. */
    boolean survives(RuntimeException error) {
        String reaction = afterException();
        if (!reaction.equals("close") && !reaction.equals("restart")) {
            return true;
        }
        Driver.report(Driver.event("uncaught").put("exception", error.getClass().getSimpleName()));
        if (reaction.equals("restart")) {
            Driver.die();
        }
        return false;
    }

    boolean commitsLastRecord() {
        return keys.path("commits_last_record").asBoolean();
    }

    Duration revocation() {
        return Duration.ofNanos(keys.path("revocation_nanos").asLong());
    }

    boolean matchesAtBroker() {
        return keys.path("matches_at_broker").asBoolean();
    }
}
