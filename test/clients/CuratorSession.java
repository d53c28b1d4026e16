import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/**
 * Curator's part of curator.test.ts. It prints each completed step, and continues after it has
 * received a line.
 */
public class CuratorSession {
  static final Scanner input = new Scanner(System.in);

  static void say(Object text) {
    System.out.println(text);
    System.out.flush();
  }

  public static void main(String[] args) throws Exception {
    CuratorFramework client =
        CuratorFrameworkFactory.newClient(args[0], 10000, 10000, new RetryNTimes(10, 100));
    client.start();

    InterProcessMutex mutex = new InterProcessMutex(client, "/lock");
    mutex.acquire();
    say("holds the lock");
    input.nextLine();
    mutex.release();
    mutex.acquire();
    say("holds the lock again");
    mutex.release();

    InterProcessReadWriteLock lock = new InterProcessReadWriteLock(client, "/rw");
    lock.readLock().acquire();
    say("reads");
    input.nextLine();
    lock.readLock().release();
    lock.writeLock().acquire();
    say("writes");
    lock.writeLock().release();

    InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, "/permits", 1);
    Lease lease = semaphore.acquire();
    say("has the permit");
    input.nextLine();
    semaphore.returnLease(lease);
    semaphore.acquire();
    say("has the permit again");

    DistributedAtomicLong count =
        new DistributedAtomicLong(client, "/count", new RetryNTimes(5, 10));
    say("counts " + count.add(5L).postValue());

    LeaderLatch latch = new LeaderLatch(client, "/latch", "curator");
    latch.start();
    latch.await();
    say("leads");

    DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, "/barrier", 2);
    barrier.enter();
    say("entered");
    barrier.leave();
    say("left");

    SimpleDistributedQueue queue = new SimpleDistributedQueue(client, "/queue");
    say("took " + new String(queue.take()));
    queue.offer("from Curator".getBytes());

    ServiceDiscovery<Void> discovery =
        ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath("/services").build();
    discovery.start();
    for (ServiceInstance<Void> instance : discovery.queryForInstances("web")) {
      say("found " + instance.getAddress() + ":" + instance.getPort());
    }
    discovery.registerService(
        ServiceInstance.<Void>builder().name("api").address("10.0.0.9").port(99).build());
    say("registered");
    input.nextLine();
    client.close();
    say("end");
  }
}
