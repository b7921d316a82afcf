package example;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Runs {@code trial serve} for a test class, and resets it before each test. Copy this file into your project. */
final class TrialExtension implements BeforeAllCallback, BeforeEachCallback, AfterAllCallback {
    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private Process server;
    private String bootstrapServers;
    private URI control;

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        server = new ProcessBuilder(System.getenv().getOrDefault("TRIAL", "trial"), "serve")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        bootstrapServers = readAddress(server.inputReader(), "bootstrap.servers=");
        control = URI.create(readAddress(server.inputReader(), "control="));
    }

    @Override
    public void beforeEach(ExtensionContext context) throws IOException, InterruptedException {
        post("/reset", "{}");
    }

    @Override
    public void afterAll(ExtensionContext context) throws InterruptedException {
        if (server != null) {
            server.destroyForcibly().waitFor();
        }
    }

    /** Returns the value for the client setting {@code bootstrap.servers}. */
    String bootstrapServers() {
        return bootstrapServers;
    }

    /** Executes a JSON list of scenario steps, and returns when they are done. */
    void steps(String steps) throws IOException, InterruptedException {
        post("/steps", steps);
    }

    /** Returns the verdict on the run so far. */
    JsonNode verdict() throws IOException, InterruptedException {
        return send(HttpRequest.newBuilder(control.resolve("/verdict")).build());
    }

    private void post(String path, String json) throws IOException, InterruptedException {
        send(HttpRequest.newBuilder(control.resolve(path))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(json))
                .build());
    }

    private JsonNode send(HttpRequest request) throws IOException, InterruptedException {
        HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IOException(request + ": " + response.statusCode() + " " + response.body());
        }
        return new ObjectMapper().readTree(response.body());
    }

    private static String readAddress(BufferedReader output, String prefix) throws IOException {
        String line = output.readLine();
        if (line == null || !line.startsWith(prefix)) {
            throw new IOException("trial serve did not print " + prefix);
        }
        return line.substring(prefix.length());
    }
}
