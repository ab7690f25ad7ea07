import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/**
 * Takes an InterProcessMutex again and again, for reservation_chaos.py. Arguments: HOSTS PATH SESSION_TIMEOUT_MS COMMAND...
 *
 * <p>Each time it runs COMMAND, with the czxid of its znode in ZKR_FENCING_TOKEN.
 */
public class CuratorHolder extends InterProcessMutex {
  private CuratorHolder(CuratorFramework client, String path) {
    super(client, path);
  }

  public static void main(String[] arguments) throws Exception {
    int timeout = Integer.parseInt(arguments[2]);
    CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0]).ensembleTracker(false)
        .sessionTimeoutMs(timeout).connectionTimeoutMs(timeout).retryPolicy(new RetryForever(100)).build();
    client.start();
    CuratorHolder lock = new CuratorHolder(client, arguments[1]);
    ProcessBuilder command = new ProcessBuilder(java.util.Arrays.copyOfRange(arguments, 3, arguments.length)).inheritIO();
    while (true) {
      lock.acquire();
      long token = client.checkExists().forPath(lock.getLockPath()).getCzxid();
      command.environment().put("ZKR_FENCING_TOKEN", Long.toString(token));
      command.start().waitFor();
      lock.release();
    }
  }
}
