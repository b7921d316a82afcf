import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Properties;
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

    private KafkaShareConsumer<byte[], byte[]> consumer;
    /** The last command that has subscribed, which also describes the application. */
    private JsonNode behaviour;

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
                close();
            }
        }
    }

    private void execute(JsonNode command, Properties settings) {
        switch (command.get("do").asText()) {
            case "subscribe" -> {
                if (consumer == null) {
                    var bytes = new ByteArrayDeserializer();
                    consumer = new KafkaShareConsumer<>(settings, bytes, bytes);
                }
                behaviour = command;
                consumer.subscribe(texts(command.get("topics")));
            }
            case "close", "unsubscribe" -> close();
            default -> throw new IllegalArgumentException("a share consumer has no command " + command);
        }
    }

    private void close() {
        if (consumer != null) {
            consumer.close();
            consumer = null;
        }
    }

    private void pollAndProcess(boolean isExplicit) throws InterruptedException {
        var records = consumer.poll(POLL_TIMEOUT);
        for (ConsumerRecord<byte[], byte[]> record : records) {
            report(event("delivered")
                    .put("partition", record.topic() + "-" + record.partition())
                    .put("offset", record.offset())
                    .put("is_rejected", typeOf(record) == AcknowledgeType.REJECT));
        }
        for (ConsumerRecord<byte[], byte[]> record : records) {
            long usual = behaviour.get("nanos").asLong();
            String name = name(record.value());
            TimeUnit.NANOSECONDS.sleep(name == null ? usual : behaviour.get("slow").path(name).asLong(usual));
            if (isExplicit) {
                consumer.acknowledge(record, typeOf(record));
            }
        }
        if (!records.isEmpty() && behaviour.get("commits").asBoolean()) {
            consumer.commitSync();
        }
    }

    private AcknowledgeType typeOf(ConsumerRecord<byte[], byte[]> record) {
        String name = name(record.value());
        if (texts(behaviour.get("rejects")).contains(name)) {
            return AcknowledgeType.REJECT;
        }
        return texts(behaviour.get("releases")).contains(name) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }
}
