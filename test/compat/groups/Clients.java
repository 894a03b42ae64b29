import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Runs a producer of numbers and members of all group types, each in a thread.
 *
 *   Clients BOOTSTRAP TOPIC FOLDER
 *
 * Standard input has the lines "start NAME KIND GROUP" and "stop NAME". Standard output has lines "EVENT NAME DETAIL",
 * which clients.ts checks.
 */
public class Clients extends Thread implements ConsumerRebalanceListener {
  static final Duration POLL = Duration.ofMillis(200);
  static String bootstrap, topic, folder;

  final String name, kind, group;
  final Properties settings = new Properties();
  volatile boolean stopping;

  Clients(String name, String kind, String group) {
    this.name = name;
    this.kind = kind;
    this.group = group;
    settings.put("bootstrap.servers", bootstrap);
    settings.put("client.id", name);
    // By default, clients bootstrap again in a busy loop while the only node is down.
    settings.put("metadata.recovery.strategy", "none");
  }

  void say(String event, Object detail) {
    System.out.println(event + " " + name + " " + detail);
  }

  void fail(Throwable error) {
    error.printStackTrace();
    say("failed", error);
  }

  @Override public void run() {
    try {
      switch (kind) {
        case "producer" -> produce();
        case "share" -> share();
        case "streams" -> stream();
        default -> consume();
      }
    } catch (Throwable error) {
      fail(error);
    }
    say("stopped", "");
  }

  void produce() throws InterruptedException {
    settings.put("linger.ms", "200");
    settings.put("delivery.timeout.ms", "600000");
    settings.put("max.block.ms", "600000");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 0; !stopping; number++) {
        String value = String.valueOf(number);
        producer.send(new ProducerRecord<>(topic, value, value), (metadata, error) -> {
          if (error == null) say("written", value);
          else fail(error);
        });
        if (number % 10 == 0) sleep(50);
      }
    }
  }

  void consume() {
    settings.put("group.id", group);
    settings.put("enable.auto.commit", "false");
    settings.put("auto.offset.reset", "earliest");
    if (kind.equals("consumer") || kind.equals("regex")) settings.put("group.protocol", "consumer");
    else {
      Class<?> assignor = kind.equals("eager") ? RangeAssignor.class : CooperativeStickyAssignor.class;
      settings.put("partition.assignment.strategy", assignor.getName());
      settings.put("heartbeat.interval.ms", "200");
    }
    settings.put("fetch.max.wait.ms", "200");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      if (kind.equals("regex")) consumer.subscribe(new SubscriptionPattern(topic + "\\d*"), this);
      else consumer.subscribe(List.of(topic), this);
      while (!stopping) {
        var records = consumer.poll(POLL);
        if (records.isEmpty()) continue;
        for (var record : records) say("read", record.value());
        try {
          consumer.commitSync(records.nextOffsets());
          for (var record : records) say("confirmed", record.value());
        } catch (RebalanceInProgressException | CommitFailedException | TimeoutException error) {
          say("unconfirmed", error);
        }
      }
    }
  }

  @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    for (var one : partitions) say("assigned", one.partition());
  }

  @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    for (var one : partitions) say("revoked", one.partition());
  }

  @Override public void onPartitionsLost(Collection<TopicPartition> partitions) {
    // A classic member that closes during a rebalance also reports its partitions as lost.
    for (var one : partitions) say(stopping ? "revoked" : "lost", one.partition());
  }

  void share() {
    settings.put("group.id", group);
    settings.put("share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (!stopping) {
        var records = consumer.poll(POLL);
        if (records.isEmpty()) continue;
        var accepted = new ArrayList<ConsumerRecord<String, String>>();
        for (var record : records) {
          // Released records count as read only when they come again.
          boolean releases = record.offset() % 10 == 0 && record.deliveryCount().get() == 1;
          consumer.acknowledge(record, releases ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
          if (!releases) accepted.add(record);
        }
        for (var record : accepted) say("read", record.value());
        consumer.commitSync().forEach((partition, error) -> {
          if (error.isPresent()) say("unconfirmed", error.get());
          else for (var record : accepted) if (record.partition() == partition.partition()) say("confirmed", record.value());
        });
      }
    }
  }

  void stream() throws InterruptedException {
    settings.put("application.id", group);
    settings.put("group.protocol", "streams");
    settings.put("state.dir", folder + "/" + name);
    settings.put("commit.interval.ms", "500");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    var builder = new StreamsBuilder();
    builder.<String, String>stream(topic)
      .peek((key, value) -> say("read", value))
      .groupByKey()
      .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")));
    try (var streams = new KafkaStreams(builder.build(), settings)) {
      streams.setUncaughtExceptionHandler(error -> {
        fail(error);
        return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
      });
      streams.start();
      while (!stopping) sleep(100);
      var leave = org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP;
      streams.close(org.apache.kafka.streams.CloseOptions.groupMembershipOperation(leave));
    }
  }

  public static void main(String[] args) throws IOException {
    bootstrap = args[0];
    topic = args[1];
    folder = args[2];
    var clients = new HashMap<String, Clients>();
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) {
      String[] words = line.split(" ");
      if (words[0].equals("stop")) clients.remove(words[1]).stopping = true;
      else clients.computeIfAbsent(words[1], name -> new Clients(name, words[2], words[3])).start();
    }
    Runtime.getRuntime().halt(0);
  }
}
