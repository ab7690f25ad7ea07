import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.transaction.CuratorOp;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;

/** Curator's side of bench/work-queue: a DistributedQueue with a lock path. Arguments: HOST:PORT PATH drain DEPTH SECONDS CLIENTS THREADS. */
public class QueueBench {
  static final QueueSerializer<byte[]> BYTES = new QueueSerializer<>() {
    public byte[] serialize(byte[] item) { return item; }
    public byte[] deserialize(byte[] bytes) { return bytes; }
  };

  /** Puts one item through the recipe, and copies its znode in transactions, which is faster. */
  static void fill(CuratorFramework client, String path, int depth) throws Exception {
    try (DistributedQueue<byte[]> queue = QueueBuilder.builder(client, null, BYTES, path).putInBackground(false).buildQueue()) {
      queue.start();
      queue.put(new byte[100]);
    }
    byte[] item = client.getData().forPath(path + "/" + client.getChildren().forPath(path).get(0));
    List<CuratorOp> creates = new ArrayList<>();
    for (int i = 1; i < depth; i++) {
      creates.add(client.transactionOp().create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(path + "/queue-", item));
      if (creates.size() < 500 && i < depth - 1) continue;
      client.transaction().forOperations(creates);
      creates = new ArrayList<>();
    }
  }

  static String drain(List<CuratorFramework> clients, String path, int depth, double seconds, int threads) throws Exception {
    AtomicInteger consumed = new AtomicInteger();
    QueueConsumer<byte[]> consumer = new QueueConsumer<>() {
      public void consumeMessage(byte[] item) { consumed.incrementAndGet(); }
      public void stateChanged(CuratorFramework client, ConnectionState state) {}
    };
    List<DistributedQueue<byte[]>> queues = new ArrayList<>();
    long began = System.nanoTime();
    for (CuratorFramework client : clients) {
      QueueBuilder<byte[]> builder = QueueBuilder.builder(client, consumer, BYTES, path).lockPath(path + "-locks");
      if (threads > 1) builder.executor(Executors.newFixedThreadPool(threads));
      queues.add(builder.buildQueue());
      queues.get(queues.size() - 1).start();
    }
    while (consumed.get() < depth && System.nanoTime() - began < seconds * 1e9) Thread.sleep(2);
    String result = "{\"tasks\": " + consumed.get() + ", \"seconds\": " + (System.nanoTime() - began) / 1e9 + "}";
    for (DistributedQueue<byte[]> queue : queues) queue.close();
    return result;
  }

  public static void main(String[] words) throws Exception {
    int depth = Integer.parseInt(words[3]), threads = Integer.parseInt(words[6]);
    double seconds = Double.parseDouble(words[4]);
    List<CuratorFramework> clients = new ArrayList<>();
    for (int i = 0; i < Integer.parseInt(words[5]); i++) {
      clients.add(CuratorFrameworkFactory.newClient(words[0], 30000, 30000, new ExponentialBackoffRetry(100, 3)));
      clients.get(i).start();
    }
    fill(clients.get(0), words[1] + "-warm-up", depth / 4);
    drain(clients, words[1] + "-warm-up", depth / 4, seconds / 2, threads);
    fill(clients.get(0), words[1], depth);
    System.out.println("READY");
    System.in.read();
    System.out.println(drain(clients, words[1], depth, seconds, threads));
    System.in.read();
    System.exit(0);
  }
}
