package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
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
import org.springframework.kafka.annotation.TopicPartition;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.listener.MessageListenerContainer;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests that listeners which start at the end of their topics receive the first record of each test. */
@Timeout(60)
@SpringJUnitConfig(SpringListenersTest.Shop.class)
@TrialKafka(topics = "orders")
class SpringListenersTest {
    @Autowired
    Shop shop;

    @Autowired
    KafkaListenerEndpointRegistry registry;

    @RepeatedTest(2)
    void listenersAreReady(Cluster cluster) throws Exception {
        assertEquals(2, registry.getListenerContainer("crowded").getAssignedPartitions().size());
        assertEquals(1, registry.getListenerContainer("auto-created").getAssignedPartitions().size());
        // A group that never counted as assigned would delay each test until the time limit.
        List<MessageListenerContainer> containers = List.copyOf(registry.getListenerContainers());
        assertEquals(List.of(), SpringListeners.unassignedGroups(containers, cluster));

        Map<String, Object> settings = Map.of("bootstrap.servers", cluster.bootstrapServers());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", 0, "order-1", "one book"));
        }
        var listeners = Set.of(shop.received.take(), shop.received.take(), shop.received.take());
        assertEquals(Set.of("crowded", "pattern", "manual"), listeners);
    }

    @Configuration
    @EnableKafka
    static class Shop {
        final BlockingQueue<String> received = new LinkedBlockingQueue<>();

        @KafkaListener(id = "crowded", topics = "orders", concurrency = "3")
        void withMoreConsumersThanPartitions(String order) {
            received.add("crowded");
        }

        @KafkaListener(id = "pattern", topicPattern = "ord.*|__.*")
        void withAPattern(String order) {
            received.add("pattern");
        }

        @KafkaListener(id = "manual", topicPartitions = @TopicPartition(topic = "orders", partitions = "0"))
        void withItsOwnAssignment(String order) {
            received.add("manual");
        }

        @KafkaListener(id = "auto-created", topics = "refunds")
        @KafkaListener(id = "missing", topics = "returns", properties = "allow.auto.create.topics=false")
        @KafkaListener(id = "unmatched", topicPattern = "complaints.*")
        @KafkaListener(id = "stopped", topics = "orders", autoStartup = "false")
        void withoutRecords(String order) {
            received.add("unexpected");
        }

        @Bean
        ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(
                @Value("${spring.embedded.kafka.brokers}") String servers) {
            // Members learn of a rebalance from a heartbeat, which by default takes up to 3 s.
            Map<String, Object> settings = Map.of("bootstrap.servers", servers, "heartbeat.interval.ms", 200);
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(
                    new DefaultKafkaConsumerFactory<>(settings, StringDeserializer::new, StringDeserializer::new));
            return factory;
        }
    }
}
