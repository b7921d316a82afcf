package trial.junit;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** Starts or joins servers. They run until the JVM ends, because Spring closes its cached contexts only then. */
final class Servers {
    private static final Map<TrialKafka, Cluster> CLUSTERS = new HashMap<>();
    private static final String INITIAL_DELAY = "group.initial.rebalance.delay.ms";

    private Servers() {}

    /** Returns the cluster with these options, and starts it at the first call. */
    static synchronized Cluster cluster(TrialKafka options) {
        return CLUSTERS.computeIfAbsent(options, key -> {
            Cluster cluster = open(serveArguments(key), System.getenv());
            Map<String, Integer> partitionsByTopic = new LinkedHashMap<>();
            Stream.of(key.topics()).forEach(topic -> partitionsByTopic.put(topic, key.partitions()));
            cluster.keepTopics(partitionsByTopic);
            return cluster;
        });
    }

    /** Joins the cluster that the environment names, or else starts one. */
    static Cluster open(List<String> arguments, Map<String, String> environment) {
        if (!environment.getOrDefault("TRIAL_CONTROL", "").isEmpty()) {
            return join(arguments, environment);
        }
        String override = environment.getOrDefault("TRIAL", "");
        try {
            return override.isEmpty() ? startPackaged(arguments) : start(override, arguments);
        } catch (IOException e) {
            throw new TrialException("cannot run Trial: " + e + "; set TRIAL to the Trial binary's path", e);
        }
    }

    private static List<String> serveArguments(TrialKafka options) {
        List<String> arguments = new ArrayList<>();
        if (!options.scenario().isEmpty()) {
            arguments.add(options.scenario());
        }
        if (!options.release().isEmpty()) {
            arguments.add("--era=" + options.release());
        }
        arguments.addAll(List.of(options.arguments()));
        return arguments;
    }

    private static Cluster join(List<String> arguments, Map<String, String> environment) {
        String bootstrapServers = environment.getOrDefault("BOOTSTRAP_SERVERS", "");
        if (bootstrapServers.isEmpty()) {
            throw new TrialException("TRIAL_CONTROL is set, but BOOTSTRAP_SERVERS is not");
        }
        // A warning would be lost, because `trial test` hides the output of a command that passes.
        if (!arguments.isEmpty() && !"1".equals(environment.get("TRIAL_IGNORE_OPTIONS"))) {
            throw new TrialException("the options `" + String.join(" ", arguments) + "` have no effect on a joined "
                    + "cluster: pass them to `trial test` or `trial serve`, and set TRIAL_IGNORE_OPTIONS=1");
        }
        return new Cluster(bootstrapServers, environment.get("TRIAL_CONTROL"), true);
    }

    private static Cluster startPackaged(List<String> arguments) throws IOException {
        try (InputStream packaged = Servers.class.getResourceAsStream(platform() + "/trial")) {
            if (packaged == null) {
                throw new TrialException("the Trial binary is missing: add trial-junit with the classifier "
                        + platform() + " to the dependencies, or set TRIAL to its path");
            }
            // The directory is new and private, so no other user can replace the binary.
            var ownerOnly = PosixFilePermissions.fromString("rwx------");
            Path directory = Files.createTempDirectory("trial-junit-", PosixFilePermissions.asFileAttribute(ownerOnly));
            Path binary = directory.resolve("trial");
            try {
                Files.copy(packaged, binary);
                Files.setPosixFilePermissions(binary, ownerOnly);
                return start(binary.toString(), arguments);
            } finally {
                // A running program does not need its file, and a JVM that is killed could not delete it later.
                Files.deleteIfExists(binary);
                Files.delete(directory);
            }
        }
    }

    private static String platform() {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT).replace("mac os x", "macos");
        String processor = System.getProperty("os.arch").replace("amd64", "x86_64").replace("aarch64", "arm64");
        return system + "-" + processor;
    }

    /** Starts a server whose new groups do not wait for members, as with Spring's broker and Testcontainers. */
    private static Cluster start(String binary, List<String> arguments) throws IOException {
        if (arguments.stream().anyMatch(Servers::setsInitialDelay)) {
            return serve(binary, arguments);
        }
        List<String> withoutDelay = new ArrayList<>(arguments);
        withoutDelay.addFirst("--set=" + INITIAL_DELAY + "=0");
        try {
            return serve(binary, withoutDelay);
        } catch (TrialException e) {
            // Releases before 0.11 refuse the setting. Only the server knows the release, which a file may choose.
            if (e.getMessage().contains(INITIAL_DELAY)) {
                return serve(binary, arguments);
            }
            throw e;
        }
    }

    /** Returns whether the argument or its scenario file sets the delay. The default would override a file. */
    private static boolean setsInitialDelay(String argument) {
        try {
            return argument.contains(INITIAL_DELAY)
                    || argument.endsWith(".json") && Files.readString(Path.of(argument)).contains(INITIAL_DELAY);
        } catch (IOException _) {
            // The server reports a scenario file that cannot be read.
            return false;
        }
    }

    private static Cluster serve(String binary, List<String> arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(binary, "serve"));
        // `trial test` has this default, and reports must work under both commands.
        if (arguments.stream().noneMatch(argument -> argument.startsWith("--record-id"))) {
            command.add("--record-id=key");
        }
        command.addAll(arguments);
        // The server ends with `cat`, whose input closes when the JVM ends, even by SIGKILL.
        command.addAll(List.of("--", "cat"));
        Process server = new ProcessBuilder(command).redirectErrorStream(true).start();
        String bootstrapServers = readAddress(output(server), "bootstrap.servers=");
        String controlUrl = readAddress(output(server), "control=");
        // The thread also keeps `server` reachable, so that garbage collection cannot close its input.
        Thread.ofPlatform()
                .name("trial-output")
                .daemon()
                .start(() -> output(server).lines().forEach(System.err::println));
        return new Cluster(bootstrapServers, controlUrl, false);
    }

    private static BufferedReader output(Process server) {
        return server.inputReader(StandardCharsets.UTF_8);
    }

    /** Returns the address after the prefix. The lines before it are warnings, or say why the server did not start. */
    private static String readAddress(BufferedReader output, String prefix) throws IOException {
        StringBuilder messages = new StringBuilder();
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            if (line.startsWith(prefix)) {
                System.err.print(messages);
                return line.substring(prefix.length());
            }
            messages.append(line).append('\n');
        }
        throw new TrialException("trial serve did not start:\n" + messages);
    }
}
