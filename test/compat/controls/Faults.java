import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs the cases of faults.json. Arguments: bootstrap servers, URL. Prints what happened in each. */
public class Faults {
    static final ObjectMapper JSON = new ObjectMapper();
    static final HttpClient HTTP = HttpClient.newHttpClient();
    static String bootstrap;
    static String url;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        url = args[1];
        for (JsonNode each : JSON.readTree(new File("faults.json"))) {
            String topic = "java-" + each.get("name").asText();
            control("createTopics", Map.of("topics", List.of(topic)));
            String filter = each.path("filter").asText("topic");
            JsonNode fault = control("fault", ((ObjectNode) each.get("fault")).put(filter, topic));
            long started = System.nanoTime();
            ObjectNode outcome = JSON.createObjectNode().put("failed", !produce(topic));
            outcome.put("tookMs", (System.nanoTime() - started) / 1e6);
            outcome.put("consumed", each.has("consumes") ? consume(topic) : null);
            outcome.set("hits", control("fault/hits", fault).get("hits"));
            outcome.set("records", control("records", Map.of("topic", topic)));
            control("fault/remove", fault);
            System.out.println(outcome);
        }
    }

    static boolean produce(String topic) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "request.timeout.ms", 1500, "retry.backoff.ms", 10);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "tea")).get();
            return true;
        } catch (ExecutionException error) {
            if (error.getCause() instanceof TopicAuthorizationException) return false;
            throw error;
        }
    }

    static String consume(String topic) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            String value = consumer.poll(Duration.ofSeconds(60)).iterator().next().value();
            consumer.commitSync();
            control("groupStable", Map.of("group", topic, "members", 1, "timeout", "60s"));
            control("consumed", Map.of("group", topic, "timeout", "60s"));
            return value;
        }
    }

    static JsonNode control(String name, Object arguments) throws Exception {
        var body = HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(arguments));
        var request = HttpRequest.newBuilder(URI.create(url + "/test/" + name)).POST(body).build();
        var response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) throw new AssertionError(name + ": " + response.body());
        return JSON.readTree(response.body());
    }
}
