import com.fasterxml.jackson.databind.*;
import com.google.protobuf.Message;
import io.confluent.kafka.schemaregistry.ParsedSchema;
import io.confluent.kafka.schemaregistry.avro.*;
import io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import io.confluent.kafka.schemaregistry.json.*;
import io.confluent.kafka.schemaregistry.protobuf.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Checks of Confluent's serializers for Java. serializers.ts describes the plan. */
public class Serializers {
  static final ObjectMapper JSON = new ObjectMapper();
  static final Map<String, String> CLASSES =
      Map.of("AVRO", "KafkaAvro", "JSON", "json.KafkaJsonSchema", "PROTOBUF", "protobuf.KafkaProtobuf");

  final JsonNode plan;
  final String topic;
  final String format;
  final Map<String, Object> config = new HashMap<>();

  public static void main(String[] args) throws Exception {
    JsonNode plan = JSON.readTree(System.getenv("COMPAT_PLAN"));
    for (JsonNode task : plan.get("tasks")) {
      var result = JSON.createObjectNode().put("check", task.get("name").asText());
      long startedAt = System.currentTimeMillis();
      try {
        var checks = new Serializers(plan, task);
        switch (task.get("action").asText()) {
          case "write" -> checks.write();
          case "refuse" -> checks.refuse(task.get("status").asInt());
          default -> checks.read();
        }
      } catch (Exception | AssertionError error) {
        result.put("error", error + ", caused by " + error.getCause());
      }
      System.out.println(result.put("tookMs", System.currentTimeMillis() - startedAt));
    }
    System.out.println("{\"done\":true}");
  }

  Serializers(JsonNode plan, JsonNode task) {
    this.plan = plan;
    topic = task.get("topic").asText();
    format = task.get("format").asText();
    config.put("bootstrap.servers", System.getenv("COMPAT_BOOTSTRAP"));
    config.put("fetch.max.wait.ms", 50);
    config.put("schema.registry.url", plan.get("url").asText());
    config.put("key.serializer", StringSerializer.class);
    config.put("key.deserializer", StringDeserializer.class);
    config.put("value.serializer", "io.confluent.kafka.serializers." + CLASSES.get(format) + "Serializer");
    config.put("value.deserializer", "io.confluent.kafka.serializers." + CLASSES.get(format) + "Deserializer");
    config.put("json.fail.invalid.schema", true);
    // Only the serializer for Protobuf registers references by itself.
    config.put("auto.register.schemas", format.equals("PROTOBUF"));
    config.put("use.latest.version", format.equals("AVRO") && task.get("action").asText().equals("write"));
    if (!plan.has("login")) return;
    config.put("security.protocol", "SASL_PLAINTEXT");
    config.put("sasl.mechanism", "PLAIN");
    config.put("sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=%s password=%s;"
        .formatted(plan.at("/login/username"), plan.at("/login/password")));
    config.put("basic.auth.credentials.source", "SASL_INHERIT");
  }

  void write() throws Exception {
    for (int version = 0; version < plan.get("orders").size(); version++) send(version, plan.get("orders").get(version));
  }

  void refuse(int status) throws Exception {
    try {
      send(2, plan.get("incompatibleOrder"));
    } catch (Exception error) {
      for (Throwable cause = error; cause != null; cause = cause.getCause())
        if (cause instanceof RestClientException refusal && refusal.getStatus() == status) return;
      throw error;
    }
    throw new AssertionError("the registry accepted the schema");
  }

  void read() throws Exception {
    var orders = JSON.createArrayNode();
    try (var consumer = new KafkaConsumer<String, Object>(config)) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      consumer.seekToBeginning(consumer.assignment());
      for (int polls = 0; polls < 30 && orders.size() < plan.get("orders").size(); polls++)
        for (var record : consumer.poll(Duration.ofSeconds(1))) orders.add(JSON.readTree(toJson(record.value())));
    }
    if (!orders.equals(plan.get("orders"))) throw new AssertionError("read " + orders);
  }

  byte[] toJson(Object value) throws Exception {
    if (value instanceof Message message) return ProtobufSchemaUtils.toJson(message);
    return format.equals("AVRO") ? AvroSchemaUtils.toJson(value) : JSON.writeValueAsBytes(value);
  }

  void send(int version, JsonNode order) throws Exception {
    Object value = toValue(version, order);
    try (var producer = new KafkaProducer<String, Object>(config)) {
      producer.send(new ProducerRecord<>(topic, value)).get();
    }
  }

  Object toValue(int version, JsonNode order) throws Exception {
    JsonNode texts = plan.get("schemas").get(format);
    String name = texts.get("name").asText();
    String customer = texts.get("customer").asText();
    String text = texts.get("orders").get(version).asText();
    var references = List.of(new SchemaReference(name, topic + "-customer", 1));
    var resolved = Map.of(name, customer);
    if (format.equals("PROTOBUF"))
      return ProtobufSchemaUtils.toObject(order, new ProtobufSchema(text, references, resolved, null, null));
    if (format.equals("AVRO"))
      return AvroSchemaUtils.toObject(order, register(new AvroSchema(customer), new AvroSchema(text, references, resolved, null)));
    return JsonSchemaUtils.envelope(register(new JsonSchema(customer), new JsonSchema(text, references, resolved, null)), order);
  }

  <Schema extends ParsedSchema> Schema register(Schema customer, Schema order) throws Exception {
    try (var client = new CachedSchemaRegistryClient(plan.get("url").asText(), 10, config)) {
      client.register(topic + "-customer", customer);
      client.register(topic + "-value", order);
    }
    return order;
  }
}
