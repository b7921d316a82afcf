package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Tests the library with the binary in $TRIAL. */
@Timeout(60)
@TrialKafka(release = "3.9.1", arguments = {"--brokers", "4"})
class TrialKafkaTest {
    @Test
    void optionsDescribeTheCluster(Cluster cluster) {
        assertEquals("3.9.1", cluster.state().at("/brokers/3/release").asText());
    }

    @Test
    void theVerdictFailsOnlyItsOwnTest() {
        var listener = new SummaryGeneratingListener();
        var request = LauncherDiscoveryRequestBuilder.request().selectors(selectClass(Losing.class)).build();
        LauncherFactory.create().execute(request, listener);
        assertEquals(1, listener.getSummary().getTestsSucceededCount());
        String message = listener.getSummary().getFailures().get(0).getException().getMessage();
        assertTrue(message.contains("\"order-1\": reported as acknowledged"), message);
    }

    @Test
    void errorsNameTheirCause(Cluster cluster) {
        assertRefused("did you mean `kill`", () -> cluster.steps("[{\"kil\": \"broker-0\"}]"));
        assertRefused("no Kafka release called `99`", () -> Servers.open(List.of("--era=99"), System.getenv()));
        assertRefused("./missing", () -> Servers.open(List.of(), Map.of("TRIAL", "./missing")));
        assertRefused("binary is missing", () -> Servers.open(List.of(), Map.of()));
    }

    @Test
    void joinsAndRefusesOptions(Cluster outer) {
        Map<String, String> environment = new HashMap<>();
        environment.put("TRIAL_CONTROL", outer.controlUrl().toString());
        environment.put("BOOTSTRAP_SERVERS", outer.bootstrapServers());
        assertRefused("no effect", () -> Servers.open(List.of("--era=3.9"), environment));
        environment.put("TRIAL_IGNORE_OPTIONS", "1");
        Servers.open(List.of("--era=3.9"), environment).steps("[{\"create_topic\": {\"topic\": \"orders\"}}]");
        assertTrue(outer.state().get("topics").has("orders"));
    }

    @Test
    void theServerEndsWhenItsOwnerIsKilled() throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        String classPath = System.getProperty("java.class.path");
        Process owner = new ProcessBuilder(java, "-cp", classPath, Owner.class.getName()).start();
        Cluster cluster = new Cluster("", owner.inputReader().readLine());
        cluster.check();
        owner.destroyForcibly().waitFor();
        assertRefused("no valid response", () -> {
            while (true) {
                cluster.state();
                Thread.sleep(20);
            }
        });
    }

    private static void assertRefused(String expected, Executable action) {
        String message = assertThrows(TrialException.class, action).getMessage();
        assertTrue(message.contains(expected), message);
    }

    @TrialKafka
    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class Losing {
        @Test
        void first(Cluster cluster) {
            cluster.report(Report.acknowledged("order-1"));
        }

        @Test
        void second() {}
    }

    static class Owner {
        public static void main(String[] arguments) throws IOException {
            System.out.println(Servers.open(List.of(), System.getenv()).controlUrl());
            System.in.read();
        }
    }
}
