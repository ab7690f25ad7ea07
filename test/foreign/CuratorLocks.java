import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.Participant;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.retry.RetryOneTime;

/** Takes turns with others: see locks_test.py. Arguments: HOST:PORT JOURNAL. */
public class CuratorLocks {
  private static final int PATIENCE_S = 60;

  /** One who takes turns: what is held is a path, the node's; with the paths of all who take part. */
  private interface Contender {
    String acquire() throws Exception;
    void release() throws Exception;
    /** What the others have written into their nodes. */
    Collection<String> participants() throws Exception;
  }

  private static class Mutex extends InterProcessMutex {
    Mutex(CuratorFramework client, String path) { super(client, path); }
    String path() { return getLockPath(); }
  }

  private static Collection<String> dataOf(CuratorFramework client, Collection<String> nodes) {
    List<String> all = new ArrayList<>();
    for (String one : nodes) {
      try {
        all.add(new String(client.getData().forPath(one)));
      } catch (Exception gone) {
        // has had its turn
      }
    }
    return all;
  }

  private static Contender mutex(CuratorFramework client, String path) {
    Mutex lock = new Mutex(client, path);
    return new Contender() {
      public String acquire() throws Exception { return lock.acquire(PATIENCE_S, TimeUnit.SECONDS) ? lock.path() : null; }
      public void release() throws Exception { lock.release(); }
      public Collection<String> participants() throws Exception { return dataOf(client, lock.getParticipantNodes()); }
    };
  }

  private static Contender readerOrWriter(CuratorFramework client, String path, String way) {
    InterProcessReadWriteLock both = new InterProcessReadWriteLock(client, path);
    InterProcessMutex lock = way.equals("read") ? both.readLock() : both.writeLock();
    return new Contender() {
      public String acquire() throws Exception {
        if (!lock.acquire(PATIENCE_S, TimeUnit.SECONDS)) return null;
        // Its path is known to its own package alone; nobody but readers can be there with us.
        String kind = way.equals("read") ? "__READ__" : "__WRIT__";
        return client.getChildren().forPath(path).stream().filter(one -> one.contains(kind))
            .min((a, b) -> a.substring(a.length() - 10).compareTo(b.substring(b.length() - 10))).get();
      }
      public void release() throws Exception { lock.release(); }
      public Collection<String> participants() throws Exception { return dataOf(client, lock.getParticipantNodes()); }
    };
  }

  private static Contender permit(CuratorFramework client, String path) {
    InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, path, 2);
    return new Contender() {
      Lease lease;
      public String acquire() throws Exception {
        lease = semaphore.acquire(PATIENCE_S, TimeUnit.SECONDS);
        return lease == null ? null : lease.getNodeName();
      }
      public void release() { semaphore.returnLease(lease); }
      public Collection<String> participants() throws Exception {
        List<String> nodes = new ArrayList<>();
        for (String one : semaphore.getParticipantNodes()) nodes.add(path + "/leases/" + one);
        return dataOf(client, nodes);
      }
    };
  }

  private static Contender leader(CuratorFramework client, String path) {
    return new Contender() {
      LeaderLatch latch;
      public String acquire() throws Exception {
        latch = new LeaderLatch(client, path, "curator");
        latch.start();
        return latch.await(PATIENCE_S, TimeUnit.SECONDS) ? latch.getOurPath() : null;
      }
      public void release() throws Exception { latch.close(); }
      public Collection<String> participants() throws Exception {
        List<String> all = new ArrayList<>();
        for (Participant one : latch.getParticipants()) all.add(one.getId());
        return all;
      }
    };
  }

  private static Contender contender(CuratorFramework client, String path, String way) {
    switch (way) {
      case "mutex": return mutex(client, path);
      case "leader": return leader(client, path);
      case "permit": return permit(client, path);
      default: return readerOrWriter(client, path, way);
    }
  }

  private static void takeTurns(Contender one, String way, String name, int turns, Path journal, Set<String> seen)
      throws Exception {
    for (int i = 0; i < turns; ++i) {
      String node = one.acquire();
      if (node == null) throw new IllegalStateException("no turn");
      write(journal, "enter " + way + " " + name + " " + node);
      // The other players start during this first turn, which lasts until one of them has been seen.
      long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_S);
      while (!seen.contains("ours") && System.nanoTime() < deadline) seen.addAll(one.participants());
      write(journal, "leave " + way + " " + name);
      one.release();
    }
  }

  private static void write(Path journal, String line) throws Exception {
    Files.writeString(journal, line + "\n", StandardOpenOption.APPEND);
  }

  public static void main(String[] arguments) throws Exception {
    BufferedReader told = new BufferedReader(new InputStreamReader(System.in));
    for (String line = told.readLine(); line != null; line = told.readLine()) {
      String[] words = line.split(" "); // PATH TURNS WAY...
      Set<String> seen = new ConcurrentSkipListSet<>();
      CountDownLatch begin = new CountDownLatch(1);
      List<Thread> all = new ArrayList<>();
      for (int i = 2; i < words.length; ++i) {
        String way = words[i];
        String name = "curator-" + i;
        CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], 30000, 30000, new RetryOneTime(100));
        client.start();
        client.blockUntilConnected();
        all.add(new Thread(() -> {
          try {
            begin.await();
            takeTurns(contender(client, words[0], way), way, name, Integer.parseInt(words[1]), Path.of(arguments[1]), seen);
          } catch (Exception problem) {
            problem.printStackTrace();
            System.exit(1);
          }
          client.close();
        }));
      }
      for (Thread one : all) one.start();
      System.out.println("ready");
      told.readLine();
      begin.countDown();
      for (Thread one : all) one.join();
      System.out.println(seen.contains("ours") ? "done, beside ours" : "done");
    }
  }
}
