import java.sql.SQLException;
import java.time.Duration;

/** Inserts each poll as one batch. Variants: drop (gives up a batch after an error), seek. */
public final class Batch {
    public static void main(String[] args) {
        var consumer = Service.subscribe();
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) continue;
            try {
                Service.charge(records);
                consumer.commitAsync();
            } catch (SQLException error) {
                System.err.println("cannot store " + records.count() + " charges: " + error);
                if (args[0].equals("drop")) continue;
                for (var partition : records.partitions()) {
                    consumer.seek(partition, records.records(partition).get(0).offset());
                }
            }
        }
    }
}
