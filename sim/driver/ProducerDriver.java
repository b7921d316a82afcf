import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * An application with one thread that sends records and makes the calls of transactions. While a call blocks, the later
 * commands wait, and then follow at once.
 */
final class ProducerDriver extends Driver {
    private KafkaProducer<byte[], byte[]> producer;

    @Override
    void run(Properties settings) throws Exception {
        producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        metrics = producer.metrics();
        while (true) {
            JsonNode command = commands.take();
            switch (command.get("do").asText()) {
                case "send" -> {
                    for (JsonNode record : command.get("records")) {
                        send(record, command);
                    }
                }
                case "confirm_return" -> report(event("returned").put("id", command.get("id").asLong()));
                case "call" -> transact(command);
                case "flush" -> producer.flush();
                case "close" -> {
                    producer.close();
                    return;
                }
                default -> throw new IllegalArgumentException("a producer has no command " + command);
            }
        }
    }

    private void send(JsonNode record, JsonNode command) throws IOException, ReflectiveOperationException {
        long id = record.get("id").asLong();
        Integer partition = command.hasNonNull("partition") ? command.get("partition").asInt() : null;
        Long timestamp = command.hasNonNull("timestamp") ? command.get("timestamp").asLong() : null;
        byte[] key = record.get("key").binaryValue();
        byte[] value = null;
        if (record.hasNonNull("prefix")) {
            byte[] prefix = record.get("prefix").binaryValue();
            value = Arrays.copyOf(prefix, record.get("size").asInt());
            Arrays.fill(value, prefix.length, value.length, (byte) '.');
        }
        var sent = new ProducerRecord<>(command.get("topic").asText(), partition, timestamp, key, value);
        // Before 0.11, a record has no headers.
        for (JsonNode header : record.path("headers")) {
            Object headers = call(ProducerRecord.class.getMethod("headers"), sent);
            var add = headers.getClass().getMethod("add", String.class, byte[].class);
            call(add, headers, header.get(0).asText(), header.get(1).binaryValue());
        }
        try {
            producer.send(sent, (metadata, error) -> onResult(id, metadata, error));
        } catch (KafkaException | IllegalStateException | IllegalArgumentException error) {
            onResult(id, null, error);
        }
    }

    private static void onResult(long id, RecordMetadata metadata, Exception error) {
        if (error == null) {
            report(event("acked")
                    .put("id", id)
                    .put("partition", metadata.partition())
                    .put("offset", metadata.offset()));
        } else {
            report(event("failed").put("id", id).put("error", error.getClass().getSimpleName()));
        }
    }

    private void transact(JsonNode command) throws ReflectiveOperationException {
        ObjectNode result = event("returned").put("id", command.get("id").asLong());
        String name = command.get("method").asText();
        try {
            if (command.has("offsets")) {
                sendOffsets(name, command);
            } else {
                call(KafkaProducer.class.getMethod(name), producer);
            }
        } catch (KafkaException | IllegalStateException | IllegalArgumentException error) {
            error.printStackTrace();
            result.put("error", error.getClass().getSimpleName());
        }
        report(result);
    }

    private void sendOffsets(String name, JsonNode command) throws ReflectiveOperationException {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (String partition : keys(command.get("offsets"))) {
            offsets.put(partition(partition), new OffsetAndMetadata(command.get("offsets").get(partition).asLong()));
        }
        Object group = command.get("group").asText();
        // Before 2.5, the call takes only the name of the group.
        if (method(KafkaConsumer.class, "groupMetadata") != null) {
            group = create(
                    "org.apache.kafka.clients.consumer.ConsumerGroupMetadata",
                    group,
                    command.path("generation").asInt(-1),
                    command.path("member").asText(),
                    Optional.ofNullable(command.path("instance").textValue()));
        }
        call(KafkaProducer.class.getMethod(name, Map.class, group.getClass()), producer, offsets, group);
    }
}
