import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.InvalidOffsetException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** An application with one thread that polls, processes the records, and commits if the scenario says so. */
// Newer releases deprecate the methods that all releases have.
@SuppressWarnings({"deprecation", "removal"})
final class ConsumerDriver extends Driver implements ConsumerRebalanceListener {
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(1);
    private static final Method POLL = method(KafkaConsumer.class, "poll", Duration.class);
    private static final Method OLD_POLL = method(KafkaConsumer.class, "poll", long.class);
    private static final Method GROUP_METADATA = method(KafkaConsumer.class, "groupMetadata");

    private final Set<TopicPartition> owned = new HashSet<>();
    private final Deque<ConsumerRecord<?, ?>> unprocessed = new ArrayDeque<>();
    private Properties settings;
    /** Is null once the application has closed it. */
    private volatile KafkaConsumer<byte[], byte[]> consumer;
    private volatile boolean isInPoll;
    private boolean isSubscribed;
    private boolean isAssigned;
    private boolean polls = true;
    private boolean mustClose;
    private Duration processing = Duration.ZERO;
    private String commits = "never";

    @Override
    void onCommand(JsonNode command) {
        super.onCommand(command);
        var current = consumer;
        if (isInPoll && current != null) {
            current.wakeup();
        }
    }

    @Override
    void run(Properties given) throws Exception {
        settings = given;
        open();
        while (true) {
            if (mustClose) {
                close();
            } else if (commands.isEmpty() && polls && (isSubscribed || isAssigned)) {
                pollAndProcess();
            } else {
                executeWithoutWakeup(commands.take());
            }
        }
    }

    private void open() {
        if (consumer == null) {
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        }
    }

    private void close() {
        mustClose = false;
        try {
            consumer.close();
        } catch (KafkaException error) {
            error.printStackTrace();
        }
        consumer = null;
        forgetPartitions();
    }

    private void forgetPartitions() {
        isSubscribed = false;
        isAssigned = false;
        onPartitionsRevoked(Set.copyOf(owned));
    }

    /** A wake-up that was meant for {@code poll} can come too late, and then ends the next call that waits. */
    private void executeWithoutWakeup(JsonNode command) throws ReflectiveOperationException {
        try {
            execute(command);
        } catch (WakeupException late) {
            execute(command);
        }
    }

    private void execute(JsonNode command) throws ReflectiveOperationException {
        open();
        switch (command.get("do").asText()) {
            case "assign" -> {
                consumer.assign(partitions(command.get("partitions")));
                isAssigned = true;
                seek(command);
            }
            case "subscribe" -> {
                if (command.hasNonNull("pattern")) {
                    consumer.subscribe(Pattern.compile(command.get("pattern").asText()), this);
                } else {
                    consumer.subscribe(texts(command.get("topics")), this);
                }
                isSubscribed = true;
                polls = true;
            }
            case "process" -> {
                processing = Duration.ofNanos(command.get("nanos").asLong());
                commits = command.get("commits").asText();
            }
            case "poll" -> polls = command.get("polls").asBoolean();
            case "pause" -> consumer.pause(ownPartitionsOf(command));
            case "resume" -> consumer.resume(ownPartitionsOf(command));
            case "seek" -> seek(command);
            case "positions" -> reportPositions(command.get("id").asLong());
            case "unsubscribe" -> {
                consumer.unsubscribe();
                forgetPartitions();
            }
            case "close" -> mustClose = true;
            default -> throw new IllegalArgumentException("a consumer has no command " + command);
        }
    }

    private List<TopicPartition> ownPartitionsOf(JsonNode command) {
        return partitions(command.get("partitions")).stream().filter(consumer.assignment()::contains).toList();
    }

    private void seek(JsonNode command) {
        JsonNode start = command.get("start");
        for (TopicPartition partition : ownPartitionsOf(command)) {
            if (start.isNumber()) {
                consumer.seek(partition, start.asLong());
            } else if (start.has("timestamp")) {
                var found = consumer.offsetsForTimes(Map.of(partition, start.get("timestamp").asLong())).get(partition);
                if (found == null) {
                    consumer.seekToEnd(List.of(partition));
                } else {
                    consumer.seek(partition, found.offset());
                }
            } else if (start.asText().equals("earliest")) {
                consumer.seekToBeginning(List.of(partition));
            } else if (start.asText().equals("latest")) {
                consumer.seekToEnd(List.of(partition));
            }
        }
    }

    private void pollAndProcess() throws ReflectiveOperationException, InterruptedException {
        for (ConsumerRecord<?, ?> record : poll()) {
            unprocessed.add(record);
            report(event("read")
                    .put("partition", record.topic() + "-" + record.partition())
                    .put("offset", record.offset())
                    .put("name", name((byte[]) record.value())));
        }
        if (unprocessed.isEmpty()) {
            return;
        }
        if (commits.equals("before-work")) {
            commit();
        }
        while (!unprocessed.isEmpty()) {
            work(processing);
            ConsumerRecord<?, ?> record = unprocessed.remove();
            String value = name((byte[]) record.value());
            if (value != null) {
                report(event("processed").put("key", record.key() == null ? value : name((byte[]) record.key())));
            }
        }
        if (commits.equals("after-work")) {
            commit();
        } else if (commits.equals("after-work-async")) {
            consumer.commitAsync();
        }
    }

    private ConsumerRecords<?, ?> poll() throws ReflectiveOperationException, InterruptedException {
        isInPoll = true;
        try {
            // A command that has arrived before the flag was set has caused no wake-up.
            if (!commands.isEmpty()) {
                return ConsumerRecords.empty();
            }
            if (POLL == null) {
                return (ConsumerRecords<?, ?>) call(OLD_POLL, consumer, POLL_TIMEOUT.toMillis());
            }
            return (ConsumerRecords<?, ?>) call(POLL, consumer, POLL_TIMEOUT);
        } catch (WakeupException commandWaits) {
            return ConsumerRecords.empty();
        } catch (KafkaException | IllegalStateException | IllegalArgumentException error) {
            isInPoll = false;
            error.printStackTrace();
            // An exception ends the loop of a group member, unless a `seek` can correct its cause.
            if (isSubscribed && !(error instanceof InvalidOffsetException)) {
                mustClose = true;
            } else {
                work(Duration.ofMillis(100));
            }
            return ConsumerRecords.empty();
        } finally {
            isInPoll = false;
        }
    }

    /** Lets a time pass without polling. A step of the scenario takes effect at once, so commands are executed. */
    private void work(Duration span) throws ReflectiveOperationException, InterruptedException {
        long end = System.nanoTime() + span.toNanos();
        while (System.nanoTime() < end) {
            JsonNode command = commands.poll(end - System.nanoTime(), TimeUnit.NANOSECONDS);
            if (command != null) {
                executeWithoutWakeup(command);
            }
        }
    }

    private void commit() {
        try {
            consumer.commitSync();
        } catch (WakeupException late) {
            commit();
        } catch (KafkaException error) {
            error.printStackTrace();
        }
    }

    /** Reports the arguments for {@code sendOffsetsToTransaction}. */
    private void reportPositions(long id) throws ReflectiveOperationException {
        ObjectNode event = event("returned").put("id", id);
        ObjectNode result = event.putObject("result").put("group", settings.getProperty("group.id"));
        if (GROUP_METADATA != null) {
            Object group = call(GROUP_METADATA, consumer);
            result.put("generation", (Integer) call(group.getClass().getMethod("generationId"), group));
            result.put("member", (String) call(group.getClass().getMethod("memberId"), group));
            result.put("instance", settings.getProperty("group.instance.id"));
        }
        ObjectNode offsets = result.putObject("offsets");
        for (TopicPartition partition : consumer.assignment()) {
            long position = consumer.position(partition);
            for (ConsumerRecord<?, ?> record : unprocessed) {
                if (partition.equals(new TopicPartition(record.topic(), record.partition()))) {
                    position = Math.min(position, record.offset());
                }
            }
            offsets.put(partition.toString(), position);
        }
        report(event);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        owned.addAll(partitions);
        reportOwned(true);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        owned.removeAll(partitions);
        reportOwned(false);
    }

    private void reportOwned(boolean isAssignment) {
        ObjectNode event = event("owns").put("is_assignment", isAssignment);
        ArrayNode partitions = event.putArray("partitions");
        for (TopicPartition partition : owned) {
            partitions.add(partition.toString());
        }
        report(event);
    }
}
