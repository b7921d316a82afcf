package trial.junit;

import java.util.List;
import java.util.Map;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Gives a Spring test its bootstrap servers. Spring finds this class in {@code META-INF/spring.factories}. */
final class SpringCustomizerFactory implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
        TrialKafka options = TestContextAnnotationUtils.findMergedAnnotation(test, TrialKafka.class);
        return options == null ? null : new Customizer(options);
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
            Map<String, Object> properties = Map.of("spring.kafka.bootstrap-servers", cluster.bootstrapServers());
            context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("trial", properties));
        }
    }
}
