package trial.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The ids of records, for {@link Cluster#report}. An id is a record's key, unless {@code --record-id} is given. */
public final class Report {
    final Map<String, Object> fields;

    private Report(Map<String, Object> fields) {
        this.fields = Map.copyOf(fields);
    }

    /** Returns a report of records whose acknowledgement the application has received. */
    public static Report acknowledged(String... ids) {
        return new Report(Map.of("acknowledged", List.of(ids)));
    }

    /** Returns a report of records that the application has processed. */
    public static Report processed(String... ids) {
        return new Report(Map.of("processed", List.of(ids)));
    }

    /** Returns a copy that names the consumer group that has processed the records. */
    public Report withGroup(String group) {
        return with("group", group);
    }

    /** Returns a copy that names the topic that the records were written to or read from. */
    public Report withTopic(String topic) {
        return with("topic", topic);
    }

    private Report with(String name, String value) {
        Map<String, Object> copy = new HashMap<>(fields);
        copy.put(name, value);
        return new Report(copy);
    }
}
