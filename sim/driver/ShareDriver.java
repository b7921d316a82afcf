import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** The application of a share consumer: it polls, processes each record, and acknowledges it. */
final class ShareDriver extends Driver {
    /** A command waits at most this long for the end of a poll. */
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);

    private final Deque<ConsumerRecord<byte[], byte[]>> unfinished = new ArrayDeque<>();
    /** When half of the duration of their locks has passed, as {@link System#nanoTime} counts. */
    private long renewalDue;
    private KafkaShareConsumer<byte[], byte[]> consumer;
    /** The last command that has subscribed, which also describes the application. */
    private JsonNode behaviour;
    /** Of the keys of {@code application}, only {@code after_exception} applies to a share consumer. */
    private final Behaviour reactions = new Behaviour();

    @Override
    void run(Properties settings) throws Exception {
        boolean isExplicit = "explicit".equalsIgnoreCase(settings.getProperty("share.acknowledgement.mode"));
        while (true) {
            JsonNode command = consumer == null ? commands.take() : commands.poll();
            if (command != null) {
                execute(command, settings);
                continue;
            }
            try {
                pollAndProcess(isExplicit);
            } catch (KafkaException error) {
                error.printStackTrace();
                if (reactions.survives(error)) {
                    TimeUnit.NANOSECONDS.sleep(POLL_TIMEOUT.toNanos());
                } else {
                    close();
                }
            }
        }
    }

    private void execute(JsonNode command, Properties settings) {
        switch (command.get("do").asText()) {
            case "subscribe" -> {
                if (consumer == null) {
                    var bytes = new ByteArrayDeserializer();
                    consumer = new KafkaShareConsumer<>(settings, bytes, bytes);
                    metrics = consumer.metrics();
                }
                behaviour = command;
                consumer.subscribe(texts(command.get("topics")));
            }
            case "behave" -> reactions.change(command);
            case "close", "unsubscribe" -> close();
            default -> throw new IllegalArgumentException("a share consumer has no command " + command);
        }
    }

    private void close() {
        if (consumer != null) {
            consumer.close();
            consumer = null;
            report(event("ended"));
        }
    }

    private void pollAndProcess(boolean isExplicit) throws InterruptedException {
        poll();
        if (unfinished.isEmpty()) {
            return;
        }
        while (!unfinished.isEmpty()) {
            ConsumerRecord<byte[], byte[]> record = unfinished.element();
            if (!process(record)) {
                continue;
            }
            unfinished.remove(record);
            if (texts(behaviour.get("dies_on")).contains(name(record.value()))) {
                die();
            }
            if (isExplicit) {
                consumer.acknowledge(record, typeOf(record));
            }
        }
        if (behaviour.get("commits").asBoolean()) {
            consumer.commitSync();
        }
    }

    /** The consumer returns the object of a record again if it has renewed its lock. That is no new delivery. */
    private void poll() {
        var renewed = Set.copyOf(unfinished);
        unfinished.clear();
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL_TIMEOUT)) {
            unfinished.add(record);
            if (!renewed.contains(record)) {
                report(event("delivered")
                        .put("partition", record.topic() + "-" + record.partition())
                        .put("offset", record.offset())
                        .put("is_rejected", typeOf(record) == AcknowledgeType.REJECT));
            }
        }
        int lockMillis = consumer.acquisitionLockTimeoutMs().orElse(Integer.MAX_VALUE);
        renewalDue = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(lockMillis) / 2;
    }

    /** Returns false if the lock of the record could not be renewed. */
    private boolean process(ConsumerRecord<byte[], byte[]> record) throws InterruptedException {
        long usual = behaviour.get("nanos").asLong();
        String name = name(record.value());
        long end = System.nanoTime() + (name == null ? usual : behaviour.get("slow").path(name).asLong(usual));
        while (behaviour.get("renews").asBoolean() && renewalDue < end) {
            TimeUnit.NANOSECONDS.sleep(renewalDue - System.nanoTime());
            for (ConsumerRecord<byte[], byte[]> locked : unfinished) {
                consumer.acknowledge(locked, AcknowledgeType.RENEW);
            }
            consumer.commitSync();
            poll();
            if (!unfinished.contains(record)) {
                return false;
            }
        }
        TimeUnit.NANOSECONDS.sleep(end - System.nanoTime());
        return true;
    }

    private AcknowledgeType typeOf(ConsumerRecord<byte[], byte[]> record) {
        String name = name(record.value());
        if (texts(behaviour.get("rejects")).contains(name)) {
            return AcknowledgeType.REJECT;
        }
        return texts(behaviour.get("releases")).contains(name) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }
}
