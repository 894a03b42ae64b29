import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer that passes every failed request on to its application. ../crowd.ts describes its input and output. */
public class NoRetries {
    public static void main(String[] args) throws IOException {
        int partitions = Integer.parseInt(System.getenv("FAILOVER_PARTITIONS"));
        Map<String, Object> settings = Map.of("bootstrap.servers", System.getenv("FAILOVER_BOOTSTRAP"), "retries", 0);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());

        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            if (!line.startsWith("send ")) continue;
            String value = line.substring("send ".length());
            for (int partition = 0; partition < partitions; partition++) {
                producer.send(new ProducerRecord<>("java", partition, null, value), (metadata, error) -> {
                    if (error == null) System.out.println("java ok " + metadata.partition() + " " + value);
                    else System.out.println("java error " + error.getClass().getSimpleName());
                });
            }
        }
        System.exit(0);
    }
}
