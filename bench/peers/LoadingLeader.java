// The counterpart of loading_leader.cpp, with LeaderLatch and CuratorCache.

import java.util.Locale;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryForever;

class LoadingLeader {
    static void load(String hosts, String election, String tree, int limitSeconds) throws Exception {
        // The ensemble tracker could replace the proxies' addresses with those of the servers.
        try (CuratorFramework client = CuratorFrameworkFactory.builder().connectString(hosts).ensembleTracker(false)
                 .sessionTimeoutMs(20000).retryPolicy(new RetryForever(100)).build();
             LeaderLatch latch = new LeaderLatch(client, election)) {
            AtomicBoolean interrupted = new AtomicBoolean();
            latch.addListener(new LeaderLatchListener() {
                public void isLeader() {}
                public void notLeader() { interrupted.set(true); }
            });
            client.start();
            latch.start();
            if (!latch.await(1, TimeUnit.MINUTES)) throw new IllegalStateException("not elected within a minute");

            long began = System.nanoTime();
            try (CuratorCache cache = CuratorCache.build(client, tree)) {
                CountDownLatch complete = new CountDownLatch(1);
                cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(complete::countDown).build());
                cache.start();
                boolean loaded = complete.await(limitSeconds, TimeUnit.SECONDS);
                System.out.printf(Locale.ROOT, "{\"seconds\": %.3f, \"znodes\": %d, \"interrupted\": %b, \"leads\": %b}%n",
                                  (System.nanoTime() - began) / 1e9, loaded ? cache.size() : 0, interrupted.get(), latch.hasLeadership());
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        Scanner input = new Scanner(System.in);
        while (input.hasNext()) load(input.next(), input.next(), input.next(), input.nextInt());
    }
}
