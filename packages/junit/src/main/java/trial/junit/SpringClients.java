package trial.junit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.util.ClassUtils;

/**
 * The Kafka clients of a Spring context, which run only during that context's tests. Otherwise they would keep their
 * offsets and producer ids through a reset, and the listeners of a cached context would take another test's records.
 */
final class SpringClients {
    private static final Duration ASSIGNMENT_LIMIT = Duration.ofSeconds(30);
    private static final Duration FETCH_LIMIT = Duration.ofSeconds(2);

    private final ConfigurableApplicationContext context;
    private final Optional<SpringStreams> streams;
    private final List<Lifecycle> stopped = new ArrayList<>();
    private boolean awaitedSinceStart;

    private SpringClients(ConfigurableApplicationContext context) {
        this.context = context;
        boolean hasStreams = ClassUtils.isPresent("org.apache.kafka.streams.KafkaStreams", getClass().getClassLoader());
        streams = hasStreams ? Optional.of(new SpringStreams(context)) : Optional.empty();
    }

    /** Returns the clients of the test's context. They are stored as a bean, so that they are cached with it. */
    static SpringClients of(ExtensionContext test) {
        var context = (ConfigurableApplicationContext) SpringExtension.getApplicationContext(test);
        String name = SpringClients.class.getName();
        if (!context.containsLocalBean(name)) {
            context.getBeanFactory().registerSingleton(name, new SpringClients(context));
        }
        return context.getBean(name, SpringClients.class);
    }

    /** Stops the listeners, Streams and producers, unless {@code @DirtiesContext} has closed the context. */
    void stop() {
        if (!context.isActive()) {
            return;
        }
        List<Lifecycle> clients = new ArrayList<>(containers());
        streams.ifPresent(applications -> clients.addAll(applications.factories()));
        for (Lifecycle client : clients) {
            if (client.isRunning()) {
                client.stop();
                stopped.add(client);
            }
        }
        for (ProducerFactory<?, ?> factory : beans(ProducerFactory.class)) {
            factory.reset();
        }
    }

    /** Creates the topics that the application creates at its start, and starts the clients that were stopped. */
    void start() {
        streams.ifPresent(SpringStreams::deleteLocalState);
        beans(KafkaAdmin.class).forEach(KafkaAdmin::afterSingletonsInstantiated);
        stopped.forEach(Lifecycle::start);
        stopped.clear();
        awaitedSinceStart = false;
    }

    /**
     * Waits until the clients have their partitions. It waits once for each start, because without a reset an earlier
     * test's faults may keep them from that. A timeout is only a warning, because the test may not need the clients.
     */
    void awaitAssignments(Cluster cluster) {
        if (awaitedSinceStart) {
            return;
        }
        awaitedSinceStart = true;
        if (!Wait.until(ASSIGNMENT_LIMIT, () -> unassigned(cluster).isEmpty())) {
            System.err.println("warning: after " + ASSIGNMENT_LIMIT.toSeconds() + " s, the test starts without the "
                    + "assignments of " + String.join(", ", unassigned(cluster)));
        }
        // With auto.offset.reset=latest, a consumer skips what is sent before it has looked up its position. A fetch
        // shows that it has. The limit is short, because a long fetch.max.wait.ms delays the response.
        Wait.until(FETCH_LIMIT, () -> SpringListeners.haveFetched(containers()));
    }

    private List<String> unassigned(Cluster cluster) {
        List<String> names = new ArrayList<>();
        SpringListeners.unassignedGroups(containers(), cluster).forEach(group -> names.add("the group " + group));
        streams.ifPresent(applications -> applications.starting().forEach(bean -> names.add("the bean " + bean)));
        return names;
    }

    private List<MessageListenerContainer> containers() {
        List<MessageListenerContainer> containers = new ArrayList<>(beans(MessageListenerContainer.class));
        for (KafkaListenerEndpointRegistry registry : beans(KafkaListenerEndpointRegistry.class)) {
            containers.addAll(registry.getListenerContainers());
        }
        return containers.stream().distinct().toList();
    }

    private <T> Collection<T> beans(Class<T> type) {
        return context.getBeansOfType(type, false, false).values();
    }
}
