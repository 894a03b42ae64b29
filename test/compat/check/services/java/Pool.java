import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** Runs eight workers. Variants: own-offset (commits the highest offset that a worker has marked), barrier. */
public final class Pool {
    private static final ConcurrentHashMap<TopicPartition, Long> MARKED = new ConcurrentHashMap<>();

    public static void main(String[] args) throws Exception {
        var consumer = Service.subscribe();
        var workers = Executors.newFixedThreadPool(8);
        while (true) {
            var jobs = new ArrayList<Future<?>>();
            for (var record : consumer.poll(Duration.ofMillis(100))) jobs.add(workers.submit(() -> handle(record)));
            if (args[0].equals("barrier")) {
                for (var job : jobs) job.get();
            }

            var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
            for (var partition : MARKED.keySet()) {
                offsets.put(partition, new OffsetAndMetadata(MARKED.remove(partition)));
            }
            if (!offsets.isEmpty()) consumer.commitAsync(offsets, null);
        }
    }

    private static void handle(ConsumerRecord<String, String> record) {
        try {
            Service.charge(List.of(record));
            MARKED.merge(new TopicPartition(record.topic(), record.partition()), record.offset() + 1, Math::max);
        } catch (SQLException error) {
            error.printStackTrace();
            System.exit(1);
        }
    }
}
