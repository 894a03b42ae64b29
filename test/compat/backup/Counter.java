import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/**
 * Counts the words of the topic "events", and writes each new count as "WORD COUNT" to the topic "counts".
 *
 *   Counter BOOTSTRAP STATE_FOLDER
 */
public class Counter {
  public static void main(String[] args) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("events")
        .groupBy((key, padded) -> padded.trim(), Grouped.as("by-word"))
        .count(Materialized.as("totals"))
        .toStream()
        .mapValues((word, count) -> word + " " + count)
        .to("counts");

    Properties settings = new Properties();
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "counter");
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, args[1]);
    settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.String().getClass());
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.String().getClass());
    // Write every update, not only the last one of a transaction.
    settings.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
    // The default is 30 seconds, which would need a backup of minutes.
    settings.put(StreamsConfig.REPARTITION_PURGE_INTERVAL_MS_CONFIG, 1000);
    new KafkaStreams(builder.build(), settings).start();
  }
}
