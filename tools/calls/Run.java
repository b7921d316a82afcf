// Plays one script under one group protocol.

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import java.util.stream.Stream;

final class Run {
    /** How long `read`, `await` and `wait` go on. */
    static final Duration PATIENCE = Duration.ofSeconds(15);

    /** The invocations of listeners during the present line. */
    final List<String> events = new ArrayList<>();

    private final Script script;
    private final String protocol;
    private final Server server;
    private final Map<String, Calls> names = new HashMap<>();
    private final List<Calls> created = new ArrayList<>();

    private record Pending(Future<String> result) implements Calls {
        @Override
        public String call(String method, List<String> arguments) throws Exception {
            Duration longest = switch (method) {
                case "wait" -> PATIENCE;
                case "peek" -> Duration.ZERO;
                default -> throw new Words.BadScript("a pending result has no call " + method);
            };
            try {
                return result.get(longest.toMillis(), TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                return "pending";
            }
        }
    }

    Run(Script script, String protocol, Server server) {
        this.script = script;
        this.protocol = protocol;
        this.server = server;
    }

    /** Returns the result of each call. */
    List<String> play() throws IOException, InterruptedException {
        List<String> results = new ArrayList<>();
        try {
            for (Script.Line line : script.lines()) {
                List<String> words = line.words();
                switch (words.getFirst()) {
                    case "set" -> {}
                    case "step" -> server.execute(
                            line.text.strip().substring("step".length()).replace("\"@", "\"client:"));
                    case "fill" -> server.execute("""
                            {"produce": {"to": "%s", "values": [%s]}}, {"run_until": {"acked": "%s"}}"""
                            .formatted(words.get(1), Words.quoted(words.subList(2, words.size())), words.getLast()));
                    case "sleep" -> Thread.sleep(Words.duration(words.get(1)));
                    default -> results.add(withEvents(timed(words)));
                }
            }
        } finally {
            for (Calls client : created) {
                try {
                    client.discard();
                } catch (RuntimeException _) {
                    // A client that the script has broken may throw again, and still ends its threads.
                }
            }
        }
        return results;
    }

    /** Appends the events by client, because their order among clients depends on timing. */
    private String withEvents(String result) {
        events.sort(Comparator.comparing(event -> event.split(" ")[0]));
        String all = events.isEmpty() ? result : result + " [" + String.join("; ", events) + "]";
        events.clear();
        return all;
    }

    private String timed(List<String> words) {
        if (!words.getFirst().equals("timed")) {
            return resultOf(words);
        }
        long start = System.nanoTime();
        String result = resultOf(words.subList(2, words.size()));
        double share = (double) (System.nanoTime() - start) / Words.duration(words.get(1)).toNanos();
        return result + (share < 0.75 ? " (sooner)" : share < 1.75 ? " (held)" : " (held longer)");
    }

    String resultOf(List<String> words) {
        try {
            if (words.get(1).equals("=")) {
                names.put(words.getFirst(), create(words.getFirst(), words.get(2), words.subList(3, words.size())));
                return Words.OK;
            }
            if (words.get(1).equals("await")) {
                return await(words.getFirst().split(","), words.get(2).split(","));
            }
            return named(words.getFirst()).call(words.get(1), words.subList(2, words.size()));
        } catch (Exception exception) {
            return Words.exception(exception);
        }
    }

    Calls named(String name) {
        if (!names.containsKey(name)) {
            throw new Words.BadScript("nothing is called " + name);
        }
        return names.get(name);
    }

    /** Polls consumers until each has its number of partitions, and returns the numbers that they have. */
    private String await(String[] who, String[] counts) {
        List<ConsumerCalls> consumers = Stream.of(who).map(name -> (ConsumerCalls) named(name)).toList();
        Polling.loop(consumers, PATIENCE, () -> IntStream.range(0, who.length)
                .allMatch(at -> consumers.get(at).assignment().size() == Integer.parseInt(counts[at])));
        return String.join(",", consumers.stream().map(each -> String.valueOf(each.assignment().size())).toList());
    }

    private Calls create(String name, String kind, List<String> words) {
        Calls client = switch (kind) {
            case "producer" -> new ProducerCalls(settings(name, kind, words), this);
            case "consumer" -> new ConsumerCalls(name, settings(name, kind, words), this);
            case "share-consumer" -> new ShareCalls(settings(name, kind, words));
            case "admin" -> new AdminCalls(settings(name, kind, words));
            default -> start(named(kind), words);
        };
        created.add(client);
        return client;
    }

    /** The library has one result for what a call throws and what it reports later, so a script has one too. */
    private static Pending start(Calls client, List<String> words) {
        try {
            return new Pending(client.start(words.getFirst(), words.subList(1, words.size())));
        } catch (RuntimeException exception) {
            return new Pending(CompletableFuture.failedFuture(exception));
        }
    }

    private Map<String, Object> settings(String name, String kind, List<String> given) {
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", server.bootstrapServers);
        settings.put("client.id", name);
        settings.put("enable.metrics.push", false);
        settings.put("metric.reporters", "");
        if (kind.equals("consumer") && !protocol.isEmpty()) {
            settings.put("group.protocol", protocol);
        }
        Stream<String> defaults = script.defaults().stream()
                .map(Script.Line::words)
                .filter(words -> words.get(1).equals(kind))
                .flatMap(words -> words.stream().skip(2));
        for (String word : Stream.concat(defaults, given.stream()).toList()) {
            if (word.startsWith("-")) {
                settings.remove(word.substring(1));
            } else if (!Words.key(word).contains(":")) {
                settings.put(Words.key(word), Words.value(word));
            } else if (word.startsWith(protocol + ":")) {
                settings.put(Words.key(word).substring(protocol.length() + 1), Words.value(word));
            }
        }
        if (settings.remove("sasl.username") instanceof String user) {
            settings.put("security.protocol", "SASL_PLAINTEXT");
            settings.put("sasl.mechanism", "PLAIN");
            settings.put("sasl.jaas.config", """
                    org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";"""
                    .formatted(user, Server.PASSWORD));
        }
        return settings;
    }
}
