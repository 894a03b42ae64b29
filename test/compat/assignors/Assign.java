import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.apache.kafka.coordinator.group.assignor.*;
import org.apache.kafka.coordinator.group.generated.*;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.TargetAssignmentBuilder.*;
import org.apache.kafka.coordinator.group.modern.consumer.*;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupMember;
import org.apache.kafka.coordinator.group.streams.*;
import org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor;
import org.apache.kafka.coordinator.group.streams.topics.*;
import org.apache.kafka.coordinator.group.util.OverlayMap;
import org.apache.kafka.timeline.*;

/**
 * Reads one group per line as JSON (see cases.ts), and prints the target records that Kafka writes for it. It calls the
 * assignors through the coordinator's builders and with the coordinator's collections, because their order matters.
 */
public class Assign {
    record Topic(String name, Uuid id, int partitionCount) implements CoordinatorMetadataImage.TopicMetadata {
        public List<String> partitionRacks(int partition) { return List.of(); }
    }

    record Image(Map<String, Topic> byName, Map<Uuid, Topic> byId) implements CoordinatorMetadataImage {
        public Set<Uuid> topicIds() { return byId.keySet(); }
        public Set<String> topicNames() { return byName.keySet(); }
        public Optional<TopicMetadata> topicMetadata(String name) { return Optional.ofNullable(byName.get(name)); }
        public Optional<TopicMetadata> topicMetadata(Uuid id) { return Optional.ofNullable(byId.get(id)); }
        public CoordinatorMetadataDelta emptyDelta() { return CoordinatorMetadataDelta.EMPTY; }
        public long version() { return 0; }
        public boolean isEmpty() { return byId.isEmpty(); }
    }

    /** Assigns the latest group. An empty request asks how many milliseconds that takes. */
    static Supplier<List<CoordinatorRecord>> latest;

    public static void main(String[] args) throws IOException {
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = input.readLine()) != null; ) {
            JsonNode request = json.readTree(line);
            output.println(json.writeValueAsString(
                request.isEmpty() ? timeLatest() : request.has("operations") ? hashMap(request) : assign(request)));
        }
    }

    static Object hashMap(JsonNode request) {
        var map = new HashMap<Object, Boolean>(request.get("capacity").asInt());
        for (JsonNode operation : request.get("operations")) {
            Object key = operation.get(1).isTextual() ? operation.get(1).asText() : (Object) operation.get(1).asInt();
            switch (operation.get(0).asText()) {
                case "add" -> map.put(key, true);
                case "addFirst" -> map.computeIfAbsent(key, absent -> true);
                default -> map.remove(key);
            }
        }
        return Map.of("result", map.keySet());
    }

    static Object assign(JsonNode request) {
        String assignor = request.get("assignor").asText();
        latest = assignor.equals("sticky") ? tasks(request.get("group")) : partitions(assignor, request.get("group"));
        List<CoordinatorRecord> records;
        try {
            records = latest.get();
        } catch (RuntimeException error) {
            return Map.of("error", error.toString());
        }
        return Map.of("result", list(records.subList(0, records.size() - 1), Assign::describe));
    }

    static Object timeLatest() {
        long start = System.nanoTime();
        latest.get();
        return (System.nanoTime() - start) / 1e6;
    }

    static Supplier<List<CoordinatorRecord>> partitions(String assignor, JsonNode group) {
        var image = new Image(new HashMap<>(), new HashMap<>());
        for (JsonNode node : group.get("topics")) {
            var topic = new Topic(node.get("name").asText(), uuid(node.get("id")), node.get("partitionCount").asInt());
            image.byName.put(topic.name, topic);
            image.byId.put(topic.id, topic);
        }
        var targets = new HashMap<String, Assignment>();
        var owners = new HashMap<Uuid, Map<Integer, String>>();
        var expressions = new HashMap<String, ResolvedRegularExpression>();
        for (JsonNode member : group.get("members")) {
            var target = assignment(member.get("assignment"));
            targets.put(id(member), target);
            target.partitions().forEach((topic, partitions) ->
                partitions.forEach(index -> owners.computeIfAbsent(topic, absent -> new HashMap<>()).put(index, id(member))));
            var names = new HashSet<>(list(member.path("regexTopicNames"), JsonNode::asText));
            expressions.put(id(member), new ResolvedRegularExpression(names, 0, 0));
        }
        var builder = assignor.equals("simple")
            ? new ShareTargetAssignmentBuilder("group", 1, new SimpleAssignor())
                .withTopicAssignablePartitionsMap(assignment(group.get("assignable")).partitions())
                .withMembers(members(group, member -> new ShareGroupMember.Builder(id(member))
                    .setSubscribedTopicNames(list(member.get("topicNames"), JsonNode::asText))
                    .build()))
            : new ConsumerTargetAssignmentBuilder("group", 1, assignor.equals("range") ? new RangeAssignor() : new UniformAssignor())
                .withResolvedRegularExpressions(expressions)
                .withMembers(members(group, member -> new ConsumerGroupMember.Builder(id(member))
                    .setInstanceId(member.path("instanceId").textValue())
                    .setSubscribedTopicNames(list(member.get("topicNames"), JsonNode::asText))
                    .setSubscribedTopicRegex(member.has("regexTopicNames") ? id(member) : "")
                    .build()));
        builder.withTime(Time.SYSTEM);
        builder.withSubscriptionType(group.get("homogeneous").asBoolean() ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS);
        builder.withTargetAssignment(targets);
        builder.withInvertedTargetAssignment(owners);
        builder.withMetadataImage(image);
        return () -> builder.build().records();
    }

    static Supplier<List<CoordinatorRecord>> tasks(JsonNode group) {
        var changelogs = Map.of("changelog", new ConfiguredInternalTopic("changelog", 1, Optional.empty(), Map.of()));
        var subtopologies = new TreeMap<String, ConfiguredSubtopology>();
        for (JsonNode node : group.get("subtopologies")) {
            subtopologies.put(node.get("id").asText(), new ConfiguredSubtopology(
                node.get("taskCount").asInt(), Set.of(), Map.of(), Set.of(), node.get("stateful").asBoolean() ? changelogs : Map.of()));
        }
        var targets = new HashMap<String, TasksTuple>();
        var offsets = new HashMap<String, MemberTaskOffsets>();
        for (JsonNode member : group.get("members")) {
            JsonNode target = member.get("target");
            if (target != null) targets.put(id(member), new TasksTuple(sets(target.get("active")), sets(target.get("standby")), sets(target.get("warmup"))));
            var sums = map(member.path("taskOffsets"), JsonNode::asText, node -> map(node, JsonNode::asInt, JsonNode::asLong));
            offsets.put(id(member), new MemberTaskOffsets(sums, Map.of()));
        }
        var configs = Map.of("num.standby.replicas", group.get("standbyReplicas").asText());
        var builder = new TargetAssignmentBuilder("group", 1, new StickyTaskAssignor(), configs)
            .withTime(Time.SYSTEM)
            .withTopology(new ConfiguredTopology(0, 0, Optional.of(subtopologies), Map.of(), Optional.empty()))
            .withTargetAssignment(targets)
            .withTaskOffsets(offsets)
            .withMembers(members(group, member -> StreamsGroupMember.Builder.withDefaults(id(member))
                .setProcessId(member.get("processId").asText())
                .setAssignedTasks(new TasksTupleWithEpochs(
                    map(member.at("/assigned/active"), JsonNode::asText, Assign::withEpochs), sets(member.at("/assigned/standby")), Map.of()))
                .build()));
        return () -> builder.build().records();
    }

    /** Replays the history of the group: each member has two records, and some members have left. */
    static <M> Map<String, M> members(JsonNode group, Function<JsonNode, M> read) {
        var stored = new TimelineHashMap<String, M>(new SnapshotRegistry(new LogContext()), 0);
        var view = new OverlayMap<>(stored);
        M member = null;
        for (JsonNode node : group.get("members")) {
            member = read.apply(node);
            if (id(node).equals(group.path("joiningMemberId").textValue())) view.put(id(node), member);
            else for (int i = 0; i < 2; i++) stored.put(id(node), member);
        }
        int left = member == null ? 0 : group.path("memberCountMax").asInt() - stored.size();
        for (int i = 0; i < 2 * left; i++) stored.put("left " + i / 2, member);
        for (int i = 0; i < left; i++) stored.remove("left " + i);
        return view;
    }

    static Object describe(CoordinatorRecord record) {
        if (record.value().message() instanceof ConsumerGroupTargetAssignmentMemberValue value) {
            return List.of(((ConsumerGroupTargetAssignmentMemberKey) record.key()).memberId(),
                list(value.topicPartitions(), topic -> List.of(topic.topicId().toString(), topic.partitions())));
        }
        if (record.value().message() instanceof ShareGroupTargetAssignmentMemberValue value) {
            return List.of(((ShareGroupTargetAssignmentMemberKey) record.key()).memberId(),
                list(value.topicPartitions(), topic -> List.of(topic.topicId().toString(), topic.partitions())));
        }
        var value = (StreamsGroupTargetAssignmentMemberValue) record.value().message();
        var roles = new TreeMap<String, Object>();
        Map.of("active", value.activeTasks(), "standby", value.standbyTasks(), "warmup", value.warmupTasks())
            .forEach((role, tasks) -> roles.put(role, list(tasks, ids -> List.of(ids.subtopologyId(), ids.partitions()))));
        return List.of(((StreamsGroupTargetAssignmentMemberKey) record.key()).memberId(), roles);
    }

    static Assignment assignment(JsonNode entries) {
        return Assignment.fromRecord(new ConsumerGroupTargetAssignmentMemberValue().setTopicPartitions(list(entries, entry ->
            new ConsumerGroupTargetAssignmentMemberValue.TopicPartition()
                .setTopicId(uuid(entry.get(0)))
                .setPartitions(list(entry.get(1), JsonNode::asInt)))));
    }

    static String id(JsonNode member) { return member.get("memberId").asText(); }

    static Uuid uuid(JsonNode node) { return Uuid.fromString(node.asText()); }

    static Map<Integer, Integer> withEpochs(JsonNode partitions) {
        var epochs = new HashMap<Integer, Integer>();
        for (JsonNode partition : partitions) epochs.put(partition.asInt(), 1);
        return epochs;
    }

    static Map<String, Set<Integer>> sets(JsonNode entries) {
        return map(entries, JsonNode::asText, node -> new HashSet<>(list(node, JsonNode::asInt)));
    }

    static <K, V> Map<K, V> map(JsonNode entries, Function<JsonNode, K> key, Function<JsonNode, V> value) {
        var map = new HashMap<K, V>();
        for (JsonNode entry : entries) map.put(key.apply(entry.get(0)), value.apply(entry.get(1)));
        return map;
    }

    static <A, B> List<B> list(Iterable<A> items, Function<A, B> convert) {
        var list = new ArrayList<B>();
        for (A item : items) list.add(convert.apply(item));
        return list;
    }
}
