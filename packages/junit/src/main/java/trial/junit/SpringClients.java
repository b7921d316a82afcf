package trial.junit;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * The Kafka clients of a Spring context, which run only during that context's tests. Otherwise they would keep their
 * offsets and producer ids through a reset, and the listeners of a cached context would take another test's records.
 */
final class SpringClients {
    private final ConfigurableApplicationContext context;
    private final List<Lifecycle> stoppedListeners = new ArrayList<>();

    private SpringClients(ConfigurableApplicationContext context) {
        this.context = context;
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

    /** Stops the listeners and closes the producers, unless {@code @DirtiesContext} has closed the context. */
    void stop() {
        if (!context.isActive()) {
            return;
        }
        List<Lifecycle> listeners = new ArrayList<>(beans(MessageListenerContainer.class));
        for (KafkaListenerEndpointRegistry registry : beans(KafkaListenerEndpointRegistry.class)) {
            listeners.addAll(registry.getListenerContainers());
        }
        for (Lifecycle listener : listeners) {
            if (listener.isRunning()) {
                listener.stop();
                stoppedListeners.add(listener);
            }
        }
        for (ProducerFactory<?, ?> factory : beans(ProducerFactory.class)) {
            factory.reset();
        }
    }

    /** Creates the topics that the application creates at its start, and starts the listeners that were stopped. */
    void start() {
        beans(KafkaAdmin.class).forEach(KafkaAdmin::afterSingletonsInstantiated);
        stoppedListeners.forEach(Lifecycle::start);
        stoppedListeners.clear();
    }

    private <T> Collection<T> beans(Class<T> type) {
        return context.getBeansOfType(type, false, false).values();
    }
}
