// The drivers of Jedis and Lettuce: see ../matrix.test.ts.
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import redis.clients.jedis.HostAndPort;

void main(String[] words) throws InterruptedException {
  int port = Integer.parseInt(words[1]);
  if (words[0].equals("jedis")) {
    var client = redis.clients.jedis.RedisClusterClient.create(new HostAndPort("127.0.0.1", port));
    run("jedis", client::set, client::get);
  } else {
    var client = io.lettuce.core.cluster.RedisClusterClient.create("redis://127.0.0.1:" + port + "?timeout=5s");
    // By default Lettuce asks for the layout again only after redirections or failed reconnects.
    var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(2));
    client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh.build()).build());
    var commands = client.connect().sync();
    run("lettuce", commands::set, commands::get);
  }
}

void run(String name, BiConsumer<String, String> set, Function<String, String> get) throws InterruptedException {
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
    IO.println(line);
    Thread.sleep(10);
  }
}
