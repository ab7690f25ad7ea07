import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.*;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.*;
import org.apache.zookeeper.*;

/** Curator's side of bench/crowd, with the workloads of bench/crowds. Arguments: WORKLOAD FORM SIZE SERVER PROXY. */
public class CrowdBench {
  interface Work { void run(CuratorFramework client, int caller) throws Exception; }

  static final byte[] PAYLOAD = new byte[100];
  static final BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
  static final AtomicInteger failures = new AtomicInteger();
  static final List<CuratorFramework> clients = new ArrayList<>();
  static final List<Thread> threads = new ArrayList<>();
  static CuratorFramework direct;
  static String proxy;

  static CuratorFramework connect(String hosts) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(hosts, 300_000, 60_000, new ExponentialBackoffRetry(100, 3));
    client.start();
    client.blockUntilConnected();
    return client;
  }

  static void tell(String line) throws Exception {
    System.out.println(line);
    if (input.readLine() == null) System.exit(0);
  }

  static void start() throws Exception { tell("settle"); tell("reset"); }

  static void until(Callable<Boolean> condition) throws Exception { while (!condition.call()) Thread.sleep(5); }

  static void untilChildren(String path, int count) throws Exception {
    until(() -> direct.checkExists().forPath(path) != null && direct.checkExists().forPath(path).getNumChildren() == count);
  }

  /** Starts a thread for each client. */
  static void launch(int repeats, Work work) {
    CyclicBarrier together = new CyclicBarrier(clients.size());
    for (CuratorFramework client : clients) {
      int caller = clients.indexOf(client);
      threads.add(new Thread(() -> {
        for (int i = 0; i < repeats; i++) {
          try {
            if (i == 0) together.await();
            work.run(client, caller);
          } catch (Exception failed) {
            failures.incrementAndGet();
          }
        }
      }));
      threads.get(threads.size() - 1).start();
    }
  }

  static int all(int repeats, Work work) throws Exception {
    start();
    launch(repeats, work);
    return repeats * clients.size();
  }

  static DistributedQueue<byte[]> queue(CuratorFramework client, QueueConsumer<byte[]> consumer) throws Exception {
    DistributedQueue<byte[]> queue = QueueBuilder.builder(client, consumer, QueueBench.BYTES, "/queue").lockPath("/queue-locks")
        .putInBackground(false).buildQueue();
    queue.start();
    return queue;
  }

  static void fill(String prefix, byte[] data, int count) throws Exception {
    Op create = Op.create(prefix, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL);
    direct.getZookeeperClient().getZooKeeper().multi(Collections.nCopies(count, create));
  }

  static int feedWorkers(int tasks, long workMs) throws Exception {
    queue(direct, null).put(PAYLOAD);
    String first = "/queue/" + direct.getChildren().forPath("/queue").get(0);
    byte[] item = direct.getData().forPath(first);
    direct.delete().forPath(first);
    AtomicInteger begun = new AtomicInteger();
    for (CuratorFramework client : clients) {
      queue(client, new QueueConsumer<>() {
        public void consumeMessage(byte[] task) throws Exception { begun.incrementAndGet(); Thread.sleep(workMs); }
        public void stateChanged(CuratorFramework own, ConnectionState state) {}
      });
    }
    start();
    fill("/queue/queue-", item, tasks);
    long enough = System.nanoTime() + 10_000_000_000L;
    until(() -> begun.get() >= tasks || (begun.get() > clients.size() && System.nanoTime() > enough));
    return begun.get();
  }

  /** Returns the units of work. The caller waits for the threads. */
  static int run(String workload, int size) throws Exception {
    switch (workload) {
      case "mutex":
        return all(3, (client, i) -> { InterProcessMutex lock = new InterProcessMutex(client, "/lock"); lock.acquire(); lock.release(); });
      case "readers":
        InterProcessMutex writer = new InterProcessReadWriteLock(direct, "/lock").writeLock();
        writer.acquire();
        all(1, (client, i) -> new InterProcessReadWriteLock(client, "/lock").readLock().acquire());
        untilChildren("/lock", size + 1);
        tell("settle");
        writer.release();
        return size;
      case "free-permits":
        new InterProcessSemaphoreV2(direct, "/pool", size).acquire().close();
        return all(1, (client, i) -> new InterProcessSemaphoreV2(client, "/pool", size).acquire());
      case "released-permits":
        Collection<Lease> held = new InterProcessSemaphoreV2(direct, "/pool", size).acquire(size);
        launch(1, (client, i) -> new InterProcessSemaphoreV2(client, "/pool", size).acquire());
        untilChildren("/pool/locks", size);
        start();
        for (Lease lease : held) lease.close();
        return size;
      case "multi-lock":
        List<String> paths = new ArrayList<>();
        for (int i = 0; i < size; i++) paths.add(direct.create().creatingParentsIfNeeded().forPath("/locks/" + i));
        all(1, (client, i) -> new InterProcessMultiLock(client, paths).acquire());
        return size;
      case "barrier":
        new DistributedBarrier(direct, "/barrier").setBarrier();
        all(1, (client, i) -> new DistributedBarrier(client, "/barrier").waitOnBarrier());
        tell("settle");
        new DistributedBarrier(direct, "/barrier").removeBarrier();
        return size;
      case "double-barrier":
        return all(1, (client, i) -> {
          DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, "/barrier", size);
          if (!barrier.enter(30, TimeUnit.SECONDS) || !barrier.leave(30, TimeUnit.SECONDS)) throw new TimeoutException();
        });
      case "election":
        return all(1, (client, i) -> { try (LeaderLatch latch = new LeaderLatch(client, "/election")) { latch.start(); latch.await(); } });
      case "counter":
        direct.create().forPath("/counter", new byte[8]);
        return all(5, (client, i) -> {
          if (!new DistributedAtomicLong(client, "/counter", new BoundedExponentialBackoffRetry(10, 1000, 29)).increment().succeeded()) {
            throw new TimeoutException();
          }
        });
      case "members":
        List<CuratorCache> views = new ArrayList<>();
        for (int i = 0; i < 10; i++) views.add(CuratorCache.build(connect(proxy), "/group"));
        views.forEach(CuratorCache::start);
        all(1, (client, i) -> new PersistentNode(client, CreateMode.EPHEMERAL, false, "/group/" + i, PAYLOAD).start());
        for (CuratorCache view : views) until(() -> view.size() == size + 1);
        return size;
      case "producers":
        List<DistributedQueue<byte[]>> queues = new ArrayList<>();
        for (CuratorFramework client : clients) queues.add(queue(client, null));
        return all(5, (client, i) -> queues.get(i).put(PAYLOAD));
      case "workers":
        return feedWorkers(Math.min(Math.max(25 * size, 100), 1000), 20);
      case "burst":
        return feedWorkers(size, 3_600_000);
      case "tree-cache":
        for (int left = size - 1; left > 0; left -= 1000) {
          fill(direct.create().creatingParentsIfNeeded().forPath("/tree/" + left) + "/n", PAYLOAD, Math.min(left, 1000) - 1);
        }
        CuratorCache cache = CuratorCache.build(clients.get(0), "/tree");
        start();
        cache.start();
        until(() -> cache.size() == size);
        return size;
      default:
        throw new IllegalArgumentException(workload);
    }
  }

  public static void main(String[] words) {
    try {
      int size = Integer.parseInt(words[2]);
      direct = connect(words[3]);
      proxy = words[4];
      for (int i = words[1].equals("clients") ? size : 1; i > 0; i--) clients.add(connect(proxy));
      int units = run(words[0], size);
      for (Thread thread : threads) thread.join();
      tell("done " + units + " 0 0 " + failures + " ");
    } catch (Exception failed) {
      failed.printStackTrace();
    }
    System.exit(1);
  }
}
