import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.state.*;

/**
 * Joins orders with their payments. Numbers the paid orders of each customer, and counts them for each region and window.
 *
 *   Orders BOOTSTRAP PREFIX STATE_FOLDER GROUP_PROTOCOL
 *
 *   orders     order -> customer     payments     order -> amount     customers    customer -> region
 *   numbered   customer -> "number order"                             per-window   region@start -> count
 *
 * Every update is written, so each number and each count up to the last one must be in the output exactly once.
 * Prints "restored STORE COUNT" for each partition of a store that was restored from its changelog.
 */
public class Orders {
  static final Duration WINDOW = Duration.ofSeconds(10);
  /** Orders and payments of a partition may be behind others while a broker is down. */
  static final Duration GRACE = Duration.ofHours(1);

  public static void main(String[] args) {
    Topology topology = topology(args[1]);
    KafkaStreams streams = new KafkaStreams(topology, settings(args[0], args[1], args[2], args[3]));
    streams.setGlobalStateRestoreListener(new Restores());
    streams.setStateListener((now, before) -> System.out.println("state " + now));
    streams.setUncaughtExceptionHandler(error -> {
      System.out.println("replace a thread after " + error);
      return StreamThreadExceptionResponse.REPLACE_THREAD;
    });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }

  static Topology topology(String prefix) {
    StreamsBuilder builder = new StreamsBuilder();
    KStream<String, String> orders = builder.stream(prefix + "orders");
    KStream<String, String> payments = builder.stream(prefix + "payments");
    KTable<String, String> regions = builder.table(prefix + "customers", Materialized.as("regions"));
    KStream<String, String> paid = orders
        .join(payments, (order, customer, amount) -> customer + " " + order,
            JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMinutes(1), GRACE),
            StreamJoined.<String, String, String>as("paid").withName("paid"))
        .map((order, both) -> KeyValue.pair(both.split(" ")[0], both.split(" ")[1]))
        .repartition(Repartitioned.as("by-customer"));

    builder.addStateStore(Stores.keyValueStoreBuilder(
        Stores.persistentKeyValueStore("numbers"), Serdes.String(), Serdes.Long()));
    paid.processValues(Numbering::new, "numbers").to(prefix + "numbered");

    paid.join(regions, (order, region) -> region)
        .groupBy((customer, region) -> region, Grouped.as("by-region"))
        .windowedBy(TimeWindows.ofSizeAndGrace(WINDOW, GRACE))
        .count(Materialized.as("per-window"))
        .toStream((window, count) -> window.key() + "@" + window.window().start())
        .mapValues(count -> count.toString())
        .to(prefix + "per-window");
    return builder.build();
  }

  /** Gives each order of a customer the next number. */
  static final class Numbering implements FixedKeyProcessor<String, String, String> {
    private FixedKeyProcessorContext<String, String> context;
    private KeyValueStore<String, Long> numbers;

    @Override public void init(FixedKeyProcessorContext<String, String> context) {
      this.context = context;
      numbers = context.getStateStore("numbers");
    }

    @Override public void process(FixedKeyRecord<String, String> order) {
      Long last = numbers.get(order.key());
      long number = last == null ? 1 : last + 1;
      numbers.put(order.key(), number);
      context.forward(order.withValue(number + " " + order.value()));
    }
  }

  static final class Restores implements StateRestoreListener {
    @Override public void onRestoreStart(TopicPartition partition, String store, long from, long to) {}
    @Override public void onBatchRestored(TopicPartition partition, String store, long to, long count) {}
    @Override public void onRestoreEnd(TopicPartition partition, String store, long count) {
      System.out.println("restored " + store + " " + count);
    }
  }

  static Properties settings(String bootstrap, String prefix, String stateFolder, String protocol) {
    Properties settings = new Properties();
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, prefix + "app");
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, stateFolder);
    settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    settings.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.String().getClass());
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.String().getClass());
    // Write every update, not only the last one of a transaction.
    settings.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
    settings.put(StreamsConfig.REPARTITION_PURGE_INTERVAL_MS_CONFIG, 5000);
    settings.put(StreamsConfig.GROUP_PROTOCOL_CONFIG, protocol);
    // A killed application is replaced soon. For streams groups, the broker sets the timeout.
    if (protocol.equals("classic")) {
      settings.put(StreamsConfig.consumerPrefix(ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG), 10_000);
    }
    return settings;
  }
}
