package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests that the clients of a cached Spring context work after each reset. */
@Timeout(120)
@SpringJUnitConfig
@TrialKafka
class SpringTest {
    @Autowired
    Shop shop;

    @Autowired
    ProducerFactory<String, String> producers;

    @RepeatedTest(2)
    void eachTestHasItsTopicAndItsListener(Cluster cluster) throws Exception {
        var sent = new KafkaTemplate<>(producers).send("orders", "order-1", "one book").get();
        assertEquals(0, sent.getRecordMetadata().offset());
        assertEquals("one book", shop.received.take());
        assertEquals(2, cluster.state().at("/topics/orders").size());
    }

    @Configuration
    @EnableKafka
    static class Shop {
        final BlockingQueue<String> received = new LinkedBlockingQueue<>();
        private final Map<String, Object> settings;

        Shop(@Value("${spring.kafka.bootstrap-servers}") String servers) {
            settings = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest");
        }

        @KafkaListener(topics = "orders", groupId = "billing")
        void onOrder(String order) {
            received.add(order);
        }

        @Bean
        NewTopic orders() {
            return new NewTopic("orders", 2, (short) 3);
        }

        @Bean
        KafkaAdmin admin() {
            return new KafkaAdmin(settings);
        }

        @Bean
        ProducerFactory<String, String> producers() {
            return new DefaultKafkaProducerFactory<>(settings, StringSerializer::new, StringSerializer::new);
        }

        @Bean
        ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(
                    new DefaultKafkaConsumerFactory<>(settings, StringDeserializer::new, StringDeserializer::new));
            return factory;
        }
    }
}
