import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reader BOOTSTRAP TOPIC PARTITIONS: see readers.ts. */
public class Reader {
  public static void main(String[] args) throws IOException {
    Map<String, Object> options = Map.of("bootstrap.servers", args[0], "max.partition.fetch.bytes", 256 * 1024);
    var consumer = new KafkaConsumer<>(options, new StringDeserializer(), new StringDeserializer());
    List<TopicPartition> partitions = new ArrayList<>();
    for (int index = 0; index < Integer.parseInt(args[2]); index++) partitions.add(new TopicPartition(args[1], index));
    consumer.assign(partitions);
    for (TopicPartition partition : partitions) consumer.seek(partition, 0);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    long count = 0, allowed = 0;
    while (true) {
      while (count >= allowed) allowed = Long.parseLong(input.readLine());
      StringBuilder lines = new StringBuilder();
      for (var record : consumer.poll(Duration.ofMillis(200))) {
        lines.append(record.partition() + " " + record.offset() + " " + record.value().trim() + "\n");
        count++;
      }
      System.out.print(lines);
    }
  }
}
