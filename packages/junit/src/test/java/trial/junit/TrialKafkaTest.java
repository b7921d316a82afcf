package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Tests the library with the binary in $TRIAL. */
@Timeout(60)
@TrialKafka(release = "3.9.1", arguments = {"--brokers", "4"})
class TrialKafkaTest {
    private static final String INITIAL_DELAY = "group.initial.rebalance.delay.ms";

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
        Process owner = owner().start();
        Cluster cluster = new Cluster("", owner.inputReader().readLine(), false);
        cluster.check();
        owner.destroyForcibly().waitFor();
        assertRefused("no valid response", () -> {
            while (true) {
                cluster.state();
                Thread.sleep(20);
            }
        });
    }

    @Test
    void aJoinedClusterIsRefusedWhileAnotherJvmUsesIt(Cluster outer) throws Exception {
        var environment =
                Map.of("TRIAL_CONTROL", outer.controlUrl().toString(), "BOOTSTRAP_SERVERS", outer.bootstrapServers());
        Cluster joined = Servers.open(List.of(), environment);
        ProcessBuilder builder = owner();
        builder.environment().putAll(environment);
        Process other = builder.start();
        try {
            assertEquals(outer.controlUrl().toString(), other.inputReader().readLine());
            assertRefused("in use by the tests of another JVM", joined::reset);
        } finally {
            other.destroyForcibly().waitFor();
        }
        outer.steps("[{\"create_topic\": {\"topic\": \"orders\"}}]");
        joined.reset();
        assertFalse(outer.state().get("topics").has("orders"));
    }

    @Test
    void groupsHaveNoInitialDelayUnlessOneIsSet(Cluster cluster, @TempDir Path directory) throws Exception {
        assertEquals("0", initialDelay(cluster));
        assertEquals("7", initialDelay(Servers.open(List.of("--set", INITIAL_DELAY + "=7"), System.getenv())));
        Path scenario = Files.writeString(directory.resolve("cluster.json"), """
                {"cluster": {"brokers": 1, "settings": {"%s": 8}}, "steps": []}""".formatted(INITIAL_DELAY));
        assertEquals("8", initialDelay(Servers.open(List.of(scenario.toString()), System.getenv())));
    }

    @Test
    void aReleaseWithoutTheInitialDelayStarts() {
        Cluster cluster = Servers.open(List.of("--era=0.10.2.2"), System.getenv());
        assertEquals("0.10.2.2", cluster.state().at("/brokers/0/release").asText());
    }

    private static String initialDelay(Cluster cluster) throws Exception {
        var broker = new ConfigResource(ConfigResource.Type.BROKER, "0");
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", cluster.bootstrapServers()))) {
            return admin.describeConfigs(List.of(broker)).all().get().get(broker).get(INITIAL_DELAY).value();
        }
    }

    private static ProcessBuilder owner() {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        return new ProcessBuilder(java, "-cp", System.getProperty("java.class.path"), Owner.class.getName());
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
            Cluster cluster = Servers.open(List.of(), System.getenv());
            cluster.reset();
            System.out.println(cluster.controlUrl());
            System.in.read();
        }
    }
}
