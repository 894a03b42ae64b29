import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * For each line of its input, writes one record with an idempotent producer and one with a transactional producer, and
 * prints their results.
 *
 *   Refused BOOTSTRAP TOPIC
 */
public class Refused {
  public static void main(String[] args) throws Exception {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", args[0]);
    var idempotent = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    settings.put("transactional.id", "early");
    var transactional = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    transactional.initTransactions();
    for (var lines = new java.util.Scanner(System.in); lines.hasNextLine(); ) {
      var record = new ProducerRecord<String, String>(args[1], lines.nextLine());
      System.out.println(send(idempotent, record));
      transactional.beginTransaction();
      String result = send(transactional, record);
      if (result.equals("written")) transactional.commitTransaction();
      else transactional.abortTransaction();
      System.out.println(result);
    }
  }

  static String send(Producer<String, String> producer, ProducerRecord<String, String> record) throws Exception {
    try {
      producer.send(record).get();
      return "written";
    } catch (ExecutionException error) {
      return error.getCause().toString();
    }
  }
}
