import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorage;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/** Kafka's LocalTieredStorage, whose first reads of segments take 0.8 s. It prints a line for each of them. */
public class SlowStore implements RemoteStorageManager {
    private final LocalTieredStorage store = new LocalTieredStorage();
    private final AtomicInteger slowReads = new AtomicInteger();

    public void configure(Map<String, ?> configs) {
        slowReads.set(Integer.parseInt(configs.get("slow.reads").toString()));
        store.configure(configs);
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        delay();
        return store.fetchLogSegment(segment, start);
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end)
            throws RemoteStorageException {
        delay();
        return store.fetchLogSegment(segment, start, end);
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return store.fetchIndex(segment, type);
    }

    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(
            RemoteLogSegmentMetadata segment, LogSegmentData data) throws RemoteStorageException {
        return store.copyLogSegmentData(segment, data);
    }

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        store.deleteLogSegmentData(segment);
    }

    public void close() {
        store.close();
    }

    private void delay() throws RemoteStorageException {
        if (slowReads.getAndDecrement() <= 0) return;
        System.out.println("slow remote read");
        try {
            Thread.sleep(800);
        } catch (InterruptedException error) {
            throw new RemoteStorageException(error);
        }
    }
}
