// Records what Kafka's Java producer does if it cannot reach its brokers. sim/vectors/reachability/README.md has the
// cases, and says how to run this.

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

final class Reachability {
    /** A client's backoffs and timeouts have jitter, so each row is run several times. */
    private static final int RUNS = 3;

    /** One run of a case, on a network of its own. */
    private interface Case {
        Cases.Result run(Cases cases) throws Exception;
    }

    private record Row(String name, String release, String strategy, Case play) {}

    private Reachability() {}

    static void main(String[] arguments) throws Exception {
        if (arguments.length != 2) {
            System.err.println("usage: Reachability TRIAL CLUSTER");
            System.exit(2);
        }
        Names names = new Names();
        // The server ends with `cat`, and so with this JVM, which holds the other end of its input.
        Process server = new ProcessBuilder(arguments[0], "serve", arguments[1], "--listen", Site.SERVER, "--", "cat")
                .redirectErrorStream(true)
                .start();
        List<Integer> ports = portsOf(server.inputReader());
        Thread.ofPlatform().daemon().start(() -> server.inputReader().lines().forEach(_ -> {}));
        Site.refusing("127.0.0.1", ports);

        Path target = Path.of(Reachability.class.getProtectionDomain().getCodeSource().getLocation().toURI())
                .getParent();
        Releases releases = new Releases(target, Site.SERVER + ":" + ports.getFirst());
        List<Row> rows = rows();
        for (Row row : rows) {
            releases.load(row.release);
        }
        // The runs mostly wait, so all take place at once.
        ExecutorService threads = Executors.newThreadPerTaskExecutor(Thread.ofPlatform().daemon().factory());
        List<Future<String>> lines = new ArrayList<>();
        for (Row row : rows) {
            for (int run = 0; run < RUNS; run++) {
                Map<String, Object> settings =
                        row.strategy.equals("default") ? Map.of() : Map.of("metadata.recovery.strategy", row.strategy);
                Cases cases = new Cases(lines.size(), ports, names, releases.load(row.release), settings);
                lines.add(threads.submit(line(row, cases)));
            }
        }
        System.out.println("case\trelease\tmetadata.recovery.strategy\toutcome\tseconds");
        for (Future<String> line : lines) {
            System.out.println(line.get());
        }
    }

    private static List<Row> rows() {
        List<Row> rows = new ArrayList<>();
        for (String release : List.of("2.6.3", "2.7.2", "4.4.0")) {
            rows.add(new Row("silent-bootstrap", release, "default", Cases::silentBootstrap));
        }
        for (boolean isSilent : new boolean[] {false, true}) {
            String name = isSilent ? "moved-silent" : "moved-reset";
            Case play = cases -> cases.moved(isSilent);
            for (String release : List.of("3.7.2", "3.9.1", "4.0.0", "4.4.0")) {
                rows.add(new Row(name, release, "default", play));
            }
            rows.add(new Row(name, "3.9.1", "rebootstrap", play));
        }
        for (String release : List.of("2.6.3", "3.9.1", "4.4.0")) {
            rows.add(new Row("localhost", release, "default", Cases::localhost));
        }
        return rows;
    }

    private static Callable<String> line(Row row, Cases cases) {
        return () -> {
            Cases.Result result = row.play.run(cases);
            String seconds = String.format(Locale.ROOT, "%.1f", result.time().toMillis() / 1000.0);
            return String.join("\t", row.name, row.release, row.strategy, result.outcome(), seconds);
        };
    }

    /** Returns the port of each broker of `trial serve`. */
    private static List<Integer> portsOf(BufferedReader output) throws IOException {
        StringBuilder skipped = new StringBuilder();
        for (String line; (line = output.readLine()) != null; ) {
            if (line.startsWith("bootstrap.servers=")) {
                return Stream.of(line.split(",")).map(entry -> Integer.valueOf(entry.split(":")[1])).toList();
            }
            skipped.append(line).append('\n');
        }
        throw new IOException("trial serve has ended:\n" + skipped);
    }
}
