import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;

/** Uses Curator's recipes from several clients, until it is stopped. It checks nothing itself. */
public class CuratorRecipes {
  interface Step {
    void take(CuratorFramework client) throws Exception;
  }

  static CuratorFramework connect() {
    CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .connectString(System.getenv("ZOOKEEPER_CONNECT"))
            .namespace("curator")
            .sessionTimeoutMs(4000)
            .connectionTimeoutMs(2000)
            .retryPolicy(new RetryNTimes(3, 100))
            .build();
    client.start();
    return client;
  }

  static void count(CuratorFramework client) throws Exception {
    new DistributedAtomicLong(client, "/counter", new RetryNTimes(3, 10)).increment();
  }

  static void countUnderLock(CuratorFramework client) throws Exception {
    InterProcessLock lock = new InterProcessReadWriteLock(client, "/lock").writeLock();
    if (!lock.acquire(1, TimeUnit.SECONDS)) return;
    try {
      count(client);
    } finally {
      lock.release();
    }
  }

  static void lead(CuratorFramework client) throws Exception {
    try (LeaderLatch latch = new LeaderLatch(client, "/latch")) {
      latch.start();
      latch.await(1, TimeUnit.SECONDS);
    }
  }

  static void useQueue(CuratorFramework client) throws Exception {
    SimpleDistributedQueue queue = new SimpleDistributedQueue(client, "/queue");
    queue.offer("item".getBytes());
    queue.poll(100, TimeUnit.MILLISECONDS);
  }

  /** The requests that no recipe sends. */
  static void useNewerRequests(CuratorFramework client) throws Exception {
    client.create()
        .withTtl(200)
        .creatingParentContainersIfNeeded()
        .withMode(CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL)
        .forPath("/fleeting/node-");

    ZooKeeper zk = client.getZookeeperClient().getZooKeeper();
    zk.multi(List.of(Op.getData("/curator/counter"), Op.getChildren("/curator/queue")));
    zk.getAllChildrenNumber("/curator");
    zk.getEphemerals("/curator");
    Thread.sleep(100);
  }

  static void repeat(Step step, CuratorFramework client) {
    while (true) {
      try {
        Thread.sleep(20);
        step.take(client);
      } catch (Exception expectedUnderFaults) {
        // The history has the error.
      }
    }
  }

  public static void main(String[] args) throws Exception {
    CuratorFramework observer = connect();
    CuratorCache.build(observer, "/queue").start();
    new TreeCache(observer, "/latch").start();

    List<Step> steps =
        List.of(
            CuratorRecipes::count,
            CuratorRecipes::countUnderLock,
            CuratorRecipes::lead,
            CuratorRecipes::useQueue,
            CuratorRecipes::useNewerRequests);
    for (CuratorFramework client : List.of(connect(), connect())) {
      for (Step step : steps) new Thread(() -> repeat(step, client)).start();
    }
    System.out.println("Curator is at work");
  }
}
