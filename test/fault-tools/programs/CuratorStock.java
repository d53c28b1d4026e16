import java.util.Arrays;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.KeeperException;

/**
 * One of Curator's own recipes, with default settings (docs/evidence/clients.md).
 *
 * <p>Usage: CuratorStock mutex|semaphore|latch|counter|cache
 */
public class CuratorStock {
  /** Curator alone waits for up to 15 s for a connection, and up to 15 s between two tries. */
  static final long PATIENCE_MS = 45_000;

  static volatile long lastRoundMs = System.currentTimeMillis();
  static CuratorCache cache;

  public static void main(String[] args) throws Exception {
    CuratorFramework[] clients = {connect(), connect()};
    new Thread(CuratorStock::watchProgress).start();

    if (args[0].equals("cache")) {
      cache = CuratorCache.build(clients[1], "/config");
      cache.start();
    }

    for (int round = 0; ; round++) {
      try {
        playRound(args[0], clients[round % 2]);
        lastRoundMs = System.currentTimeMillis();
      } catch (KeeperException error) {
        System.out.println(error + "; going on");
      } catch (RuntimeException error) {
        error.printStackTrace();
        fail("The recipe has thrown " + error);
      }
      Thread.sleep(100);
    }
  }

  static void playRound(String recipe, CuratorFramework zk) throws Exception {
    switch (recipe) {
      case "mutex" -> {
        var mutex = new InterProcessMutex(zk, "/mutex");
        mutex.acquire();
        mutex.release();
      }
      case "semaphore" -> new InterProcessSemaphoreV2(zk, "/semaphore", 1).acquire().close();
      case "latch" -> {
        try (var latch = new LeaderLatch(zk, "/latch")) {
          latch.start();
          latch.await();
        }
      }
      case "counter" -> count(zk);
      case "cache" -> awaitInCache(zk);
      default -> fail("There is no recipe " + recipe);
    }
  }

  /** An increment that reports success must have added exactly one. */
  static void count(CuratorFramework zk) throws Exception {
    var path = "/counter-" + System.identityHashCode(zk);
    var counter = new DistributedAtomicLong(zk, path, new ExponentialBackoffRetry(1000, 3));

    long before = counter.get().postValue();
    var result = counter.increment();
    if (result.succeeded() && result.postValue() != before + 1) {
      fail("One increment has changed the counter from " + before + " to " + result.postValue());
    }
  }

  static void awaitInCache(CuratorFramework zk) throws Exception {
    byte[] value = String.valueOf(System.nanoTime()).getBytes();
    zk.create().orSetData().forPath("/config", value);
    while (cache.get("/config").filter(it -> Arrays.equals(it.getData(), value)).isEmpty()) {
      Thread.sleep(100);
    }
  }

  static CuratorFramework connect() {
    var retry = new ExponentialBackoffRetry(1000, 3);
    var zk = CuratorFrameworkFactory.newClient(System.getenv("ZOOKEEPER_CONNECT"), retry);
    zk.start();
    return zk;
  }

  static void watchProgress() {
    while (System.currentTimeMillis() - lastRoundMs < PATIENCE_MS) {
      java.util.concurrent.locks.LockSupport.parkNanos(100_000_000);
    }
    fail("No round has ended for " + PATIENCE_MS / 1000 + " s.");
  }

  static void fail(String why) {
    System.out.println(why);
    System.exit(1);
  }
}
