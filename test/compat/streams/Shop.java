import java.io.IOException;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes the input of Orders.java until standard input ends, then prints "orders COUNT".
 *
 *   Shop BOOTSTRAP PREFIX ORDERS_PER_SECOND CUSTOMERS REGIONS FIRST_TIMESTAMP TIMESTAMP_STEP
 *
 * Order n belongs to customer n % CUSTOMERS, and customer c to region c % REGIONS.
 */
public class Shop {
  static void untilInputEnds() {
    try {
      while (System.in.read() >= 0) continue;
    } catch (IOException e) {
      // Nothing can come any more.
    }
  }

  public static void main(String[] args) throws Exception {
    String prefix = args[1];
    int perSecond = Integer.parseInt(args[2]), customers = Integer.parseInt(args[3]), regions = Integer.parseInt(args[4]);
    long first = Long.parseLong(args[5]), step = Long.parseLong(args[6]);
    Properties settings = new Properties();
    settings.put(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
    settings.put(ProducerConfig.LINGER_MS_CONFIG, 10);
    AtomicReference<Exception> failure = new AtomicReference<>();
    Callback callback = (metadata, error) -> { if (error != null) failure.compareAndSet(null, error); };
    try (Producer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int customer = 0; customer < customers; customer++) {
        String region = "region-" + customer % regions;
        // With equal timestamps, Streams may process the first order before its customer, and the join drops it.
        producer.send(new ProducerRecord<>(prefix + "customers", null, first - 1, "customer-" + customer, region), callback);
      }
      producer.flush();
      System.out.println("customers " + customers);
      Thread input = new Thread(Shop::untilInputEnds);
      input.setDaemon(true);
      input.start();
      long order = 0, begun = System.nanoTime();
      while (input.isAlive() && failure.get() == null) {
        for (long due = (System.nanoTime() - begun) * perSecond / 1_000_000_000L; order < due; order++) {
          String key = "order-" + order, customer = "customer-" + order % customers;
          long timestamp = first + order * step;
          producer.send(new ProducerRecord<>(prefix + "orders", null, timestamp, key, customer), callback);
          producer.send(new ProducerRecord<>(prefix + "payments", null, timestamp, key, "paid"), callback);
        }
        Thread.sleep(10);
      }
      producer.flush();
      if (failure.get() != null) throw failure.get();
      System.out.println("orders " + order);
    }
  }
}
