// The calls of a KafkaShareConsumer.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

final class ShareCalls extends Polling {
    private final KafkaShareConsumer<String, String> consumer;
    /** The last delivery of each value. */
    private final Map<String, ConsumerRecord<String, String>> delivered = new HashMap<>();

    ShareCalls(Map<String, Object> settings) {
        consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    @Override
    ConsumerRecords<String, String> poll(Duration timeout) {
        ConsumerRecords<String, String> records = consumer.poll(timeout);
        records.forEach(record -> delivered.put(record.value(), record));
        return records;
    }

    @Override
    public String call(String method, List<String> arguments) throws Exception {
        switch (method) {
            case "subscribe" -> consumer.subscribe(arguments);
            case "accept", "release", "reject", "renew" -> {
                for (String value : arguments) {
                    if (!delivered.containsKey(value)) {
                        throw new Words.BadScript(value + " was not delivered");
                    }
                    AcknowledgeType type = AcknowledgeType.valueOf(method.toUpperCase(Locale.ROOT));
                    consumer.acknowledge(delivered.get(value), type);
                }
            }
            case "commit" -> {
                for (Optional<KafkaException> failure : consumer.commitSync().values()) {
                    if (failure.isPresent()) {
                        throw failure.get();
                    }
                }
            }
            case "commit-async" -> consumer.commitAsync();
            case "close" -> consumer.close();
            default -> {
                return super.call(method, arguments);
            }
        }
        return Words.OK;
    }

    @Override
    public void discard() {
        consumer.close(Duration.ZERO);
    }
}
