// Records the results of call scripts with Kafka's Java client. sim/vectors/calls/README.md describes the scripts.

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

final class Recorder {
    /** A run mostly waits, so several share a processor. */
    private static final int PARALLEL_RUNS = Integer.getInteger("runs", 8);

    /** Two runs of a script under one group protocol. */
    private record Runs(String protocol, Future<List<String>> first, Future<List<String>> second) {}

    private record Started(Script.File file, Script script, List<Runs> runs) {}

    private Recorder() {}

    static void main(String[] arguments) throws Exception {
        if (arguments.length < 2) {
            System.err.println("usage: Recorder TRIAL FILE...");
            System.exit(2);
        }
        ExecutorService threads = Executors.newFixedThreadPool(PARALLEL_RUNS);
        List<Started> started = new ArrayList<>();
        for (String path : List.of(arguments).subList(1, arguments.length)) {
            Script.File file = Script.File.read(Path.of(path));
            for (Script script : file.scripts()) {
                if (!script.isRecorded()) {
                    script.forget();
                    List<Runs> runs = new ArrayList<>();
                    for (String protocol : script.protocols()) {
                        runs.add(new Runs(
                                protocol,
                                threads.submit(() -> play(arguments[0], file, script, protocol)),
                                threads.submit(() -> play(arguments[0], file, script, protocol))));
                    }
                    started.add(new Started(file, script, runs));
                }
            }
        }
        int recorded = 0;
        for (Started each : started) {
            try {
                if (record(each.script, each.runs)) {
                    each.file.save();
                    recorded++;
                }
            } catch (ExecutionException exception) {
                IO.println(each.script.name() + " cannot be played: " + exception.getCause());
            }
        }
        IO.println("recorded %d of %d scripts".formatted(recorded, started.size()));
        System.exit(recorded == started.size() ? 0 : 1);
    }

    private static List<String> play(String trial, Script.File file, Script script, String protocol) throws Exception {
        try (Server server = new Server(trial, file.path().resolveSibling("cluster.json"), script)) {
            return new Run(script, protocol, server).play();
        }
    }

    /** Gives the script its results if both runs agree under each protocol, and else prints the differences. */
    private static boolean record(Script script, List<Runs> all) throws ExecutionException, InterruptedException {
        boolean agree = true;
        List<Script.Line> calls = script.calls();
        for (int at = 0; at < calls.size(); at++) {
            Map<String, String> results = new LinkedHashMap<>();
            for (Runs runs : all) {
                String first = runs.first.get().get(at);
                String second = runs.second.get().get(at);
                if (!first.equals(second)) {
                    IO.println("%s %s depends on timing: `%s` gave `%s` and `%s`"
                            .formatted(script.name(), runs.protocol, calls.get(at).text.strip(), first, second));
                    agree = false;
                }
                results.put(runs.protocol, first);
            }
            calls.get(at).record(results);
        }
        if (!agree) {
            script.forget();
        }
        return agree;
    }
}
