import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.function.Function;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;

/** The drivers of Jedis and Lettuce: see ../matrix.test.ts. */
public class Driver {
  public static void main(String[] words) throws InterruptedException {
    if (words[0].equals("jedis")) {
      var cluster = new JedisCluster(new HostAndPort("127.0.0.1", Integer.parseInt(words[1])));
      run("jedis", cluster::set, cluster::get);
    } else {
      var client = RedisClusterClient.create("redis://127.0.0.1:" + words[1] + "?timeout=5s");
      // Without this Lettuce never asks for the layout again.
      var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(2));
      client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh.build()).build());
      var commands = client.connect().sync();
      run("lettuce", commands::set, commands::get);
    }
  }

  static void run(String name, BiConsumer<String, String> set, Function<String, String> get)
      throws InterruptedException {
    for (int round = 0; ; round++) {
      String line = "ok";
      try {
        for (int n = 0; n < 20; n++) {
          set.accept("{" + n + "}" + name, "" + round);
          if (!("" + round).equals(get.apply("{" + n + "}" + name))) line = "wrong";
        }
      } catch (RuntimeException error) {
        line = "error " + error;
      }
      System.out.println(line);
      Thread.sleep(10);
    }
  }
}
