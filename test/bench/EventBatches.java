import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Locale;
import java.util.Random;
import java.util.UUID;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;

/**
 * java EventBatches.java FOLDER CODEC-RECORDS...
 *
 * Writes one file of record batches per name, such as `lz4-1000`. The Java client builds the batches, so they have its
 * framing, block sizes and compression levels. A file has many different batches, because a processor learns the
 * branches that decode a single one.
 */
public class EventBatches {
  static final int RECORDS_MIN = 16_000;
  static final String[] TYPES = {"page_view", "add_to_cart", "search", "checkout", "click", "login"};
  static final String[] COUNTRIES = {"US", "DE", "IN", "BR", "JP", "FR", "GB", "NG"};
  static final String[] DEVICES = {"android", "ios", "desktop"};
  static final String[] CATEGORIES = {"books", "garden", "electronics", "toys", "clothing", "sports", "grocery"};

  public static void main(String[] args) throws Exception {
    for (int index = 1; index < args.length; index++) {
      String[] parts = args[index].split("-");
      try (OutputStream out = Files.newOutputStream(Path.of(args[0], args[index]))) {
        write(out, Compression.of(parts[0]).build(), Integer.parseInt(parts[1]));
      }
    }
  }

  static void write(OutputStream out, Compression compression, int records) throws Exception {
    Random random = new Random(1);
    long now = System.currentTimeMillis();
    for (int written = 0; written < RECORDS_MIN; written += records) {
      ByteBuffer memory = ByteBuffer.allocate(1024 + 400 * records);
      MemoryRecordsBuilder builder = MemoryRecords.builder(memory, compression, TimestampType.CREATE_TIME, 0);
      for (int index = 0; index < records; index++) {
        long time = now + (written + index) / 20;
        String user = "user-" + random.nextInt(100_000);
        builder.append(time, bytes(user), bytes(event(random, user, time)));
      }
      ByteBuffer batch = builder.build().buffer();
      out.write(batch.array(), batch.arrayOffset() + batch.position(), batch.remaining());
    }
  }

  /** A JSON event. With its key, the record has about 270 bytes. */
  static String event(Random random, String user, long time) {
    return String.format(
        Locale.ROOT,
        "{\"eventId\":\"%s\",\"type\":\"%s\",\"time\":\"%s\",\"userId\":\"%s\",\"page\":\"/products/%s/%d\","
            + "\"country\":\"%s\",\"device\":\"%s\",\"price\":%.2f,\"currency\":\"USD\",\"quantity\":%d,\"returning\":%b}",
        new UUID(random.nextLong(), random.nextLong()),
        pick(random, TYPES),
        Instant.ofEpochMilli(time),
        user,
        pick(random, CATEGORIES),
        random.nextInt(50_000),
        pick(random, COUNTRIES),
        pick(random, DEVICES),
        random.nextDouble() * 200,
        1 + random.nextInt(5),
        random.nextBoolean());
  }

  static String pick(Random random, String[] values) {
    return values[random.nextInt(values.length)];
  }

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
