package trial.junit;

import java.util.Arrays;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/** Implements {@link TrialKafka}. */
final class TrialExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(TrialExtension.class);
    private static final String STOP_CLIENTS = "stop clients";
    private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";
    private static final boolean HAS_SPRING_KAFKA =
            ReflectionSupport.tryToLoadClass("org.springframework.kafka.core.KafkaAdmin").toOptional().isPresent();

    @Override
    public void beforeEach(ExtensionContext context) {
        TrialKafka options = options(context);
        Cluster cluster = Servers.cluster(options);
        if (HAS_SPRING_KAFKA && isSpringTest(context)) {
            SpringClients clients = SpringClients.of(context);
            if (options.reset()) {
                context.getStore(NAMESPACE).put(STOP_CLIENTS, (Runnable) clients::stop);
                clients.stop();
                cluster.reset();
                clients.start();
            }
            clients.awaitAssignments(cluster);
        } else if (options.reset()) {
            cluster.reset();
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        Runnable stopClients = context.getStore(NAMESPACE).remove(STOP_CLIENTS, Runnable.class);
        if (stopClients != null) {
            stopClients.run();
        }
        if (context.getExecutionException().isEmpty()) {
            Servers.cluster(options(context)).check();
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Cluster.class;
    }

    @Override
    public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return Servers.cluster(options(context));
    }

    /** Returns the annotation of the test class, or of the nearest class that encloses it. */
    private static TrialKafka options(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getTestClass(), TrialKafka.class)
                .orElseGet(() -> options(context.getParent().orElseThrow()));
    }

    private static boolean isSpringTest(ExtensionContext context) {
        boolean annotated = AnnotationSupport.findRepeatableAnnotations(context.getTestClass(), ExtendWith.class)
                .stream()
                .flatMap(annotation -> Arrays.stream(annotation.value()))
                .anyMatch(extension -> extension.getName().equals(SPRING_EXTENSION));
        return annotated || context.getParent().filter(TrialExtension::isSpringTest).isPresent();
    }
}
