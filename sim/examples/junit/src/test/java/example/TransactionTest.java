package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

@Timeout(60)
class TransactionTest {
    @RegisterExtension
    static final TrialExtension TRIAL = new TrialExtension();

    @Test
    void commitsWhenTheResponseToEndTxnIsLost() throws Exception {
        TRIAL.steps("""
                [
                  {"create_topic": {"topic": "payments", "partitions": 1, "replication-factor": 3}},
                  {"drop": {"api": "EndTxn", "from": "client:bank", "response": true, "count": 1}}
                ]""");
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", TRIAL.bootstrapServers(),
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
        TRIAL.steps("""
                [{"run_until": {"last_stable_offset": {"of": "payments-0", "is": 3}}}]""");
        JsonNode verdict = TRIAL.verdict();
        assertTrue(verdict.get("ok").asBoolean(), verdict.get("summary").toPrettyString());
        assertEquals(2, verdict.at("/records/acknowledged").asInt());
    }
}
