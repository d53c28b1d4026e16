import java.lang.reflect.Field;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.*;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/**
 * Curator's part of contention.test.ts. For each line "ROLE PATH ROUNDS [NAME]" it starts a member.
 * A member with a name works until the test opens the barrier of that name.
 */
public class CuratorRivals {
  static CuratorFramework client;

  static void log(String path, String entry) throws Exception {
    client.create()
        .withMode(CreateMode.PERSISTENT_SEQUENTIAL)
        .forPath(path + "-log/" + entry + " ");
  }

  static void work(String path, String name) throws Exception {
    log(path, "begin " + name);
    new DistributedBarrier(client, path + "-gate-" + name).waitOnBarrier();
    log(path, "end " + name);
  }

  static void hold(InterProcessLock lock, String path, String name) throws Exception {
    lock.acquire();
    work(path, name);
    lock.release();
  }

  /**
   * Waits until Curator has handled all events so far. A member of a double barrier that gets the
   * event for `ready` only while it leaves can get out early, also among Curator's members alone.
   */
  static void awaitEvents() throws Exception {
    CountDownLatch handled = new CountDownLatch(1);
    client.checkExists()
        .inBackground((same, event) -> client.runSafe(handled::countDown))
        .forPath("/");
    handled.await();
  }

  static void play(String role, String path, int round, String name) throws Exception {
    switch (role) {
      case "lock" -> hold(new InterProcessMutex(client, path), path, name);
      case "locks" ->
          hold(new InterProcessMultiLock(client, List.of(path + "/a", path + "/b")), path, name);
      case "read" -> hold(new InterProcessReadWriteLock(client, path).readLock(), path, name);
      case "write" -> hold(new InterProcessReadWriteLock(client, path).writeLock(), path, name);
      case "permit" -> {
        try (Lease lease = new InterProcessSemaphoreV2(client, path, 2).acquire()) {
          work(path, name);
        }
      }
      case "LeaderLatch" -> {
        try (LeaderLatch latch = new LeaderLatch(client, path)) {
          latch.start();
          latch.await();
          work(path, name);
        }
      }
      case "LeaderSelector" -> {
        CountDownLatch led = new CountDownLatch(1);
        new LeaderSelector(client, path, new LeaderSelectorListenerAdapter() {
          public void takeLeadership(CuratorFramework same) throws Exception {
            work(path, name);
            led.countDown();
          }
        }).start();
        led.await();
      }
      case "count" -> {
        DistributedAtomicLong count =
            new DistributedAtomicLong(client, path, new RetryNTimes(10000, 0));
        log(path, "got " + count.increment().postValue());
      }
      case "SharedCount" -> {
        try (SharedCount count = new SharedCount(client, path, 0)) {
          count.start();
          VersionedValue<Integer> seen = count.getVersionedValue();
          while (!count.trySetCount(seen, seen.getValue() + 1)) seen = count.getVersionedValue();
          log(path, "got " + (seen.getValue() + 1));
        }
      }
      case "take" ->
          log(path, "got " + new String(new SimpleDistributedQueue(client, path).take()));
      case "barrier" -> {
        DistributedDoubleBarrier barrier =
            new DistributedDoubleBarrier(client, path + "/" + round, 4);
        log(path, "arrive " + round);
        barrier.enter();
        log(path, "enter " + round);
        barrier.leave();
      }
      case "member" -> {
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, 3);
        Field ourPath = DistributedDoubleBarrier.class.getDeclaredField("ourPath");
        ourPath.setAccessible(true);
        ourPath.set(barrier, path + "/" + name);

        barrier.enter();
        awaitEvents();
        work(path, name);
        barrier.leave();
        log(path, "leave " + name);
      }
      default -> throw new IllegalArgumentException(role);
    }
  }

  public static void main(String[] args) throws Exception {
    client = CuratorFrameworkFactory.newClient(args[0], 30000, 30000, new RetryNTimes(10, 100));
    client.start();
    client.blockUntilConnected();
    System.out.println("ready");

    for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
      String[] words = input.nextLine().split(" ");
      boolean hasName = words.length > 3;
      new Thread(() -> {
        try {
          for (int round = 0; round < Integer.parseInt(words[2]); round++) {
            play(words[0], words[1], round, hasName ? words[3] : words[0]);
          }
          if (!hasName) System.out.println("finished");
        } catch (Exception error) {
          error.printStackTrace();
        }
      }).start();
    }
  }
}
