// The same with Curator's CuratorCache. Usage: CacheBench HOSTS PATH

import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.retry.RetryForever;

class CacheBench {
    static long residentKb() throws Exception {
        for (String line : java.nio.file.Files.readAllLines(java.nio.file.Path.of("/proc/self/status"))) {
            if (line.startsWith("VmRSS:")) return Long.parseLong(line.replaceAll("[^0-9]", ""));
        }
        return 0;
    }

    static long liveKb() {
        for (int i = 0; i < 3; ++i) System.gc();
        Runtime all = Runtime.getRuntime();
        return (all.totalMemory() - all.freeMemory()) / 1024;
    }

    public static void main(String[] words) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(words[0], 30000, 15000, new RetryForever(100));
        client.start();
        client.blockUntilConnected();
        long live = liveKb();
        long resident = residentKb();
        long began = System.nanoTime();
        CountDownLatch complete = new CountDownLatch(1);
        CuratorCache cache = CuratorCache.build(client, words[1]);
        cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(complete::countDown).build());
        cache.start();
        complete.await();
        double seconds = (System.nanoTime() - began) / 1e9;
        live = liveKb() - live;
        System.out.printf("{\"seconds\": %.3f, \"nodes\": %d, \"resident_kb\": %d, \"live_kb\": %d}%n", seconds, cache.size(),
                          residentKb() - resident, live);
        System.in.read();
        System.exit(0);
    }
}
