import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;

/** The threads to which an application passes its records, so that it can poll again at once. */
final class Workers {
    /** Whether the application pauses the partitions that have unfinished records. */
    final boolean pauses;

    private final ExecutorService pool;
    private final List<ConsumerRecord<?, ?>> unfinished = new ArrayList<>();
    private boolean hasProgress;

    Workers(int threads, boolean pauses) {
        this.pool = Executors.newFixedThreadPool(threads);
        this.pauses = pauses;
    }

    synchronized void submit(ConsumerRecord<?, ?> record, Callable<Void> work) {
        unfinished.add(record);
        pool.submit(() -> {
            work.call();
            finish(record);
            return null;
        });
    }

    private synchronized void finish(ConsumerRecord<?, ?> record) {
        unfinished.remove(record);
        hasProgress = true;
    }

    /** Returns whether a record was finished since the last call. */
    synchronized boolean takeProgress() {
        boolean before = hasProgress;
        hasProgress = false;
        return before;
    }

    /** Returns the lowest offset of an unfinished record, for each partition that has one. */
    synchronized Map<TopicPartition, Long> firstUnfinished() {
        Map<TopicPartition, Long> first = new HashMap<>();
        for (ConsumerRecord<?, ?> record : unfinished) {
            first.merge(new TopicPartition(record.topic(), record.partition()), record.offset(), Math::min);
        }
        return first;
    }
}
