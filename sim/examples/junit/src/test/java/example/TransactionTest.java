package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import trial.junit.Cluster;
import trial.junit.TrialKafka;

@TrialKafka
@Timeout(60)
class TransactionTest {
    @Test
    void commitsWhenTheResponseToEndTxnIsLost(Cluster trial) {
        trial.steps("""
                [
                  {"create_topic": {"topic": "payments", "partitions": 1, "replication-factor": 3}},
                  {"drop": {"api": "EndTxn", "from": "client:bank", "response": true, "count": 1}}
                ]""");
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", trial.bootstrapServers(),
                "client.id", "bank",
                "transactional.id", "transfers");

        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("payments", "ann", "-10"));
            producer.send(new ProducerRecord<>("payments", "bob", "+10"));
            producer.commitTransaction();
        }

        // The log has two records and one commit marker, although the producer sent EndTxn twice.
        trial.steps("""
                [{"run_until": {"last_stable_offset": {"of": "payments-0", "is": 3}}}]""");
        assertEquals(2, trial.verdict().at("/records/acknowledged").asInt());
    }
}
