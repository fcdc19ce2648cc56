import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/** Logs in at ADDRESS with Apache's client, and reads each PATH. Prints its name and the results. */
public class Client {
    public static void main(String[] args) throws Exception {
        var login = new CompletableFuture<KeeperState>();
        var client = new ZooKeeper(args[0], 60_000, event -> {
            if (event.getState() != KeeperState.SyncConnected) {
                login.complete(event.getState());
            }
        });
        if (login.get() != KeeperState.SaslAuthenticated) {
            System.out.println("refused");
            System.exit(0);
        }
        var results = new ArrayList<String>();
        client.whoAmI().stream().filter(id -> id.getAuthScheme().equals("sasl")).forEach(id -> results.add(id.getUser()));
        for (String path : List.of(args).subList(1, args.length)) {
            try {
                client.getData(path, false, null);
                results.add("allowed");
            } catch (KeeperException.NoAuthException e) {
                results.add("denied");
            }
        }
        System.out.println(String.join(" ", results));
        System.exit(0);
    }
}
