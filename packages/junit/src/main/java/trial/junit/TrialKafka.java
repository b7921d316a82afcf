package trial.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Gives each test of a class a fresh Kafka cluster, and fails the test unless the cluster's verdict is ok.
 *
 * <p>A test gets the {@link Cluster} as a parameter. Classes with equal annotations share one server, which ends with
 * the JVM, so their tests never run in parallel.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(TrialExtension.class)
@ResourceLock("trial.junit.Cluster")
public @interface TrialKafka {
    /** The Kafka release, such as "3.9". The default is the newest. */
    String release() default "";

    /** The path of a scenario file with the cluster and its topics. */
    String scenario() default "";

    /**
     * Further arguments of {@code trial serve}. Unless they or the scenario file set it,
     * {@code group.initial.rebalance.delay.ms} is 0.
     */
    String[] arguments() default {};

    /** The topics that each test starts with. Unlike the options above, they also apply to a joined cluster. */
    String[] topics() default {};

    /** The number of partitions of each of the {@link #topics}. The default is that of {@code @EmbeddedKafka}. */
    int partitions() default 2;

    /** Whether the cluster is reset before each test. Turn this off for clients that outlive a test. */
    boolean reset() default true;
}
