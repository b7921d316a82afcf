// The calls of a KafkaConsumer, and its rebalance listener.

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetAndTimestamp;
import org.apache.kafka.clients.consumer.OffsetCommitCallback;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

final class ConsumerCalls extends Polling {
    /** The result of the last call of `group-metadata`. */
    ConsumerGroupMetadata lastGroupMetadata;

    private final KafkaConsumer<String, String> consumer;
    private final String name;
    private final Run run;
    /** The call that the listener makes for each event. */
    private final Map<String, List<String>> reactions = new HashMap<>();

    /** What the application's listener throws. */
    private static final class ListenerException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    private final class Listener implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            react("assigned", partitions);
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            react("revoked", partitions);
        }

        @Override
        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            react("lost", partitions);
        }

        private void react(String event, Collection<TopicPartition> partitions) {
            String text = name + " " + event + " " + Words.sorted(partitions);
            List<String> words = reactions.getOrDefault(event, List.of());
            if (words.equals(List.of("throw"))) {
                run.events.add(text + ": throws");
                throw new ListenerException();
            }
            run.events.add(words.isEmpty() ? text : text + ": " + run.resultOf(words));
        }
    }

    ConsumerCalls(String name, Map<String, Object> settings, Run run) {
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        this.name = name;
        this.run = run;
    }

    @Override
    ConsumerRecords<String, String> poll(Duration timeout) {
        return consumer.poll(timeout);
    }

    Set<TopicPartition> assignment() {
        return consumer.assignment();
    }

    @Override
    @SuppressWarnings({"deprecation", "removal"})
    public String call(String method, List<String> arguments) throws Exception {
        switch (method) {
            case "on" -> reactions.put(arguments.getFirst(), arguments.subList(1, arguments.size()));
            case "subscribe" -> consumer.subscribe(arguments);
            case "listen" -> consumer.subscribe(arguments, new Listener());
            case "subscribe-pattern" -> consumer.subscribe(Pattern.compile(arguments.getFirst()));
            case "unsubscribe" -> consumer.unsubscribe();
            case "assign" -> consumer.assign(Words.partitions(arguments));
            case "seek" -> consumer.seek(Words.partition(arguments.get(0)), Long.parseLong(arguments.get(1)));
            case "seek-to-beginning" -> consumer.seekToBeginning(Words.partitions(arguments));
            case "seek-to-end" -> consumer.seekToEnd(Words.partitions(arguments));
            case "pause" -> consumer.pause(Words.partitions(arguments));
            case "resume" -> consumer.resume(Words.partitions(arguments));
            case "commit" -> consumer.commitSync();
            case "commit-offsets" -> consumer.commitSync(Words.offsets(arguments));
            case "close" -> consumer.close();
            default -> {
                return query(method, arguments);
            }
        }
        return Words.OK;
    }

    private String query(String method, List<String> arguments) throws Exception {
        return switch (method) {
            case "assignment" -> Words.sorted(consumer.assignment());
            case "paused" -> Words.sorted(consumer.paused());
            case "position" -> String.valueOf(consumer.position(Words.partition(arguments.getFirst())));
            case "committed" ->
                Words.pairs(consumer.committed(Set.copyOf(Words.partitions(arguments))), OffsetAndMetadata::offset);
            case "beginning-offsets" -> Words.pairs(consumer.beginningOffsets(Words.partitions(arguments)), at -> at);
            case "end-offsets" -> Words.pairs(consumer.endOffsets(Words.partitions(arguments)), at -> at);
            case "offsets-for-times" -> {
                Long time = Long.valueOf(arguments.getFirst());
                Map<TopicPartition, Long> times = Words.partitions(arguments.subList(1, arguments.size())).stream()
                        .collect(Collectors.toMap(partition -> partition, _ -> time));
                yield Words.pairs(consumer.offsetsForTimes(times), OffsetAndTimestamp::offset);
            }
            case "partitions-for" -> Words.sorted(consumer.partitionsFor(arguments.getFirst()).stream()
                    .map(info -> info.topic() + "-" + info.partition())
                    .toList());
            case "group-metadata" -> {
                ConsumerGroupMetadata member = lastGroupMetadata = consumer.groupMetadata();
                yield "group=%s member=%s generation=%s instance=%s".formatted(
                        member.groupId(),
                        member.memberId().isEmpty() ? "none" : "some",
                        member.generationId() > 0 ? "some" : member.generationId(),
                        member.groupInstanceId().orElse("none"));
            }
            default -> super.call(method, arguments);
        };
    }

    @Override
    public Future<String> start(String method, List<String> arguments) {
        CompletableFuture<String> result = new CompletableFuture<>();
        OffsetCommitCallback callback = (_, exception) -> {
            if (exception == null) {
                result.complete(Words.OK);
            } else {
                result.completeExceptionally(exception);
            }
        };
        switch (method) {
            case "commit" -> consumer.commitAsync(callback);
            case "commit-offsets" -> consumer.commitAsync(Words.offsets(arguments), callback);
            default -> throw new Words.BadScript("no call " + method + " with a later result");
        }
        return result;
    }

    @Override
    public void discard() {
        reactions.clear();
        consumer.close(CloseOptions.timeout(Duration.ZERO));
    }
}
