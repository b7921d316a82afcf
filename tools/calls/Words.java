// Reads the arguments of calls, and writes their results.

import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;

final class Words {
    static final String OK = "ok";

    /** A later timestamp is from a clock, and differs between runs. */
    private static final long LAST_FIXED_TIMESTAMP = 1_000_000;

    private static final int LONGEST_SHOWN_VALUE = 24;

    /** A mistake in a script, which must not be recorded as the result of a call. */
    static final class BadScript extends Error {
        private static final long serialVersionUID = 1;

        BadScript(String message) {
            super(message);
        }
    }

    private Words() {}

    static String key(String pair) {
        return pair.split("=", 2)[0];
    }

    static String value(String pair) {
        return pair.split("=", 2)[1];
    }

    static Duration duration(String word) {
        long number = Long.parseLong(word.replaceAll("m?s$", ""));
        return word.endsWith("ms") ? Duration.ofMillis(number) : Duration.ofSeconds(number);
    }

    static TopicPartition partition(String word) {
        int hyphen = word.lastIndexOf('-');
        return new TopicPartition(word.substring(0, hyphen), Integer.parseInt(word.substring(hyphen + 1)));
    }

    static List<TopicPartition> partitions(List<String> words) {
        return words.stream().map(Words::partition).toList();
    }

    static Map<TopicPartition, OffsetAndMetadata> offsets(List<String> pairs) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new LinkedHashMap<>();
        pairs.forEach(pair -> offsets.put(partition(key(pair)), new OffsetAndMetadata(Long.parseLong(value(pair)))));
        return offsets;
    }

    /** Returns the items in their order, or "none". */
    static String list(Collection<String> items) {
        return items.isEmpty() ? "none" : String.join(" ", items);
    }

    static String sorted(Collection<?> items) {
        return list(items.stream().map(Object::toString).sorted().toList());
    }

    /** Returns the entries that have a value, sorted. */
    static <V> String pairs(Map<?, V> map, Function<V, Object> show) {
        return sorted(map.entrySet().stream()
                .filter(entry -> entry.getValue() != null)
                .map(entry -> entry.getKey() + "=" + show.apply(entry.getValue()))
                .toList());
    }

    /** Returns the records by partition, because the order of partitions depends on timing. */
    static String records(List<ConsumerRecord<String, String>> records) {
        return list(records.stream()
                .sorted(Comparator.comparing(record -> record.topic() + "-" + record.partition()))
                .map(Words::record)
                .toList());
    }

    private static String record(ConsumerRecord<String, String> record) {
        String value = String.valueOf(record.value());
        StringBuilder text = new StringBuilder(record.topic() + "-" + record.partition() + "@" + record.offset());
        text.append('=').append(value.length() > LONGEST_SHOWN_VALUE ? value.length() + "B" : value);
        if (record.key() != null) {
            text.append(",key=").append(record.key());
        }
        if (record.timestamp() <= LAST_FIXED_TIMESTAMP) {
            text.append(",timestamp=").append(record.timestamp());
        }
        for (Header header : record.headers()) {
            text.append(",header=").append(header.key()).append(':').append(new String(header.value()));
        }
        record.deliveryCount().ifPresent(count -> text.append(",delivery=").append(count));
        return text.toString();
    }

    /** Returns the class of an exception. A plain KafkaException says little, so its cause follows. */
    static String exception(Throwable thrown) {
        if (thrown instanceof ExecutionException) {
            return exception(thrown.getCause());
        }
        String name = thrown.getClass().getSimpleName();
        boolean wraps = thrown.getClass() == KafkaException.class && thrown.getCause() != null;
        return wraps ? name + "/" + exception(thrown.getCause()) : name;
    }

    static String quoted(List<String> words) {
        return words.stream().map(word -> '"' + word + '"').collect(Collectors.joining(", "));
    }
}
