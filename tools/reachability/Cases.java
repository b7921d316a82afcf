// The three cases. Each uses a producer with the default settings.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

final class Cases {
    /** What has become of the first record, or of any after a move, and when. */
    record Result(String outcome, Duration time) {}

    /** The time within which a producer has made its first attempt to connect. */
    private static final Duration FIRST_ATTEMPT = Duration.ofSeconds(4);

    /** How long the brokers stay at their first addresses. The JVM has forgotten its lookups by then. */
    private static final Duration BEFORE_MOVE = Duration.ofSeconds(35);

    /** How long a producer is watched after the move, and how often it sends meanwhile. */
    private static final Duration AFTER_MOVE = Duration.ofSeconds(420);

    private static final Duration INTERVAL = Duration.ofSeconds(1);

    private final List<Integer> ports;
    private final Names names;
    private final Releases.Release release;
    private final Map<String, Object> settings;
    private final String name;
    private final String first;
    private final String second;

    /** `number` selects the name and the two addresses of the run. */
    Cases(int number, List<Integer> ports, Names names, Releases.Release release, Map<String, Object> settings) {
        this.ports = ports;
        this.names = names;
        this.release = release;
        this.settings = settings;
        name = "kafka-" + number + ".test";
        first = "127.1." + number / 10 + "." + number % 10;
        second = "127.2." + number / 10 + "." + number % 10;
    }

    /** The producer has two bootstrap addresses, and tries the one first that drops all packets. */
    Result silentBootstrap() throws Exception {
        names.set(name, first);
        Site.silent(first, ports.subList(0, 1));
        Site others = Site.relaying(first, ports.subList(1, ports.size()), first);
        while (true) {
            int before = others.connections();
            try (Releases.Client producer = producer(ports.subList(0, 2))) {
                CompletableFuture<Result> result = timed(producer);
                Thread.sleep(FIRST_ATTEMPT);
                // The producer chooses at random, so this is repeated until it has begun with the silent address.
                boolean hasTriedSilentOne = others.connections() == before;
                if (hasTriedSilentOne) {
                    return result.get();
                }
            }
        }
    }

    /** All brokers return at once at a new address, which they advertise. The bootstrap name follows them. */
    Result moved(boolean isOldAddressSilent) throws Exception {
        names.set(name, first);
        Site old = Site.relaying(first, ports, first);
        try (Releases.Client producer = producer(ports)) {
            producer.send().get();
            Thread.sleep(BEFORE_MOVE);
            Site.relaying(second, ports, second);
            names.set(name, second);
            old.stopListening();
            if (isOldAddressSilent) {
                Site.silent(first, ports);
            } else {
                Site.refusing(first, ports);
            }
            old.closeConnections();
            long start = System.nanoTime();
            CompletableFuture<Result> recovered = new CompletableFuture<>();
            Thread.ofPlatform().daemon().start(() -> {
                while (!recovered.isDone()) {
                    producer.send().thenRun(() -> recovered.complete(new Result("acknowledged", since(start))));
                    try {
                        recovered.get(INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
                    } catch (TimeoutException _) {
                        // The next record is due.
                    } catch (InterruptedException | ExecutionException exception) {
                        recovered.completeExceptionally(exception);
                    }
                }
            });
            Result none = new Result("none", AFTER_MOVE);
            return recovered.completeOnTimeout(none, AFTER_MOVE.toMillis(), TimeUnit.MILLISECONDS).get();
        }
    }

    /** The bootstrap addresses work, but the brokers advertise `localhost`. */
    Result localhost() throws Exception {
        names.set(name, first);
        Site.relaying(first, ports, "localhost");
        try (Releases.Client producer = producer(ports)) {
            return timed(producer).get();
        }
    }

    private Releases.Client producer(List<Integer> bootstrapPorts) throws ReflectiveOperationException {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("bootstrap.servers", bootstrapPorts.stream().map(port -> name + ":" + port).toList());
        all.put("client.id", name);
        return release.producer(all);
    }

    /** Sends one record from another thread, because `send` may block. */
    private static CompletableFuture<Result> timed(Releases.Client producer) {
        long start = System.nanoTime();
        CompletableFuture<Result> result = new CompletableFuture<>();
        Thread.ofPlatform().daemon().start(() -> producer.send().whenComplete((_, failure) -> {
            String outcome = failure == null ? "acknowledged" : failure.getClass().getSimpleName();
            result.complete(new Result(outcome, since(start)));
        }));
        return result;
    }

    private static Duration since(long start) {
        return Duration.ofNanos(System.nanoTime() - start);
    }
}
