package trial.junit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/** The cluster of a {@link TrialKafka} test. Any thread may use it. A failed request throws {@link TrialException}. */
public final class Cluster {
    private static final ObjectMapper JSON = new ObjectMapper();
    // Requests have no timeout, because steps have their own time limits.
    private static final HttpClient HTTP = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .build();

    private final String bootstrapServers;
    private final URI controlUrl;
    private final String token = System.getenv().getOrDefault("TRIAL_TOKEN", "");
    private final boolean joined;
    private volatile Map<String, Integer> partitionsByTopic = Map.of();

    Cluster(String bootstrapServers, String controlUrl, boolean joined) {
        this.bootstrapServers = bootstrapServers;
        this.controlUrl = URI.create(controlUrl);
        this.joined = joined;
    }

    /** Returns the value for the client setting {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return bootstrapServers;
    }

    /** Returns the address of the control API. */
    public URI controlUrl() {
        return controlUrl;
    }

    /** Executes a JSON list of scenario steps, and returns when they are done. */
    public void steps(String steps) {
        for (JsonNode warning : post("/steps", steps).path("warnings")) {
            System.err.println("warning: " + warning.asText());
        }
    }

    /** Reports the ids of records that the application saw acknowledged, or has processed. */
    public void report(Report report) {
        post("/report", JSON.valueToTree(report.fields).toString());
    }

    /** Returns the brokers, partitions and groups. */
    public JsonNode state() {
        return send(request("/state").build());
    }

    /** Returns the verdict so far, whether it is ok or not. */
    public JsonNode verdict() {
        return send(request("/verdict").build());
    }

    /** Throws {@link AssertionError} with the verdict's text, unless the verdict is ok. */
    public void check() {
        JsonNode verdict = verdict();
        if (!verdict.path("ok").asBoolean()) {
            StringJoiner text = new StringJoiner("\n");
            verdict.path("summary").forEach(line -> text.add(line.asText()));
            throw new AssertionError(text.toString());
        }
    }

    /** Replaces the cluster with a fresh one at the same addresses, which has the annotation's topics. */
    public void reset() {
        if (joined) {
            Claims.claim(controlUrl);
        }
        post("/reset", "{}");
        createTopics();
    }

    /** Creates these topics now, and after each reset. */
    void keepTopics(Map<String, Integer> partitionsByTopic) {
        this.partitionsByTopic = partitionsByTopic;
        createTopics();
    }

    private void createTopics() {
        partitionsByTopic.forEach((topic, partitions) -> {
            // The scenario file or another class on a joined cluster may have created the topic.
            if (!state().path("topics").has(topic)) {
                var step = Map.of("create_topic", Map.of("topic", topic, "partitions", partitions));
                steps(JSON.valueToTree(List.of(step)).toString());
            }
        });
    }

    private JsonNode post(String path, String json) {
        return send(request(path)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(json))
                .build());
    }

    private HttpRequest.Builder request(String path) {
        HttpRequest.Builder request = HttpRequest.newBuilder(controlUrl.resolve(path));
        return token.isEmpty() ? request : request.header("Authorization", "Bearer " + token);
    }

    private static JsonNode send(HttpRequest request) {
        try {
            HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
            JsonNode result = JSON.readTree(response.body());
            if (response.statusCode() != 200) {
                throw new TrialException(result.path("error").asText());
            }
            return result;
        } catch (IOException e) {
            throw new TrialException("no valid response from " + request.uri() + ": " + e, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new TrialException("interrupted while waiting for " + request.uri(), e);
        }
    }
}
