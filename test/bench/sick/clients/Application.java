import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** An application with Kafka's Java client. ../clients.ts describes its input and output. */
public class Application {
    static final int INTERVAL_MS = 200;
    static final int PARTITIONS = Integer.parseInt(System.getenv("SICK_PARTITIONS"));
    static final Map<String, String> TUNED = Map.of(
        "metadata.max.age.ms", "3000",
        "request.timeout.ms", "5000",
        "socket.connection.setup.timeout.ms", "3000",
        "socket.connection.setup.timeout.max.ms", "3000");

    static final AtomicLong values = new AtomicLong();
    static volatile long suspendedUntil = 0;

    interface Work {
        void run() throws Exception;
    }

    public static void main(String[] args) {
        keepRunning(Application::produce);
        for (String group : System.getenv("SICK_GROUPS").split(",")) keepRunning(() -> consume(group));
        for (String id : System.getenv("SICK_TRANSACTIONAL_IDS").split(",")) keepRunning(() -> transact(id));
        for (var input = new Scanner(System.in); input.hasNextLong(); ) suspendedUntil = input.nextLong();
        System.exit(0);
    }

    /** Calls `work` again whenever it ends, so that it creates a new client. */
    static void keepRunning(Work work) {
        new Thread(() -> {
            while (true) {
                try {
                    Thread.sleep(INTERVAL_MS);
                    work.run();
                } catch (Exception error) {
                    System.err.println("replacing a client after " + error);
                }
            }
        }).start();
    }

    static Map<String, Object> settings(Map<String, String> own) {
        var settings = new HashMap<String, Object>(own);
        settings.put("bootstrap.servers", System.getenv("SICK_BOOTSTRAP"));
        String ca = System.getenv("SICK_CA");
        if (ca != null) {
            settings.put("security.protocol", "SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", ca);
        }
        if (System.getenv("SICK_TUNED").equals("true")) settings.putAll(TUNED);
        return settings;
    }

    static void report(String activity, String details) {
        System.out.println(System.currentTimeMillis() + " " + activity + " " + details);
    }

    static KafkaProducer<String, String> createProducer(Map<String, String> own) {
        return new KafkaProducer<>(settings(own), new StringSerializer(), new StringSerializer());
    }

    static void produce() throws InterruptedException {
        try (var producer = createProducer(Map.of())) {
            while (true) {
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    String value = String.valueOf(values.getAndIncrement());
                    String details = "java-" + partition + " java " + partition + " " + value;
                    producer.send(new ProducerRecord<>("java", partition, null, value), (metadata, error) -> {
                        if (error == null) report("produce", details);
                    });
                }
                Thread.sleep(INTERVAL_MS);
            }
        }
    }

    static void consume(String group) {
        var settings = settings(Map.of("group.id", group));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("probe"));
            var offsets = new HashMap<Integer, Long>();
            long commitAt = 0;
            while (true) {
                for (var record : consumer.poll(Duration.ofMillis(INTERVAL_MS))) {
                    if (record.offset() <= offsets.getOrDefault(record.partition(), -1L)) continue;
                    offsets.put(record.partition(), record.offset());
                    report("consume", group + "/probe-" + record.partition());
                }

                // The automatic commit runs only every five seconds, which would hide shorter pauses.
                if (System.currentTimeMillis() < commitAt) continue;
                commitAt = System.currentTimeMillis() + 2 * INTERVAL_MS;
                consumer.commitAsync((committed, error) -> {
                    if (error == null && !committed.isEmpty()) report("commit", group);
                });
            }
        }
    }

    /** After an error, the next producer with the same transactional id aborts the open transaction. */
    static void transact(String id) throws InterruptedException {
        String topic = "java-transactions";
        Thread.sleep(Math.max(0, suspendedUntil - System.currentTimeMillis()));
        var producer = createProducer(Map.of("transactional.id", id));
        try {
            producer.initTransactions();
            while (System.currentTimeMillis() >= suspendedUntil) {
                String value = String.valueOf(values.getAndIncrement());
                producer.beginTransaction();
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    producer.send(new ProducerRecord<>(topic, partition, null, value));
                }
                producer.commitTransaction();
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    report("transact", id + " " + topic + " " + partition + " " + value);
                }
                Thread.sleep(2 * INTERVAL_MS);
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }
}
