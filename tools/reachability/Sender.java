// The only class that names Kafka's types. It uses what all recorded releases have in common.

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer. `accept` sends a record and reports its result, and `run` closes the producer. */
public final class Sender implements Consumer<CompletableFuture<Void>>, Runnable {
    private final KafkaProducer<String, String> producer;

    public Sender(Map<String, Object> settings) {
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    @Override
    public void accept(CompletableFuture<Void> result) {
        try {
            producer.send(new ProducerRecord<>("orders", "m"), (_, failure) -> {
                if (failure == null) {
                    result.complete(null);
                } else {
                    result.completeExceptionally(failure);
                }
            });
        } catch (RuntimeException failure) {
            result.completeExceptionally(failure);
        }
    }

    @Override
    public void run() {
        producer.close(Duration.ZERO);
    }
}
