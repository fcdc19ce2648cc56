import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;

/** The client of counter.py, with Curator. Its arguments are the address of one server and the path of its counter. */
public class Counter {
    static final int SESSION_MS = 30_000;
    static final int PAUSE_MS = 5;
    static final int EVENT_SECONDS = 5;

    int answers, errors, disconnects, missedEvents, unansweredWrites;
    long longestWaitNanos;

    public static void main(String[] arguments) throws Exception {
        var counter = new Counter();
        var client = CuratorFrameworkFactory.builder()
                .connectString(arguments[0])
                .sessionTimeoutMs(SESSION_MS)
                .retryPolicy(new RetryNTimes(0, 0))
                .ensembleTracker(false)
                .build();
        client.getConnectionStateListenable().addListener((same, state) -> counter.onState(state.isConnected()));
        client.start();
        client.create().forPath(arguments[1]);

        var writer = new Thread(() -> counter.count(client, arguments[1]));
        writer.setDaemon(true);
        writer.start();

        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            System.out.println(counter.takeTally());
        }
        System.exit(0);
    }

    void count(CuratorFramework client, String path) {
        int version = 0;
        long began = 0;
        while (true) {
            try {
                Thread.sleep(PAUSE_MS);
                var events = new Semaphore(0);
                Watcher watcher = event -> events.release(event.getType() == Watcher.Event.EventType.NodeDataChanged ? 1 : 0);

                began = began == 0 ? System.nanoTime() : began;
                try {
                    client.checkExists().usingWatcher(watcher).forPath(path);
                    int next = client.setData().forPath(path).getVersion();
                    long wait = System.nanoTime() - began;
                    onAnswer(next - version - 1, wait, events.tryAcquire(EVENT_SECONDS, TimeUnit.SECONDS));
                    version = next;
                    began = 0;
                } catch (KeeperException error) {
                    onError();
                }
            } catch (Exception error) {
                error.printStackTrace();
                System.exit(1);
            }
        }
    }

    synchronized void onState(boolean isConnected) {
        disconnects += isConnected ? 0 : 1;
    }

    synchronized void onAnswer(int skippedVersions, long waitNanos, boolean hasEvent) {
        answers++;
        unansweredWrites += skippedVersions;
        missedEvents += hasEvent ? 0 : 1;
        longestWaitNanos = Math.max(longestWaitNanos, waitNanos);
    }

    synchronized void onError() {
        errors++;
    }

    synchronized String takeTally() {
        var line = "[%d, %d, %d, %d, %d, %d]"
                .formatted(answers, errors, disconnects, missedEvents, unansweredWrites, longestWaitNanos / 1000);
        answers = errors = disconnects = missedEvents = unansweredWrites = 0;
        longestWaitNanos = 0;
        return line;
    }
}
