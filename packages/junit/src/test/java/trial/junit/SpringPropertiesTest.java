package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests that the cluster's addresses replace those in an application's settings. */
@SpringJUnitConfig
@TrialKafka
@TestPropertySource(properties = {
    "spring.kafka.consumer.bootstrap-servers=unused",
    "spring.kafka.streams.properties[main.consumer.bootstrap.servers]=unused",
    "spring.cloud.stream.binders.main.environment.spring.cloud.stream.kafka.binder.brokers[0]=unused",
    "spring.cloud.stream.kafka.binder.configuration.bootstrap.servers=unused",
    "shop.brokers=${spring.embedded.kafka.brokers}",
    "shop.mirror.bootstrap-servers=kept"
})
class SpringPropertiesTest {
    @Autowired
    Environment environment;

    @Test
    void eachOfSpringsPropertiesHasTheAddresses(Cluster cluster) {
        for (String name : List.of(
                "spring.kafka.bootstrap-servers",
                "spring.kafka.consumer.bootstrap-servers",
                "spring.kafka.producer.bootstrap-servers",
                "spring.kafka.admin.bootstrap-servers",
                "spring.kafka.streams.bootstrap-servers",
                "spring.kafka.properties.bootstrap.servers",
                "spring.kafka.admin.properties.bootstrap.servers",
                "spring.kafka.streams.properties[main.consumer.bootstrap.servers]",
                "spring.cloud.stream.kafka.binder.brokers",
                "spring.cloud.stream.kafka.streams.binder.brokers",
                "spring.cloud.stream.kafka.binder.configuration.bootstrap.servers",
                "spring.cloud.stream.binders.main.environment.spring.cloud.stream.kafka.binder.brokers",
                "shop.brokers")) {
            assertEquals(cluster.bootstrapServers(), environment.getProperty(name), name);
        }
        assertEquals("kept", environment.getProperty("shop.mirror.bootstrap-servers"));
    }

    @Configuration
    static class Shop {}
}
