import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/** Opens one session over TLS with a SASL login. Usage: SecureSession ADDRESS */
public class SecureSession {
    public static void main(String[] args) throws Exception {
        CountDownLatch loggedIn = new CountDownLatch(1);
        ZooKeeper zk = new ZooKeeper(args[0], 10_000, event -> {
            if (event.getState() == KeeperState.SaslAuthenticated) loggedIn.countDown();
        });
        if (!loggedIn.await(30, TimeUnit.SECONDS)) throw new IllegalStateException("no login");
        List<String> schemes = zk.whoAmI().stream().map(info -> info.getAuthScheme()).toList();
        zk.close();
        System.out.println("ok " + schemes);
        System.exit(0);
    }
}
