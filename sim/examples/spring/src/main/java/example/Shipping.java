package example;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;

/** Stores a shipment for each order. The key of a record is the order's number, and its value is the address. */
@SpringBootApplication
public class Shipping {
    private static final Logger LOG = LoggerFactory.getLogger(Shipping.class);

    private final JdbcTemplate database;
    private final boolean isFixed;

    Shipping(JdbcTemplate database, @Value("${fixed:false}") boolean isFixed) {
        this.database = database;
        this.isFixed = isFixed;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Shipping.class, arguments);
    }

    @KafkaListener(topics = "${shipping.input-topic}")
    void ship(ConsumerRecord<Long, String> order) {
        try {
            database.update("insert into shipments values (?, ?) on conflict do nothing", order.key(), order.value());
        } catch (DataAccessException error) {
            if (isFixed) {
                throw error;
            }
            // The bug: the listener returns, so its container commits the offset.
            LOG.warn("order {} was not stored", order.key(), error);
        }
    }

    /** Spring's own handler skips a record after ten attempts, which a short outage uses up. */
    @Bean
    static DefaultErrorHandler retryForever() {
        return new DefaultErrorHandler(new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS));
    }
}
