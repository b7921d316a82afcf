// The poll loops that both kinds of consumers have.

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;

abstract class Polling implements Calls {
    private static final Duration POLL = Duration.ofMillis(100);

    /** The records that a loop has got, and that no result has shown yet. */
    private final List<ConsumerRecord<String, String>> unshown = new ArrayList<>();

    abstract ConsumerRecords<String, String> poll(Duration timeout);

    /** Polls the consumers in turn until a condition holds, a poll throws or the time is over. */
    static void loop(List<? extends Polling> consumers, Duration longest, BooleanSupplier isDone) {
        long deadline = System.nanoTime() + longest.toNanos();
        while (!isDone.getAsBoolean() && System.nanoTime() < deadline) {
            for (Polling consumer : consumers) {
                consumer.poll(POLL).forEach(consumer.unshown::add);
            }
        }
    }

    @Override
    public String call(String method, List<String> arguments) throws Exception {
        switch (method) {
            case "poll" -> poll(Words.duration(arguments.getFirst())).forEach(unshown::add);
            case "poll-for" -> loop(List.of(this), Words.duration(arguments.getFirst()), () -> false);
            case "read" -> {
                int count = Integer.parseInt(arguments.getFirst());
                loop(List.of(this), Run.PATIENCE, () -> unshown.size() >= count);
            }
            default -> throw new Words.BadScript("a consumer has no call " + method);
        }
        String records = Words.records(unshown);
        unshown.clear();
        return records;
    }
}
