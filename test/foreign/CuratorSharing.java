import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryOneTime;

/** A holder for sharing_test.py. Argument: HOST:PORT. */
public class CuratorSharing {
  private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));

  private static void hold() throws Exception {
    System.out.println("holds");
    INPUT.readLine();
  }

  private static void lock(InterProcessMutex lock) throws Exception {
    lock.acquire();
    hold();
    lock.release();
  }

  private static void latch(CuratorFramework client, String path) throws Exception {
    try (LeaderLatch latch = new LeaderLatch(client, path)) {
      latch.start();
      latch.await();
      hold();
    }
  }

  private static void select(CuratorFramework client, String path) throws Exception {
    CountDownLatch done = new CountDownLatch(1);
    new LeaderSelector(client, path, new LeaderSelectorListenerAdapter() {
      public void takeLeadership(CuratorFramework unused) throws Exception {
        hold();
        done.countDown();
      }
    }).start();
    done.await();
  }

  public static void main(String[] arguments) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], 30000, 30000, new RetryOneTime(100));
    client.start();
    for (String line = INPUT.readLine(); line != null; line = INPUT.readLine()) {
      String path = line.split(" ")[0];
      switch (line.split(" ")[1]) {
        case "InterProcessMutex": lock(new InterProcessMutex(client, path)); break;
        case "InterProcessReadWriteLock": lock(new InterProcessReadWriteLock(client, path).writeLock()); break;
        case "reader": lock(new InterProcessReadWriteLock(client, path).readLock()); break;
        case "LeaderLatch": latch(client, path); break;
        case "LeaderSelector": select(client, path); break;
        default: throw new IllegalArgumentException(line);
      }
    }
  }
}
