import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.StringJoiner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.recipes.leader.Participant;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.KeeperException;

/**
 * A LeaderLatch candidate for failover_chaos.py and bench/failover. Arguments: HOSTS PATH ID SESSION_TIMEOUT_MS.
 *
 * <p>It joins the election at startup. It reads the commands leave, join, handoff (leave, then join) and participants from
 * standard input, and prints the events granted, token, ended and participants as JSON lines, with times on
 * CLOCK_MONOTONIC. It resigns and exits on SIGTERM and at the end of its input.
 */
public class CuratorCandidate {
  private final CuratorFramework client;
  private final String path;
  private final String id;
  private LeaderLatch latch;
  private boolean leads;

  private CuratorCandidate(CuratorFramework client, String path, String id) {
    this.client = client;
    this.path = path;
    this.id = id;
  }

  private static void print(String event, String fields) {
    long now = System.nanoTime();
    System.out.println("{\"event\":\"" + event + "\",\"at_ns\":" + now + fields + "}");
  }

  /** Returns false if the notification is late, or repeats the current state. */
  private synchronized boolean setLeads(LeaderLatch source, boolean value) {
    if (source != latch || leads == value) return false;
    leads = value;
    print(value ? "granted" : "ended", "");
    return true;
  }

  /** Prints the equivalent of a fencing token: the czxid of the leader's znode. */
  private void printToken(String znode) {
    try {
      client.checkExists().inBackground((unused, reply) -> {
        if (reply.getStat() != null) print("token", ",\"token\":" + reply.getStat().getCzxid());
      }).forPath(znode);
    } catch (Exception problem) {
      problem.printStackTrace();
    }
  }

  private void join() throws Exception {
    LeaderLatch created = new LeaderLatch(client, path, id);
    created.addListener(new LeaderLatchListener() {
      public void isLeader() {
        if (setLeads(created, true)) printToken(created.getOurPath());
      }

      public void notLeader() {
        setLeads(created, false);
      }
    });
    synchronized (this) {
      if (latch != null) return;
      latch = created;
    }
    created.start();
  }

  private void leave() throws Exception {
    LeaderLatch closing;
    synchronized (this) {
      closing = latch;
      setLeads(closing, false);
      latch = null;
    }
    if (closing != null) closing.close(); // outside of our lock, because the latch holds its own while it notifies
  }

  private void printParticipants() throws Exception {
    StringJoiner ids = new StringJoiner(",", ",\"ids\":[", "]");
    try {
      for (Participant one : new LeaderLatch(client, path).getParticipants()) ids.add('"' + one.getId() + '"');
    } catch (KeeperException.NoNodeException noCandidateYet) {
      // The list is empty.
    }
    print("participants", ids.toString());
  }

  private void shutDown() {
    try {
      leave();
    } catch (Exception problem) {
      problem.printStackTrace();
    }
    client.close();
  }

  public static void main(String[] arguments) throws Exception {
    int timeout = Integer.parseInt(arguments[3]);
    CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0]).ensembleTracker(false)
        .sessionTimeoutMs(timeout).connectionTimeoutMs(timeout).retryPolicy(new RetryForever(100)).build();
    client.start();
    client.blockUntilConnected();
    CuratorCandidate candidate = new CuratorCandidate(client, arguments[1], arguments[2]);
    Runtime.getRuntime().addShutdownHook(new Thread(candidate::shutDown));
    candidate.join();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String command = line.split(" ")[0];
      if (command.equals("leave") || command.equals("handoff")) candidate.leave();
      if (command.equals("join") || command.equals("handoff")) candidate.join();
      if (command.equals("participants")) candidate.printParticipants();
    }
    System.exit(0);
  }
}
