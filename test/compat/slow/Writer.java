import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java producer with its default settings. writers.ts describes the arguments and the output. */
public class Writer {
  public static void main(String[] args) throws Exception {
    int partitions = Integer.parseInt(args[2]);
    String value = "x".repeat(Integer.parseInt(args[3]));
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer());
    for (long number = 0; !System.out.checkError(); number++) {
      String key = "Java-" + number;
      for (int partition = 0; partition < partitions; partition++) {
        producer.send(new ProducerRecord<>(args[1], partition, key, value), (stored, error) -> {
          if (error != null) System.out.println("failed " + key + ": " + error);
          else System.out.println(System.currentTimeMillis() + " " + stored.partition() + " " + stored.offset() + " " + key);
        });
      }
      Thread.sleep(Integer.parseInt(args[4]));
    }
  }
}
