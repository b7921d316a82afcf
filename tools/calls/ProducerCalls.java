// The calls of a KafkaProducer.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.StringSerializer;

final class ProducerCalls implements Calls {
    private final KafkaProducer<String, String> producer;
    private final Run run;

    ProducerCalls(Map<String, Object> settings, Run run) {
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        this.run = run;
    }

    @Override
    public String call(String method, List<String> arguments) throws Exception {
        switch (method) {
            case "send" -> {
                return start(method, arguments).get();
            }
            case "flush" -> producer.flush();
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "send-offsets" -> producer.sendOffsetsToTransaction(
                    Words.offsets(arguments.subList(1, arguments.size())), member(arguments.getFirst()));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "close" -> producer.close();
            default -> throw new Words.BadScript("a producer has no call " + method);
        }
        return Words.OK;
    }

    @SuppressWarnings("removal")
    private ConsumerGroupMetadata member(String word) {
        return word.startsWith("group=")
                ? new ConsumerGroupMetadata(Words.value(word))
                : ((ConsumerCalls) run.named(word)).lastGroupMetadata;
    }

    @Override
    public Future<String> start(String method, List<String> arguments) {
        if (!method.equals("send")) {
            return Calls.super.start(method, arguments);
        }
        CompletableFuture<String> result = new CompletableFuture<>();
        producer.send(record(arguments), (sent, exception) -> {
            if (exception != null) {
                result.completeExceptionally(exception);
            } else {
                result.complete(sent.topic() + "-" + sent.partition() + (sent.hasOffset() ? "@" + sent.offset() : ""));
            }
        });
        return result;
    }

    private static ProducerRecord<String, String> record(List<String> arguments) {
        String to = arguments.get(0);
        boolean hasPartition = to.matches(".*-[0-9]+");
        String value = arguments.get(1).equals("null") ? null : arguments.get(1);
        String key = null;
        Long timestamp = null;
        RecordHeaders headers = new RecordHeaders();
        for (String option : arguments.subList(2, arguments.size())) {
            String given = Words.value(option);
            switch (Words.key(option)) {
                case "key" -> key = given;
                case "timestamp" -> timestamp = Long.valueOf(given);
                case "times" -> value = value.repeat(Integer.parseInt(given));
                case "header" -> headers.add(given.split(":")[0], given.split(":")[1].getBytes());
                default -> throw new Words.BadScript("a record has no " + option);
            }
        }
        String topic = hasPartition ? Words.partition(to).topic() : to;
        Integer partition = hasPartition ? Integer.valueOf(Words.partition(to).partition()) : null;
        return new ProducerRecord<>(topic, partition, timestamp, key, value, headers);
    }

    @Override
    public void discard() {
        producer.close(Duration.ZERO);
    }
}
