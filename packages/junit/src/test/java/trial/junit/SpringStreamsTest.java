package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafkaStreams;
import org.springframework.kafka.config.KafkaStreamsConfiguration;
import org.springframework.kafka.config.StreamsBuilderFactoryBean;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Tests that a Kafka Streams application starts each test running, and with empty stores. */
@Timeout(60)
@SpringJUnitConfig
@TrialKafka(topics = "orders", partitions = 1)
class SpringStreamsTest {
    @TempDir
    static Path stateDirectory;

    @Autowired
    Counter counter;

    @Autowired
    StreamsBuilderFactoryBean factory;

    @RepeatedTest(2)
    void eachTestCountsFromZero(Cluster cluster) throws Exception {
        assertEquals(KafkaStreams.State.RUNNING, factory.getKafkaStreams().state());
        assertEquals(1, cluster.state().at("/topics/orders").size());
        Map<String, Object> settings = Map.of("bootstrap.servers", cluster.bootstrapServers());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "ann", "one book"));
        }
        assertEquals(1, counter.counts.take());
    }

    @Configuration
    @EnableKafkaStreams
    static class Counter {
        final BlockingQueue<Long> counts = new LinkedBlockingQueue<>();

        @Bean
        KafkaStreamsConfiguration defaultKafkaStreamsConfig(
                @Value("${spring.kafka.streams.bootstrap-servers}") String servers) {
            return new KafkaStreamsConfiguration(Map.of(
                    "bootstrap.servers", servers,
                    "application.id", "counter",
                    "state.dir", stateDirectory.toString(),
                    "statestore.cache.max.bytes", 0));
        }

        @Bean
        KStream<String, String> orders(StreamsBuilder builder) {
            KStream<String, String> orders = builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()));
            orders.groupByKey().count().toStream().foreach((_, count) -> counts.add(count));
            return orders;
        }
    }
}
