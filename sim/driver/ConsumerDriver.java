import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** An application that polls, processes the records, and commits if the scenario says so. */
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
    private volatile Duration processing = Duration.ZERO;
    private String commits = "never";
    private boolean mustExit;
    private final Behaviour behaviour = new Behaviour();
    /** The offset after the last record of each partition that was processed since the last {@code poll}. */
    private final Map<TopicPartition, OffsetAndMetadata> processed = new HashMap<>();
    /** Is null unless the application writes a result for each record. */
    private Transform transform;
    /** Is null if the thread that polls also processes the records. */
    private Workers workers;

    /** Ends the work of a {@code transform} that a command has stopped or replaced. */
    private static final class Abandoned extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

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
        while (!mustExit) {
            try {
                takeTurn();
            } catch (Abandoned abandoned) {
                unprocessed.clear();
            }
        }
        close();
    }

    private void takeTurn() throws ReflectiveOperationException, InterruptedException {
        if (mustClose) {
            close();
        } else if (transform != null && !isSubscribed) {
            beginTransform();
        } else if (commands.isEmpty() && polls && (isSubscribed || isAssigned)) {
            pollAndProcess();
        } else {
            executeWithoutWakeup(commands.take());
        }
    }

    private void beginTransform() throws ReflectiveOperationException, InterruptedException {
        if (transform.isTransactional && !transform.succeeds("initTransactions")) {
            transform = null;
            return;
        }
        consumer.subscribe(List.of(transform.input), this);
        isSubscribed = true;
    }

    private Transform.Outcome awaitResultOfProducer() throws ReflectiveOperationException, InterruptedException {
        while (true) {
            JsonNode command = commands.take();
            if (command.get("do").asText().equals("return")) {
                return Transform.Outcome.valueOf(command.get("outcome").asText());
            }
            executeMeanwhile(command);
        }
    }

    private void executeMeanwhile(JsonNode command) throws ReflectiveOperationException {
        Transform before = transform;
        executeWithoutWakeup(command);
        if (transform != before) {
            throw new Abandoned();
        }
    }

    private void open() {
        if (consumer == null) {
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            metrics = consumer.metrics();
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
        report(event("ended"));
    }

    private void forgetPartitions() {
        isSubscribed = false;
        isAssigned = false;
        transform = null;
        owned.clear();
        reportOwned(false);
    }

    private void unsubscribe() {
        consumer.unsubscribe();
        forgetPartitions();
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
                if (command.hasNonNull("pattern") && behaviour.matchesAtBroker()) {
                    subscribeAtBroker(command.get("pattern").asText());
                } else if (command.hasNonNull("pattern")) {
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
            case "unsubscribe" -> unsubscribe();
            case "behave" -> behaviour.change(command);
            case "use_workers" -> {
                workers = new Workers(command.get("threads").asInt(), command.get("pauses").asBoolean());
            }
            case "transform" -> {
                unsubscribe();
                transform = new Transform(command, this::awaitResultOfProducer);
            }
            // This is the result of a call whose transform was abandoned.
            case "return" -> {}
            case "exit" -> mustExit = true;
            case "close" -> mustClose = true;
            default -> throw new IllegalArgumentException("a consumer has no command " + command);
        }
    }

    private void subscribeAtBroker(String text) throws ReflectiveOperationException {
        Object pattern = create("org.apache.kafka.clients.consumer.SubscriptionPattern", text);
        var subscribe = method(KafkaConsumer.class, "subscribe", pattern.getClass(), ConsumerRebalanceListener.class);
        call(subscribe, consumer, pattern, this);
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
        if (workers != null && workers.pauses) {
            pauseBusyPartitions();
        }
        for (ConsumerRecord<?, ?> record : poll()) {
            unprocessed.add(record);
            report(about("read", record));
        }
        if (workers != null) {
            passToWorkers();
            return;
        }
        if (unprocessed.isEmpty()) {
            return;
        }
        processed.clear();
        if (transform != null && transform.isTransactional) {
            processInTransaction();
            return;
        }
        if (commits.equals("before-work")) {
            commit();
        }
        if (processAll()) {
            commitAfterWork();
        }
    }

    private ObjectNode about(String kind, ConsumerRecord<?, ?> record) {
        byte[] value = (byte[]) record.value();
        boolean hasNumber = value != null && value.length > Long.BYTES && value[0] == 0;
        Long number = hasNumber ? ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getLong(1) : null;
        return event(kind)
                .put("partition", record.topic() + "-" + record.partition())
                .put("offset", record.offset())
                .put("name", name(value))
                .put("number", number);
    }

    private void pauseBusyPartitions() {
        Set<TopicPartition> busy = workers.firstUnfinished().keySet();
        for (TopicPartition partition : consumer.assignment()) {
            if (busy.contains(partition)) {
                consumer.pause(List.of(partition));
            } else {
                consumer.resume(List.of(partition));
            }
        }
    }

    private void passToWorkers() throws ReflectiveOperationException, InterruptedException {
        if (!unprocessed.isEmpty() && commits.equals("before-work")) {
            commit();
        }
        for (ConsumerRecord<?, ?> record : unprocessed) {
            workers.submit(record, () -> {
                TimeUnit.NANOSECONDS.sleep(processing.toNanos());
                onProcessed(record);
                return null;
            });
        }
        unprocessed.clear();
        if (workers.takeProgress()) {
            commitAfterWork();
        }
    }

    private void commitAfterWork() throws ReflectiveOperationException, InterruptedException {
        boolean hasAutoCommit = Boolean.parseBoolean(settings.getProperty("enable.auto.commit", "true"));
        if (commits.startsWith("after-work")) {
            commit();
        } else if (transform != null && commits.equals("never") && !hasAutoCommit) {
            if (transform.succeeds("flush")) {
                commit();
            } else {
                unsubscribe();
            }
        }
    }

    private void processInTransaction() throws ReflectiveOperationException, InterruptedException {
        List<ConsumerRecord<?, ?>> polled = List.copyOf(unprocessed);
        boolean isComplete = transform.succeeds("beginTransaction") && processAll();
        var outcome = isComplete ? transform.commit(positions(processed.keySet())) : transform.call("abortTransaction");
        unprocessed.clear();
        if (outcome == Transform.Outcome.ABORTED) {
            seekBack(polled);
        } else if (outcome == Transform.Outcome.FAILED) {
            unsubscribe();
        }
    }

    /** Returns false if an exception has ended the processing of the polled records. */
    private boolean processAll() throws ReflectiveOperationException, InterruptedException {
        while (!unprocessed.isEmpty()) {
            work(behaviour.processing(processing));
            ConsumerRecord<?, ?> record = unprocessed.element();
            if (!behaviour.fails(record)) {
                onProcessed(record);
            } else if (!skipsAfterException(record)) {
                unprocessed.clear();
                return false;
            }
            processed.put(partitionOf(unprocessed.remove()), new OffsetAndMetadata(record.offset() + 1));
        }
        return true;
    }

    private void onProcessed(ConsumerRecord<?, ?> record) throws ReflectiveOperationException, InterruptedException {
        Object key = record.key() == null ? record.value() : record.key();
        report(about("processed", record).put("key", name((byte[]) key)));
        if (transform != null) {
            transform.send(record);
        }
    }

    /** Reacts to the exception of a record, and returns whether the application continues with the next one. */
    private boolean skipsAfterException(ConsumerRecord<?, ?> record) {
        String reaction = behaviour.afterException();
        if (reaction.equals("retry") && behaviour.hasAttemptsLeft(record)) {
            seekBack(unprocessed);
            return false;
        }
        if (reaction.equals("restart")) {
            die();
        }
        mustClose |= reaction.equals("close");
        return reaction.equals("retry") || reaction.equals("skip-record");
    }

    /** Makes the next {@code poll} return these records again. */
    private void seekBack(Collection<ConsumerRecord<?, ?>> records) {
        Set<TopicPartition> left = new HashSet<>(consumer.assignment());
        for (ConsumerRecord<?, ?> record : records) {
            if (left.remove(partitionOf(record))) {
                consumer.seek(partitionOf(record), record.offset());
            }
        }
    }

    private static TopicPartition partitionOf(ConsumerRecord<?, ?> record) {
        return new TopicPartition(record.topic(), record.partition());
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
            if (behaviour.survives(error)) {
                work(Duration.ofMillis(100));
            } else if (isSubscribed) {
                mustClose = true;
            } else {
                // The consumer keeps its positions for a `poll_again` step.
                polls = false;
                report(event("ended"));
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
                executeMeanwhile(command);
            }
        }
    }

    private void commit() {
        try {
            if (commits.equals("after-work-async")) {
                ownOffsets().ifPresentOrElse(offsets -> consumer.commitAsync(offsets, null), consumer::commitAsync);
            } else {
                ownOffsets().ifPresentOrElse(consumer::commitSync, consumer::commitSync);
            }
        } catch (WakeupException late) {
            commit();
        } catch (KafkaException error) {
            error.printStackTrace();
        }
    }

    /** Returns the offsets that the application commits, unless it commits the positions of the consumer. */
    private Optional<Map<TopicPartition, OffsetAndMetadata>> ownOffsets() {
        if (behaviour.commitsLastRecord()) {
            return Optional.of(Map.copyOf(processed));
        }
        if (workers == null || commits.equals("before-work")) {
            return Optional.empty();
        }
        Map<TopicPartition, Long> unfinished = workers.firstUnfinished();
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (TopicPartition partition : consumer.assignment()) {
            long limit = unfinished.getOrDefault(partition, Long.MAX_VALUE);
            offsets.put(partition, new OffsetAndMetadata(Math.min(consumer.position(partition), limit)));
        }
        return Optional.of(offsets);
    }

    private void reportPositions(long id) throws ReflectiveOperationException {
        ObjectNode event = event("returned").put("id", id);
        event.set("result", positions(consumer.assignment()));
        report(event);
    }

    /** Returns the arguments for {@code sendOffsetsToTransaction}. */
    private ObjectNode positions(Set<TopicPartition> partitions) throws ReflectiveOperationException {
        ObjectNode result = JsonNodeFactory.instance.objectNode().put("group", settings.getProperty("group.id"));
        if (GROUP_METADATA != null) {
            Object group = call(GROUP_METADATA, consumer);
            result.put("generation", (Integer) call(group.getClass().getMethod("generationId"), group));
            result.put("member", (String) call(group.getClass().getMethod("memberId"), group));
            result.put("instance", settings.getProperty("group.instance.id"));
        }
        ObjectNode offsets = result.putObject("offsets");
        for (TopicPartition partition : partitions) {
            long position = consumer.position(partition);
            for (ConsumerRecord<?, ?> record : unprocessed) {
                if (partition.equals(partitionOf(record))) {
                    position = Math.min(position, record.offset());
                }
            }
            offsets.put(partition.toString(), position);
        }
        return result;
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        owned.addAll(partitions);
        reportOwned(true);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        long end = System.nanoTime() + behaviour.revocation().toNanos();
        while (isInPoll && System.nanoTime() < end) {
            LockSupport.parkNanos(end - System.nanoTime());
        }
        onPartitionsLost(partitions);
    }

    /** The interface has this method from 2.4 on. */
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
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
