import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;

/**
 * Uses Curator's recipes again and again, like an application that leaves all recovery to Curator.
 *
 * <p>Each line of input, "GROUP SERVERS", starts the recipes in a new session. Each line of output is "GROUP RECIPE" for
 * a completed round, or "GROUP RECIPE ERROR" for the exception that has ended the recipe.
 */
public class Recipes {
    static final int SESSION_MS = 30_000;
    static final int PAUSE_MS = 400;

    interface Round {
        void run(CuratorFramework client, String path) throws Exception;
    }

    public static void main(String[] none) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            var client = connect(words[1]);
            repeat(client, words[0], "LeaderLatch", Recipes::lead);
            repeat(client, words[0], "InterProcessMutex", Recipes::lock);
            repeat(client, words[0], "ServiceDiscovery", Recipes::register);
        }
        System.exit(0);
    }

    static CuratorFramework connect(String servers) {
        var client = CuratorFrameworkFactory.builder()
                .connectString(servers)
                .sessionTimeoutMs(SESSION_MS)
                .retryPolicy(new RetryForever(200))
                .ensembleTracker(false)
                .zookeeperFactory((hosts, timeout, watcher, readOnly) ->
                        new ZooKeeper(hosts, timeout, watcher, readOnly, new InOrder(hosts)))
                .build();
        client.start();
        return client;
    }

    static void repeat(CuratorFramework client, String group, String recipe, Round round) {
        new Thread(() -> {
            try {
                while (true) {
                    round.run(client, "/" + group + "/" + recipe);
                    System.out.println(group + " " + recipe);
                }
            } catch (Exception error) {
                error.printStackTrace();
                System.out.println(group + " " + recipe + " " + error.getClass().getSimpleName());
            }
        }).start();
    }

    static void lead(CuratorFramework client, String path) throws Exception {
        try (var latch = new LeaderLatch(client, path)) {
            latch.start();
            latch.await();
            Thread.sleep(PAUSE_MS);
        }
    }

    static void lock(CuratorFramework client, String path) throws Exception {
        var mutex = new InterProcessMutex(client, path);
        mutex.acquire();
        Thread.sleep(PAUSE_MS);
        mutex.release();
    }

    static void register(CuratorFramework client, String path) throws Exception {
        var me = ServiceInstance.<String>builder().name("api").address("127.0.0.1").port(1).build();
        var builder = ServiceDiscoveryBuilder.builder(String.class).client(client).basePath(path).thisInstance(me);
        try (var discovery = builder.build()) {
            discovery.start();
            do {
                Thread.sleep(PAUSE_MS);
            } while (discovery.queryForInstance("api", me.getId()) == null);
        }
    }

    /** Tries the servers in the given order, so that a session begins on the short server. */
    static class InOrder implements HostProvider {
        final List<InetSocketAddress> servers;
        int tried;

        InOrder(String hosts) {
            servers = new ConnectStringParser(hosts).getServerAddresses();
        }

        public int size() {
            return servers.size();
        }

        public InetSocketAddress next(long spinDelay) {
            var server = servers.get(tried++ % servers.size());
            return new InetSocketAddress(server.getHostString(), server.getPort());
        }

        public void onConnected() {}

        public boolean updateServerList(Collection<InetSocketAddress> all, InetSocketAddress current) {
            return false;
        }
    }
}
