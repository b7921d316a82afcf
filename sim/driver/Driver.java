import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;

/**
 * One client of a scenario, for {@code trial confirm}. It connects to Trial, takes commands as JSON lines, and reports
 * events in the same way. The first line names the subclass and has the client's settings.
 *
 * <p>The sources are compiled against each release of Kafka, so they call newer methods by reflection.
 */
abstract class Driver {
    private static final ObjectMapper JSON = new ObjectMapper();
    /** No value that a scenario names has more bytes. */
    private static final int LONGEST_NAME = 96;

    private static OutputStream output;

    final BlockingQueue<JsonNode> commands = new LinkedBlockingQueue<>();
    /** The view that the client gives of its metrics, which any thread may read. */
    volatile Map<MetricName, ? extends Metric> metrics = Map.of();

    /** Runs the application on its own thread. The process exits when this method returns. */
    abstract void run(Properties settings) throws Exception;

    /** Is called on another thread than {@link #run}. */
    void onCommand(JsonNode command) {
        commands.add(command);
    }

    public static void main(String[] arguments) throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(arguments[0]))) {
            output = socket.getOutputStream();
            var input = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            JsonNode start = JSON.readTree(input.readLine());
            Driver driver = (Driver) create(start.get("class").asText());
            new Thread(() -> driver.runAndExit(start.get("settings")), "application").start();
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                JsonNode command = JSON.readTree(line);
                if (command.has("metric")) {
                    driver.reportMetric(command);
                } else {
                    driver.onCommand(command);
                }
            }
        }
    }

    /** The metric of the whole client has fewer tags than those of a topic or a node with the same name. */
    private void reportMetric(JsonNode command) throws ReflectiveOperationException {
        ObjectNode returned = event("returned").put("id", command.get("id").asLong());
        var metric = metrics.values().stream()
                .filter(one -> one.metricName().name().equals(command.get("metric").asText()))
                .min(Comparator.comparingInt(one -> one.metricName().tags().size()));
        if (metric.isPresent()) {
            Method newer = method(Metric.class, "metricValue");
            Object value = call(newer == null ? method(Metric.class, "value") : newer, metric.get());
            if (value instanceof Number number && Double.isFinite(number.doubleValue())) {
                returned.put("result", number.doubleValue());
            }
        }
        report(returned);
    }

    private void runAndExit(JsonNode given) {
        try {
            Properties settings = new Properties();
            for (String name : keys(given)) {
                settings.put(name, given.get(name).asText());
            }
            run(settings);
        } catch (Exception | LinkageError error) {
            error.printStackTrace();
            Throwable cause = error.getCause() == null ? error : error.getCause();
            report(event("crashed").put("message", cause.toString()));
        }
        Runtime.getRuntime().halt(0);
    }

    /** Ends the process without closing its client. Trial starts it again. */
    static void die() {
        report(event("dies"));
        Runtime.getRuntime().halt(0);
    }

    static ObjectNode event(String name) {
        return JSON.createObjectNode().put("event", name);
    }

    static synchronized void report(ObjectNode event) {
        try {
            output.write((event + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Creates an object of a class that only some releases have. The class has one such constructor. */
    static Object create(String className, Object... arguments) throws ReflectiveOperationException {
        for (var constructor : Class.forName(className).getDeclaredConstructors()) {
            if (constructor.getParameterCount() == arguments.length) {
                return constructor.newInstance(arguments);
            }
        }
        throw new NoSuchMethodException(className);
    }

    /** Returns null if this release lacks the method. */
    static Method method(Class<?> owner, String name, Class<?>... parameters) {
        try {
            return owner.getMethod(name, parameters);
        } catch (NoSuchMethodException missing) {
            return null;
        }
    }

    /** Calls a method, and throws what it throws. */
    static Object call(Method method, Object target, Object... arguments) throws ReflectiveOperationException {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException thrown) {
            if (thrown.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw thrown;
        }
    }

    /** Returns null for a generated value, which begins with a zero byte. */
    static String name(byte[] value) {
        if (value == null || value.length == 0 || value.length > LONGEST_NAME || value[0] == 0) {
            return null;
        }
        return new String(value, StandardCharsets.UTF_8);
    }

    static List<String> keys(JsonNode object) {
        List<String> keys = new ArrayList<>();
        object.fieldNames().forEachRemaining(keys::add);
        return keys;
    }

    static List<String> texts(JsonNode array) {
        List<String> texts = new ArrayList<>();
        for (JsonNode element : array) {
            texts.add(element.asText());
        }
        return texts;
    }

    /** Reads a name such as {@code orders-0}. */
    static TopicPartition partition(String name) {
        int dash = name.lastIndexOf('-');
        return new TopicPartition(name.substring(0, dash), Integer.parseInt(name.substring(dash + 1)));
    }

    static List<TopicPartition> partitions(JsonNode array) {
        return texts(array).stream().map(Driver::partition).toList();
    }
}
