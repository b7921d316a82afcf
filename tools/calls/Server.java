// Starts and stops `trial serve`, and gives it steps.

import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The cluster of one run of a script, on free ports of the loopback interface. */
final class Server implements AutoCloseable {
    /** The password of every user. */
    static final String PASSWORD = "call-scripts";

    private static final HttpClient HTTP = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .build();

    final String bootstrapServers;
    private final Process process;
    private final URI steps;

    Server(String trial, Path cluster, Script script) throws IOException {
        List<String> command = new ArrayList<>(List.of(trial, "serve", cluster.toString()));
        Set<String> users = new TreeSet<>();
        for (Script.Line line : script.lines()) {
            List<String> words = line.words();
            for (String word : words.subList(1, words.size())) {
                if (words.getFirst().equals("set")) {
                    command.addAll(List.of("--set", word));
                } else if (word.startsWith("sasl.username=")) {
                    users.add(Words.value(word));
                }
            }
        }
        users.forEach(user -> command.addAll(List.of("--user", user + ":" + PASSWORD)));
        // The server ends with `cat`, and so with this JVM, which holds the other end of its input.
        command.addAll(List.of("--", "cat"));
        process = new ProcessBuilder(command).redirectErrorStream(true).start();
        BufferedReader output = process.inputReader();
        bootstrapServers = valueOf("bootstrap.servers=", output);
        steps = URI.create(valueOf("control=", output) + "/steps");
        Thread.ofPlatform().daemon().start(() -> output.lines().forEach(_ -> {}));
    }

    private static String valueOf(String prefix, BufferedReader output) throws IOException {
        StringBuilder skipped = new StringBuilder();
        for (String line; (line = output.readLine()) != null; ) {
            if (line.startsWith(prefix)) {
                return line.substring(prefix.length());
            }
            skipped.append(line).append('\n');
        }
        throw new IOException("trial serve has ended:\n" + skipped);
    }

    /** Executes steps, which are JSON objects with commas between them. */
    void execute(String json) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(steps)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString("[" + json + "]"))
                .build();
        HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IOException(json + ": " + response.body());
        }
    }

    @Override
    public void close() throws IOException {
        process.getOutputStream().close();
    }
}
