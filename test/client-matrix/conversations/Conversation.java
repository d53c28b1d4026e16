import static org.apache.zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;
import static org.apache.zookeeper.CreateMode.PERSISTENT;
import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.List;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** The conversation of the matrix (see ../README.md), with Apache's Java client. */
public class Conversation {
    static final String HOME = System.getenv("MATRIX_HOME");
    static final String LARGE = "0123456789".repeat(100_000);

    static final BlockingQueue<String> events = new LinkedBlockingQueue<>();
    static final Watcher watcher = event -> {
        boolean isOfNode = event.getType() != Watcher.Event.EventType.None;
        if (isOfNode) events.add(event.getType() + " " + event.getPath());
    };

    static ZooKeeper zk;
    static long sessionId;

    public static void main(String[] args) throws Exception {
        configureSecurity();
        System.out.println("ready");

        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String step = input.nextLine();
            switch (step) {
                case "connect" -> connect();
                case "watches" -> watches();
                case "pipeline" -> pipeline();
                case "large-values" -> largeValues();
                case "multi" -> multi();
                case "set-watch" -> setWatch();
                case "reconnection" -> reconnection();
                case "lock" -> lock();
                case "close" -> zk.close();
                case "read-only" -> readOnly();
                default -> fail("there is no step " + step);
            }
            System.out.println("ok " + step);
        }
    }

    static void configureSecurity() {
        String secrets = System.getenv("MATRIX_SECRETS");
        if (isOn("MATRIX_TLS")) {
            String netty = "org.apache.zookeeper.ClientCnxnSocketNetty";
            System.setProperty("zookeeper.clientCnxnSocket", netty);
            System.setProperty("zookeeper.client.secure", "true");
            System.setProperty("zookeeper.ssl.keyStore.location", secrets + "/client.pem");
            System.setProperty("zookeeper.ssl.trustStore.location", secrets + "/authority.pem");
        }
        if (isOn("MATRIX_SASL")) {
            System.setProperty("java.security.auth.login.config", secrets + "/jaas.conf");

            // Newer releases refuse DIGEST-MD5 in FIPS mode, which is their default.
            System.setProperty("zookeeper.fips-mode", "false");
        }

        // Netty's threads would keep the program alive after an exception.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
    }

    static void connect() throws Exception {
        zk = openSession();
        expect(read(HOME), "home");
    }

    static void watches() throws Exception {
        zk.getChildren(HOME, watcher);
        String path = create("watched", "first");
        expect(events.take(), "NodeChildrenChanged " + HOME);

        for (int round = 0; round < 10; round++) {
            zk.getData(path, watcher, null);
            zk.setData(path, "again".getBytes(), -1);
            expect(events.take(), "NodeDataChanged " + path);
        }
    }

    static void pipeline() throws Exception {
        String path = create("pipeline", "");
        for (int number = 0; number < 200; number++) {
            byte[] value = String.valueOf(number).getBytes();
            zk.setData(path, value, -1, (code, node, context, stat) -> expect(code, 0), null);
            startRead(path);
        }
        for (int number = 0; number < 200; number++) expect(events.take(), String.valueOf(number));
    }

    static void largeValues() throws Exception {
        String path = create("large", LARGE);
        for (int round = 0; round < 3; round++) startRead(path);
        for (int round = 0; round < 3; round++) expect(events.take(), LARGE);
    }

    static void multi() throws Exception {
        String path = HOME + "/multi";
        zk.multi(List.of(
            Op.create(path, "created".getBytes(), OPEN_ACL_UNSAFE, PERSISTENT),
            Op.setData(path, "set".getBytes(), 0)));

        try {
            zk.multi(List.of(Op.delete(path, -1), Op.check(HOME, 7)));
            fail("a multi with a wrong version was accepted");
        } catch (KeeperException.BadVersionException expected) {
            expect(read(path), "set");
        }
    }

    static void setWatch() throws Exception {
        sessionId = zk.getSessionId();
        zk.getData(HOME + "/watched", watcher, null);
    }

    static void reconnection() throws Exception {
        expect(events.take(), "NodeDataChanged " + HOME + "/watched");
        expect(read(HOME + "/watched"), "changed");
        expect(zk.getSessionId(), sessionId);
    }

    static void lock() throws Exception {
        ZooKeeper rival = openSession();
        String prefix = create("lock", "") + "/n-";
        String held = zk.create(prefix, null, OPEN_ACL_UNSAFE, EPHEMERAL_SEQUENTIAL);
        String wanted = rival.create(prefix, null, OPEN_ACL_UNSAFE, EPHEMERAL_SEQUENTIAL);
        expect(wanted, prefix + "0000000001");
        expect(rival.exists(held, watcher).getEphemeralOwner(), zk.getSessionId());

        zk.delete(held, -1);
        expect(events.take(), "NodeDeleted " + held);
        rival.close();
    }

    static void readOnly() throws Exception {
        connect();
        expect(zk.getState(), ZooKeeper.States.CONNECTEDREADONLY);
        try {
            zk.setData(HOME, "refused".getBytes(), -1);
            fail("a write was accepted");
        } catch (KeeperException.NotReadOnlyException expected) {
            expect(read(HOME + "/large"), LARGE);
        }
    }

    static ZooKeeper openSession() throws Exception {
        String server = System.getenv("MATRIX_SERVER");
        return new ZooKeeper(server, 30_000, event -> {}, isOn("MATRIX_READ_ONLY"));
    }

    static String create(String name, String value) throws Exception {
        return zk.create(HOME + "/" + name, value.getBytes(), OPEN_ACL_UNSAFE, PERSISTENT);
    }

    static String read(String path) throws Exception {
        return new String(zk.getData(path, false, null));
    }

    /** Sends a read, whose value will be added to the events. */
    static void startRead(String path) {
        zk.getData(path, false, (code, node, context, data, stat) -> {
            expect(code, 0);
            events.add(new String(data));
        }, null);
    }

    static boolean isOn(String variable) {
        return System.getenv(variable).equals("yes");
    }

    static void expect(Object actual, Object expected) {
        if (actual.equals(expected)) return;
        fail(String.format("expected %.100s, but got %.100s", expected, actual));
    }

    static void fail(String why) {
        System.out.println(why);
        System.exit(1);
    }
}
