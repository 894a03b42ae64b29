import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.*;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import javax.net.ssl.*;

/**
 * Judges chains with the default trust manager, as Kafka does. That manager takes the host name and the allowed
 * algorithms from a handshake in progress. So this program makes a handshake with the first chain, and judges all
 * chains when that handshake asks for a verdict.
 *
 * A peer chooses between Kafka's two default protocols, so a chain counts as refused only if both refuse it. They
 * differ in signatures with SHA-224, which only TLS 1.2 allows.
 */
public class Chains extends X509ExtendedTrustManager {
  static final ObjectMapper JSON = new ObjectMapper();
  static final List<JsonNode> inputs = new ArrayList<>();
  static final Map<Integer, JsonNode> results = new TreeMap<>();

  public static void main(String[] args) throws Exception {
    var reader = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = reader.readLine()) != null; ) inputs.add(JSON.readTree(line));
    var first = inputs.get(0);
    var key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(first.get("key").binaryValue()));
    var store = emptyStore();
    store.setKeyEntry("own", key, new char[0], parse(first.get("sent")));
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, new char[0]);
    for (var protocol : List.of("TLSv1.3", "TLSv1.2")) shakeHands(protocol, keys, first.get("host").asText());
    results.values().forEach(System.out::println);
  }

  static void shakeHands(String protocol, KeyManagerFactory keys, String host) throws Exception {
    var context = SSLContext.getInstance(protocol);
    context.init(keys.getKeyManagers(), new TrustManager[] {new Chains()}, null);
    SSLEngine client = context.createSSLEngine(host, 1), server = context.createSSLEngine();
    client.setUseClientMode(true);
    var parameters = client.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("https");
    client.setSSLParameters(parameters);
    server.setUseClientMode(false);
    server.setNeedClientAuth(true);
    ByteBuffer up = ByteBuffer.allocate(1 << 17), down = ByteBuffer.allocate(1 << 17);
    for (int turn = 0; turn < 50; turn++) {
      step(client, down, up);
      step(server, up, down);
    }
  }

  static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
    engine.wrap(ByteBuffer.allocate(0), out);
    engine.unwrap(in.flip(), ByteBuffer.allocate(1 << 17));
    in.compact();
    for (Runnable task; (task = engine.getDelegatedTask()) != null; ) task.run();
  }

  static void judgeAll(String role, String authType, SSLEngine engine) {
    for (int at = 0; at < inputs.size(); at++) {
      var input = inputs.get(at);
      var earlier = results.get(at);
      if (!input.get("role").asText().equals(role) || (earlier != null && earlier.get("refusal").isNull())) continue;
      String refusal = judge(input, "sent", authType, engine);
      boolean acceptsPath = refusal == null || judge(input, "path", authType, engine) == null;
      results.put(at, JSON.createObjectNode().put("refusal", refusal).put("acceptsPath", acceptsPath));
    }
  }

  static String judge(JsonNode input, String field, String authType, SSLEngine engine) {
    try {
      var store = emptyStore();
      for (var trusted : input.get("trusted")) {
        try {
          store.setCertificateEntry("ca" + store.size(), parse(JSON.createArrayNode().add(trusted))[0]);
        } catch (CertificateException malformed) {
          // The path is judged without a malformed certificate of the store, so it fails only if it needs that one.
          if (field.equals("sent")) throw malformed;
        }
      }
      var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      factory.init(store);
      var manager = (X509ExtendedTrustManager) factory.getTrustManagers()[0];
      if (engine.getUseClientMode()) manager.checkServerTrusted(parse(input.get(field)), authType, engine);
      else manager.checkClientTrusted(parse(input.get(field)), authType, engine);
      return null;
    } catch (Exception refusal) {
      return String.valueOf(refusal.getMessage());
    }
  }

  static KeyStore emptyStore() throws Exception {
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    return store;
  }

  static X509Certificate[] parse(JsonNode list) throws Exception {
    var factory = CertificateFactory.getInstance("X.509");
    var chain = new X509Certificate[list.size()];
    for (int at = 0; at < chain.length; at++) {
      chain[at] = (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(list.get(at).binaryValue()));
    }
    return chain;
  }

  public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) { judgeAll("client", type, engine); }
  public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) { judgeAll("server", type, engine); }
  public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) { throw new IllegalStateException(); }
  public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) { throw new IllegalStateException(); }
  public void checkClientTrusted(X509Certificate[] chain, String type) { throw new IllegalStateException(); }
  public void checkServerTrusted(X509Certificate[] chain, String type) { throw new IllegalStateException(); }
  public X509Certificate[] getAcceptedIssuers() { return new X509Certificate[0]; }
}
