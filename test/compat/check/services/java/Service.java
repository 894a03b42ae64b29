import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The setup that all services in Java share. */
final class Service {
    private static final ThreadLocal<Connection> CONNECTION = new ThreadLocal<>();

    static KafkaConsumer<String, String> subscribe() {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"),
            "group.id", "billing",
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"));
        return consumer;
    }

    static void charge(Iterable<ConsumerRecord<String, String>> records) throws SQLException {
        try (var insert = connect().prepareStatement("insert into charges values (?) on conflict do nothing")) {
            for (var record : records) {
                insert.setString(1, record.key());
                insert.addBatch();
            }
            insert.executeBatch();
        }
    }

    /** Returns the connection of this thread, and replaces it if it is broken. */
    private static Connection connect() throws SQLException {
        if (CONNECTION.get() == null || CONNECTION.get().isClosed()) {
            var url = URI.create(System.getenv("DATABASE_URL"));
            var jdbcUrl = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath();
            CONNECTION.set(DriverManager.getConnection(jdbcUrl, url.getUserInfo(), ""));
        }
        return CONNECTION.get();
    }
}
