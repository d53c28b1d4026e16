import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/** Curator's part of contention.test.ts. For each line "ROLE PATH ROUNDS" it starts a member. */
public class CuratorRivals {
  static CuratorFramework client;

  static void log(String path, String entry) throws Exception {
    client.create()
        .withMode(CreateMode.PERSISTENT_SEQUENTIAL)
        .forPath(path + "-log/" + entry + " ");
  }

  static void work(String path, String role) throws Exception {
    log(path, "begin " + role);
    log(path, "end " + role);
  }

  static void hold(InterProcessLock lock, String path, String role) throws Exception {
    lock.acquire();
    work(path, role);
    lock.release();
  }

  static void play(String role, String path, int round) throws Exception {
    switch (role) {
      case "lock" -> hold(new InterProcessMutex(client, path), path, role);
      case "read" -> hold(new InterProcessReadWriteLock(client, path).readLock(), path, role);
      case "write" -> hold(new InterProcessReadWriteLock(client, path).writeLock(), path, role);
      case "permit" -> {
        try (Lease lease = new InterProcessSemaphoreV2(client, path, 2).acquire()) {
          work(path, role);
        }
      }
      case "LeaderLatch" -> {
        try (LeaderLatch latch = new LeaderLatch(client, path)) {
          latch.start();
          latch.await();
          work(path, role);
        }
      }
      case "LeaderSelector" -> {
        CountDownLatch led = new CountDownLatch(1);
        new LeaderSelector(client, path, new LeaderSelectorListenerAdapter() {
          public void takeLeadership(CuratorFramework same) throws Exception {
            work(path, role);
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
      new Thread(() -> {
        try {
          for (int round = 0; round < Integer.parseInt(words[2]); round++) {
            play(words[0], words[1], round);
          }
          System.out.println("finished");
        } catch (Exception error) {
          error.printStackTrace();
        }
      }).start();
    }
  }
}
