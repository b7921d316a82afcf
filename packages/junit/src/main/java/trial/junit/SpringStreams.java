package trial.junit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.streams.KafkaStreams;
import org.springframework.context.ApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.kafka.config.StreamsBuilderFactoryBean;

/** The Kafka Streams applications of a Spring context. This class can be loaded only if Kafka Streams is present. */
final class SpringStreams {
    private static final Duration CLOSE_LIMIT = Duration.ofSeconds(60);

    private final Map<String, StreamsBuilderFactoryBean> factories;
    /** The instances that were closed and still have local state. A test may also have stopped a factory itself. */
    private final Collection<KafkaStreams> closed = ConcurrentHashMap.newKeySet();

    SpringStreams(ApplicationContext context) {
        factories = context.getBeansOfType(StreamsBuilderFactoryBean.class, false, false);
        for (StreamsBuilderFactoryBean factory : factories.values()) {
            factory.addListener(new StreamsBuilderFactoryBean.Listener() {
                @Override
                public void streamsRemoved(String id, KafkaStreams streams) {
                    closed.add(streams);
                }
            });
        }
    }

    /** Returns the beans that start and stop the applications. */
    List<Lifecycle> factories() {
        return new ArrayList<>(factories.values());
    }

    /** Deletes the stores and checkpoints of the stopped applications, which would outlive a reset of the cluster. */
    void deleteLocalState() {
        for (KafkaStreams streams : closed) {
            // Spring stops waiting for the shutdown after 10 s, which may be too short if a test has killed brokers.
            if (!Wait.until(CLOSE_LIMIT, () -> !streams.state().name().startsWith("PENDING"))) {
                throw new TrialException("the Kafka Streams application of an earlier test has not shut down within "
                        + CLOSE_LIMIT.toSeconds() + " s, so its local state cannot be deleted");
            }
            streams.cleanUp();
            closed.remove(streams);
        }
    }

    /** Returns the bean names of the applications that are still joining their groups or restoring their stores. */
    List<String> starting() {
        List<String> names = new ArrayList<>();
        factories.forEach((name, factory) -> {
            KafkaStreams streams = factory.getKafkaStreams();
            if (streams != null && streams.state() == KafkaStreams.State.REBALANCING) {
                names.add(name.replace("&", ""));
            }
        });
        return names;
    }
}
