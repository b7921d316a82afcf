package trial.junit;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Gives a Spring test its bootstrap servers. Spring finds this class in {@code META-INF/spring.factories}. */
final class SpringCustomizerFactory implements ContextCustomizerFactory {
    /** Matches further names with addresses, such as those of one named binder or of one of Streams' consumers. */
    private static final Pattern ADDRESS_PROPERTY = Pattern.compile(
            "spring\\.(kafka|cloud\\.stream)\\..*(bootstrap[-_.]?servers]?|kafka\\.(streams\\.)?binder\\.brokers)",
            Pattern.CASE_INSENSITIVE);

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
        TrialKafka options = TestContextAnnotationUtils.findMergedAnnotation(test, TrialKafka.class);
        return options == null ? null : new Customizer(options);
    }

    /**
     * Returns the properties that can hold the brokers' addresses. Spring prefers the most specific one, so a client
     * would otherwise connect to the broker in the application's own settings.
     */
    private static Set<String> addressProperties(MutablePropertySources sources) {
        Set<String> names = new HashSet<>(List.of(
                "spring.embedded.kafka.brokers",
                "spring.cloud.stream.kafka.binder.brokers",
                "spring.cloud.stream.kafka.streams.binder.brokers"));
        for (String client : List.of("", "consumer.", "producer.", "admin.", "streams.")) {
            names.add("spring.kafka." + client + "bootstrap-servers");
            names.add("spring.kafka." + client + "properties.bootstrap.servers");
        }
        for (PropertySource<?> source : sources) {
            if (source instanceof EnumerablePropertySource<?> enumerable) {
                Stream.of(enumerable.getPropertyNames())
                        // A list in YAML has one name for each element.
                        .map(name -> name.replaceFirst("\\[\\d+]$", ""))
                        .filter(ADDRESS_PROPERTY.asMatchPredicate())
                        .forEach(names::add);
            }
        }
        return names;
    }

    /** Spring reuses a context only if its customizers are equal, so a context never has another cluster's address. */
    private record Customizer(TrialKafka options) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            Cluster cluster = Servers.cluster(options);
            if (options.reset()) {
                // The application must not start with the records and faults of an earlier test.
                cluster.reset();
            }
            MutablePropertySources sources = context.getEnvironment().getPropertySources();
            Map<String, Object> properties = new HashMap<>();
            addressProperties(sources).forEach(name -> properties.put(name, cluster.bootstrapServers()));
            sources.addFirst(new MapPropertySource("trial", properties));
        }
    }
}
