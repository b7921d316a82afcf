import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidTxnStateException;

/** Lists and aborts transactions, with the admin client of Kafka 3.0 or later. */
final class TransactionTool extends AdminTool {
    @Override
    void request(Admin admin, JsonNode command, ObjectNode returned) throws ExecutionException, InterruptedException {
        if (command.get("do").asText().equals("abort")) {
            abortOldest(admin, Driver.partition(command.get("partition").asText()));
            return;
        }
        ArrayNode result = returned.putArray("result");
        for (TransactionListing listing : admin.listTransactions().all().get()) {
            result.add(listing.transactionalId() + " as " + listing.state());
        }
    }

    private static void abortOldest(Admin admin, TopicPartition partition)
            throws ExecutionException, InterruptedException {
        var described = admin.describeProducers(List.of(partition)).partitionResult(partition).get();
        ProducerState oldest = described.activeProducers().stream()
                .filter(producer -> producer.currentTransactionStartOffset().isPresent())
                .min(Comparator.comparingLong(producer -> producer.currentTransactionStartOffset().getAsLong()))
                .orElseThrow(() -> new ExecutionException(new InvalidTxnStateException("no transaction is open")));
        var abort = new AbortTransactionSpec(
                partition, oldest.producerId(), (short) oldest.producerEpoch(), oldest.coordinatorEpoch().orElse(0));
        admin.abortTransaction(abort).all().get();
    }
}
