import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { FakeSource, type FakeWorld } from "../../test/support/config-source.ts";
import { AUTO_PORT, type Config } from "./config.ts";
import { load } from "./load.ts";

function started(world: FakeWorld): Config {
  const loaded = load(new FakeSource(world));
  assert.equal(loaded.kind, "start", JSON.stringify(loaded));
  if (loaded.kind !== "start") throw new Error("not started");
  return loaded.config;
}

function refused(world: FakeWorld, message: string): void {
  const loaded = load(new FakeSource(world));
  assert.deepEqual(loaded, { kind: "error", message: `zerohop: ${message}` });
}

/** A start with one file, r.conf. */
function withFile(text: string, world: FakeWorld = {}): FakeWorld {
  return {
    ...world,
    argv: ["r.conf", ...(world.argv ?? [])],
    files: { "r.conf": text, ...world.files },
  };
}

const PORT_ERROR = "argument must be between 0 and 65535 inclusive";

describe("what counts", () => {
  test("without anything the defaults", () => {
    const config = started({});
    assert.equal(config.port, 6379);
    assert.deepEqual(config.bind, ["*", "-::*"]);
    assert.equal(config.dir, "/srv");
    assert.equal(config.file, "");
    assert.equal(config.generation, 1);
  });

  test("the command line over the environment over standard input over the file", () => {
    const file = "port 1\ntimeout 1\ntcp-keepalive 1\nhz 1\n";
    const stdin = "timeout 2\ntcp-keepalive 2\nhz 2\n";
    const env = { ZEROHOP_TCP_KEEPALIVE: "3", ZEROHOP_HZ: "3" };
    const config = started(withFile(file, { argv: ["--hz", "4", "-"], stdin, env }));
    assert.equal(config.port, 1);
    assert.equal(config.timeout, 2);
    assert.equal(config.tcpKeepalive, 3);
    assert.equal(config.hz, 4);
    assert.equal(config.file, "/srv/r.conf");
  });

  test("the last of several lines, but the classes of client-output-buffer-limit add up", () => {
    const config = started(
      withFile(
        "port 1\nPORT 2\nclient-output-buffer-limit normal 1kb 2 3\n" +
          "client-output-buffer-limit replica 4 5 6 pubsub 1k 8 9\n",
        { argv: ["--client-output-buffer-limit", "pubsub 1 1 1"] },
      ),
    );
    assert.equal(config.port, 2);
    assert.deepEqual(config.normalLimit, { hardBytes: 1024, softBytes: 2, softSeconds: 3 });
    assert.deepEqual(config.replicaLimit, { hardBytes: 4, softBytes: 5, softSeconds: 6 });
    assert.deepEqual(config.pubsubLimit, { hardBytes: 1, softBytes: 1, softSeconds: 1 });
  });

  test("several words of one value in any of their forms", () => {
    for (const line of ["bind 127.0.0.1 -::1", 'bind "127.0.0.1 -::1"', "BIND '127.0.0.1' -::1"]) {
      assert.deepEqual(started(withFile(line)).bind, ["127.0.0.1", "-::1"], line);
    }
    assert.deepEqual(started({ argv: ["--bind", "a", "b"] }).bind, ["a", "b"]);
    assert.deepEqual(started({ argv: ["--bind", "a b"] }).bind, ["a", "b"]);
    assert.deepEqual(started({ env: { ZEROHOP_BIND: "a b" } }).bind, ["a", "b"]);
    assert.deepEqual(started({ argv: ["--bind", "", "--unixsocket", "s"] }).bind, []);
  });

  test("values of the environment are not quoted", () => {
    assert.equal(started({ env: { ZEROHOP_LOGFILE: "a \"b' \\x" } }).logfile, "a \"b' \\x");
    assert.equal(started({ env: { ZEROHOP_SLAVE_PRIORITY: "3" } }).number("replica-priority"), 3);
  });

  test("comments, blank lines and Windows ends of lines", () => {
    const config = started(withFile("# port 1\r\n\r\n  \t\n\tport 2 \r\n #x\ntimeout 3"));
    assert.equal(config.port, 2);
    assert.equal(config.timeout, 3);
  });

  test("quoted values and escapes", () => {
    assert.equal(started(withFile('logfile "a \\"b\\"\\x21"')).logfile, 'a "b"!');
    assert.equal(started(withFile("logfile 'a\\'b'")).logfile, "a'b");
  });

  test("lines that Redis takes without effect", () => {
    started(withFile("list-max-ziplist-entries 5\nlua-replicate-commands yes\n"));
    refused(
      withFile("lua-replicate-commands yes no"),
      'r.conf line 1: unknown directive "lua-replicate-commands"',
    );
  });
});

describe("dir and include", () => {
  test("dir is made absolute, and what follows is relative to it", () => {
    const files = { "conf/a.conf": "timeout 7", "a.conf": "timeout 9" };
    const world = withFile("dir conf\ninclude a.conf\n", { files });
    const config = started(world);
    assert.equal(config.dir, "/srv/conf");
    assert.equal(config.timeout, 7);
  });

  test("an include acts at its place", () => {
    const files = { "a.conf": "timeout 7\nhz 7" };
    const config = started(withFile("timeout 1\ninclude a.conf\nhz 2", { files }));
    assert.equal(config.timeout, 7);
    assert.equal(config.hz, 2);
    assert.equal(started({ argv: ["--include", "a.conf"], files }).timeout, 7);
  });

  test("wildcards match in order, leave hidden files out and may match nothing", () => {
    const files = {
      "d/b.conf": "timeout 2\ntcp-keepalive 2",
      "d/a.conf": "timeout 1\nhz 1",
      "d/.c.conf": "timeout 3",
      "d/d.txt": "timeout 4",
      "e1/x.conf": "maxclients 5",
      "e2/y.conf": "maxclients 6",
    };
    const config = started(
      withFile("include d/*.conf\ninclude /srv/e?/x.conf\ninclude nothing/*\n", { files }),
    );
    assert.equal(config.timeout, 2);
    assert.equal(config.tcpKeepalive, 2);
    assert.equal(config.hz, 1);
    assert.equal(config.maxclients, 5);
  });

  test("errors of included files name those files", () => {
    refused(
      withFile("\ninclude a.conf", { files: { "a.conf": "\n\nprot 1" } }),
      'a.conf line 3: unknown directive "prot"; did you mean port?',
    );
    refused(
      withFile("include b.conf"),
      "r.conf line 1: can't open config file 'b.conf': No such file or directory",
    );
    refused(withFile("include"), "r.conf line 1: include: wrong number of arguments");
    refused(withFile("include r.conf"), "r.conf line 1: include: more than 16 files deep");
  });
});

describe("what is refused, with its place", () => {
  test("a verb where the file's name stands, and a size with a fraction", () => {
    refused(
      { argv: ["start"] },
      "can't open config file 'start': No such file or directory; to start a server, " +
        "type just: zerohop. For the other commands: zerohop --help",
    );
    refused(
      { argv: ["--maxmemory", "1.5gb"] },
      "command line: maxmemory: argument must be a memory value; " +
        "write a whole number with kb, mb or gb, such as 1536mb",
    );
  });

  test("a number where the file's name stands", () => {
    const missing = "can't open config file '7000': No such file or directory";
    refused(
      { argv: ["7000"] },
      `${missing}; npm needs -- before options: npm start -- --port 7020`,
    );
    assert.equal(started({ argv: ["7000"], files: { "7000": "hz 7" } }).hz, 7);
  });

  test("unknown directives", () => {
    refused(
      withFile("\n# x\nprot 6379"),
      'r.conf line 3: unknown directive "prot"; did you mean port?',
    );
    refused({ argv: ["-"], stdin: "a.b 1" }, 'standard input line 1: unknown directive "a.b"');
    refused(
      { env: { ZEROHOP_REQUIREPAS: "1" } },
      "environment ZEROHOP_REQUIREPAS: unknown directive; did you mean ZEROHOP_REQUIREPASS?",
    );
    refused(
      { argv: ["--prot", "1"] },
      'command line: unknown directive "prot"; did you mean port?',
    );
    refused({ argv: ["--port=1"] }, 'command line: unknown directive "port=1"; write --port 1');
    refused(withFile("HZ=2"), 'r.conf line 1: unknown directive "HZ=2"; write HZ 2');
    refused(
      { argv: ["--cluster"] },
      'command line: unknown directive "cluster"; did you mean shard-owners ' +
        "(one process as a cluster) or cluster-enabled (one node)?",
    );
    refused({ argv: ["--prot=1"] }, 'command line: unknown directive "prot=1"; did you mean port?');
    refused({ argv: ["--nosuchthing", "1"] }, 'command line: unknown directive "nosuchthing"');
    refused(
      { argv: ["-x"] },
      'command line: unknown directive "-x"; options are --name value, see --help',
    );
    refused(withFile("", { argv: ["stray"] }), 'command line: unknown directive "stray"');
  });

  test("a file after the options", () => {
    const wrong = "wrong number of arguments";
    const hint = "a configuration file comes before the options";
    refused({ argv: ["--port", "1", "my.conf"] }, `command line: port: ${wrong}; ${hint}`);
    refused({ argv: ["--port", "1", "2"] }, `command line: port: ${wrong}`);
    refused(withFile("port 1 my.conf"), `r.conf line 1: port: ${wrong}`);
  });

  test("bad values", () => {
    refused(withFile("port 65536"), `r.conf line 1: port: ${PORT_ERROR}`);
    refused({ argv: ["--port", "65536"] }, `command line: port: ${PORT_ERROR}`);
    refused({ env: { ZEROHOP_PORT: "65536" } }, `environment ZEROHOP_PORT: port: ${PORT_ERROR}`);
    refused(
      { argv: ["--slave-priority", "x"] },
      "command line: slave-priority: argument couldn't be parsed into an integer",
    );
    refused({ argv: ["--port"] }, "command line: port: wrong number of arguments");
    refused({ argv: ["--port", "1", "2"] }, "command line: port: wrong number of arguments");
    refused(withFile("port 1 # one"), "r.conf line 1: port: wrong number of arguments");
    refused(withFile('logfile "x'), "r.conf line 1: unbalanced quotes");
    refused({ argv: ["--dir", "nope"] }, "command line: dir: /srv/nope: No such file or directory");
    refused(
      withFile("dir a.conf", { files: { "a.conf": "" } }),
      "r.conf line 1: dir: /srv/a.conf: Not a directory",
    );
    refused({ argv: ["--save", "60"] }, "command line: save: Invalid save parameters");
  });

  test("a file that is not there", () => {
    refused({ argv: ["x.conf"] }, "can't open config file 'x.conf': No such file or directory");
    refused({ argv: ["d"], directories: ["d"] }, "can't open config file 'd': Is a directory");
  });

  test("what is not supported yet, unless a later layer takes it back", () => {
    const two = withFile("port 1\nsocket-mark-id 1\nimport-mode yes");
    refused(
      two,
      "r.conf line 2: socket-mark-id: '1' is not supported yet; " +
        "r.conf line 3: import-mode: 'yes' is not supported yet",
    );
    const first = { ZEROHOP_SOCKET_MARK_ID: "0" };
    refused({ ...two, env: first }, "r.conf line 3: import-mode: 'yes' is not supported yet");
    started({ ...two, env: { ...first, ZEROHOP_IMPORT_MODE: "no" } });
    started({ argv: ["--slaveof", "a", "1"] });
    started({ argv: ["--slaveof", "no", "one"] });
    refused(
      withFile("sentinel monitor mymaster 127.0.0.1 6379 2"),
      "r.conf line 1: sentinel: ZeroHop does not run as a Sentinel: the members of a quorum " +
        "elect their primary and answer Sentinel clients (see quorum-peers and sentinel-port)",
    );
    refused(
      withFile("prot 1\ncluster-databases 16\nhz x"),
      'r.conf line 1: unknown directive "prot"; did you mean port?; ' +
        "r.conf line 3: hz: argument couldn't be parsed into an integer; " +
        "r.conf line 2: cluster-databases: '16' is not supported yet",
    );
  });

  test("save adds up over lines and layers, and an empty one begins anew", () => {
    const several = withFile("save 60 1\nsave ''\nsave 30 2", { argv: ["--save", "20 3 10 4"] });
    assert.equal(started(several).text("save"), "30 2 20 3 10 4");
    assert.equal(started(withFile("save 60 1\nsave ''")).text("save"), "");
  });
});

test("variables that are no directives", () => {
  const config = started({
    env: {
      ZEROHOP_CHECK: "1",
      ZEROHOP_TEST_SEED: "5",
      ZEROHOP_SERVICE_HOST: "10.0.0.1",
      ZEROHOP_SERVICE_PORT: "6379",
      ZEROHOP_SERVICE_PORT_REDIS: "6379",
      ZEROHOP_PORT: "tcp://10.0.0.1:6379",
      ZEROHOP_PORT_6379_TCP: "tcp://10.0.0.1:6379",
      ZEROHOP_PORT_6379_TCP_ADDR: "10.0.0.1",
      REDIS_PORT: "1",
    },
  });
  assert.equal(config.port, 6379);
});

test("rename-command goes to the host, which may refuse it", () => {
  const renamed: string[][] = [];
  const rename = (from: string, to: string): string | null => {
    renamed.push([from, to]);
    return from === "NOPE" ? "No such command in rename-command" : null;
  };
  const text = 'rename-command CONFIG ""\nRENAME-COMMAND flushall "f x"\n';
  assert.equal(load(new FakeSource(withFile(text)), rename).kind, "start");
  assert.deepEqual(renamed, [
    ["CONFIG", ""],
    ["flushall", "f x"],
  ]);
  assert.deepEqual(load(new FakeSource(withFile("\nrename-command NOPE x")), rename), {
    kind: "error",
    message: "zerohop: r.conf line 2: rename-command: No such command in rename-command",
  });
  refused(withFile("rename-command A"), "r.conf line 1: rename-command: wrong number of arguments");
});

test("values of our own", () => {
  const config = started({ parallelism: 6, argv: ["--port", "auto", "--shard-owners", "yes"] });
  assert.equal(config.port, AUTO_PORT);
  assert.equal(config.ownersPort, AUTO_PORT);
  assert.equal(config.threads, 6);
  assert.equal(config.owners, 6);
  assert.equal(config.shards, 128);
  assert.equal(started({ parallelism: 2 }).shards, 64);
  assert.equal(started({ argv: ["--shard-owners", "7"] }).ownersPort, 6380);
  assert.equal(started({ argv: ["--memory-chunk", "64mb"] }).memoryChunk, 2 ** 26);
  const power = "argument must be a power of two";
  refused({ argv: ["--shards", "48"] }, `command line: shards: ${power}`);
  for (const [name, value, error] of [
    ["threads", "0", "argument must be between 1 and 128 inclusive"],
    ["threads", "129", "argument must be between 1 and 128 inclusive"],
    ["shards", "2048", "argument must be between 4 and 1024 inclusive"],
    ["databases", "0", "argument must be between 1 and 2048 inclusive"],
    ["databases", "2049", "argument must be between 1 and 2048 inclusive"],
    ["memory-chunk", "1kb", "argument must be between 4194304 and 1073741824 inclusive"],
    ["memory-chunk", "2gb", "argument must be between 4194304 and 1073741824 inclusive"],
    ["memory-chunk", "4194305", "argument must be a multiple of 65536"],
    ["shard-owners", "0", "argument must be 'yes', 'no' or between 1 and 256 inclusive"],
    ["shard-owners", "257", "argument must be 'yes', 'no' or between 1 and 256 inclusive"],
    ["unixsocketperm", "9", "argument couldn't be parsed as an octal number"],
    ["unixsocketperm", "1000", "argument must be between 0 and 777 inclusive"],
  ] as const) {
    refused({ argv: [`--${name}`, value] }, `command line: ${name}: ${error}`);
  }
});

function warningsOf(source: FakeSource): readonly string[] {
  const loaded = load(source);
  return loaded.kind === "start" ? loaded.warnings : assert.fail(loaded.message);
}

test("directives without effect and foreign variables are warnings", () => {
  const file = "\xef\xbb\xbfactivedefrag yes\narray-slice-size 4096\nhash-seed x\nprimaryauth pw";
  const env = {
    ZEROHOP_PORTT: "1",
    ZEROHOP_PASSWORD: "pw",
    ZEROHOP_CLUSTER_PORT: "tcp://10.0.0.1:6379",
    ZEROHOP_MASTER_SERVICE_HOST: "10.0.0.1",
  };
  assert.deepEqual(warningsOf(new FakeSource(withFile(file, { env }))), [
    "environment ZEROHOP_PORTT: unknown directive; did you mean ZEROHOP_PORT?",
    "these directives have no effect in ZeroHop: activedefrag, hash-seed",
  ]);
  assert.equal(started(withFile(file)).text("masterauth"), "pw");
});

test("Redis's save points apply with or without a file, until save is set", () => {
  const worlds = [{}, withFile("hz 7"), { argv: ["--save", "9 1"] }, withFile('save ""')];
  assert.deepEqual(
    worlds.map((world) => started(world).text("save")),
    ["3600 1 300 100 60 10000", "3600 1 300 100 60 10000", "9 1", ""],
  );
});

test("threads 128 starts 127, with a warning", () => {
  const loaded = load(new FakeSource({ argv: ["--threads", "128"] }));
  assert.ok(loaded.kind === "start", JSON.stringify(loaded));
  assert.equal(loaded.config.threads, 127);
  assert.deepEqual(loaded.warnings, ["threads is 128, but at most 127 can run: starting 127"]);
});

describe("the image's defaults", () => {
  const env = { ZEROHOP_DEFAULT_APPENDONLY: "yes" };
  const isLogged = (world: FakeWorld): boolean => started(world).flag("appendonly");

  test("give way to a file, the environment and the command line", () => {
    assert.ok(isLogged({ env }));
    assert.ok(isLogged(withFile("port 1", { env })));
    assert.ok(!isLogged(withFile("appendonly no", { env })));
    assert.ok(!isLogged({ env: { ...env, ZEROHOP_APPENDONLY: "no" } }));
    assert.ok(!isLogged({ env, argv: ["--appendonly", "no"] }));
  });

  test("outrank a file where the folder has a log", () => {
    const files = { "appendonlydir/appendonly.aof.manifest": "" };
    const loaded = load(new FakeSource(withFile("appendonly no", { env, files })));
    assert.ok(loaded.kind === "start" && loaded.config.flag("appendonly"));
    assert.match(loaded.warnings.join(), /r.conf line 1: appendonly no is ignored/);
    const renamed = { env, files: { "/d/l/a.manifest": "" }, directories: ["/d"] };
    assert.ok(
      isLogged(withFile("appendonly no\ndir /d\nappenddirname l\nappendfilename a", renamed)),
    );
    assert.ok(!isLogged(withFile("appendonly no", { files })));
    assert.ok(!isLogged(withFile("appendonly no", { env, files, argv: ["--appendonly", "no"] })));
  });

  test("a command may begin with redis-server, unless a file has that name", () => {
    const argv = ["redis-server", "r.conf"];
    assert.equal(started({ argv, files: { "r.conf": "port 1" } }).port, 1);
    assert.equal(started({ argv: ["redis-server"], files: { "redis-server": "port 2" } }).port, 2);
  });
});

describe("loadmodule", () => {
  test("of a module that is built in gives a warning, and its arguments set directives", () => {
    const file = [
      "cf-max-expansions 3",
      "loadmodule /opt/lib/redisbloom.so INITIAL_SIZE 400 error_rate 0.5 CF_MAX_EXPANSIONS 9",
      "loadmodule ./librejson.so",
      "loadmodule redisearch.Linux-x86_64.2.10.5.so",
    ];
    const loaded = load(new FakeSource(withFile(file.join("\n"))));
    assert.ok(loaded.kind === "start");
    assert.deepEqual(loaded.config.get(["bf-initial-size", "bf-error-rate", "cf-max-expansions"]), [
      ...["bf-initial-size", "400", "bf-error-rate", "0.25", "cf-max-expansions", "3"],
    ]);
    assert.equal(loaded.warnings.filter((line) => line.includes("is built in")).length, 3);
  });

  test("of Redis 8 starts with a warning for what only tunes, and refuses what changes results", () => {
    const file =
      "loadmodule redistimeseries.so\nloadmodule redisearch.so DEFAULT_DIALECT 2 WORKERS 4";
    const loaded = load(new FakeSource(withFile(file)));
    assert.ok(loaded.kind === "start");
    assert.equal(loaded.config.number("search-default-dialect"), 2);
    assert.match(loaded.warnings.at(-1)!, /no effect in ZeroHop: search-workers$/);
    for (const line of ["search-min-stem-len 1", "loadmodule redisearch.so MINSTEMLEN 1"])
      refused(withFile(line), "r.conf line 1: search-min-stem-len: '1' is not supported yet");
  });

  test("takes the names and values of FT.CONFIG, and flags without a value", () => {
    const line = "loadmodule redisearch.so NOGC MAXEXPANSIONS 9 MINPREFIX 3 PARTIAL_INDEXED_DOCS 1";
    const config = started(withFile(line));
    const names = ["no-gc", "max-prefix-expansions", "min-prefix", "partial-indexed-docs"] as const;
    assert.deepEqual(
      names.map((name) => config.text(`search-${name}`)),
      ["yes", "9", "3", "yes"],
    );
  });

  test("is refused by the name of the module, or of the argument", () => {
    for (const [words, reason] of [
      [
        "x.so",
        "x.so is not built in, and modules cannot be loaded; remove the line if you do not need it",
      ],
      ["redisearch.so SAFEMODE 1", "the argument SAFEMODE of RediSearch is not supported"],
      ["redisbloom.so ERROR_RATE", "the argument ERROR_RATE of RedisBloom needs a value"],
      ["", "wrong number of arguments"],
    ])
      refused(withFile(`loadmodule ${words}`), `r.conf line 1: loadmodule: ${reason}`);
  });
});

describe("the defaults of the images", () => {
  test("a snapshot at the shutdown gives way to the user's save", () => {
    const env = { ZEROHOP_DEFAULT_SNAPSHOT_ON_SHUTDOWN: "yes" };
    const worlds = [{ env }, { env, argv: ["--save", ""] }, withFile("", { env })];
    assert.deepEqual(
      worlds.map((world) => started(world).flag("snapshot-on-shutdown")),
      [true, false, false],
    );
  });

  test("it replaces the save points only while the append-only file keeps the data", () => {
    const env = { ZEROHOP_DEFAULT_SNAPSHOT_ON_SHUTDOWN: "yes", ZEROHOP_DEFAULT_APPENDONLY: "yes" };
    const worlds = [{ env }, { env, argv: ["--appendonly", "no"] }, withFile("", { env })];
    assert.deepEqual(
      worlds.map((world) => started(world).text("save") !== ""),
      [false, true, true],
    );
  });

  test("an existing append-only file is kept, and none is begun", () => {
    const env = { ZEROHOP_DEFAULT_APPENDONLY: "existing" };
    const files = { "/srv/appendonlydir/appendonly.aof.manifest": "" };
    const directories = ["/srv/appendonlydir"];
    const logged = { env, files, directories };
    const worlds = [{ env }, logged, { ...logged, argv: ["--appendonly", "no"] }];
    assert.deepEqual(
      worlds.map((world) => started(world).flag("appendonly")),
      [false, true, false],
    );
  });

  test("a server that is open by default warns of it", () => {
    const warns = (...argv: string[]): boolean => {
      const loaded = load(new FakeSource({ env: { ZEROHOP_DEFAULT_PROTECTED_MODE: "no" }, argv }));
      return loaded.kind === "start" && loaded.warnings.some((line) => /no password/.test(line));
    };
    assert.deepEqual([warns(), warns("--requirepass", "pw")], [true, false]);
  });
});

describe("the directives of the latest Redis and Valkey", () => {
  test("start a server with their defaults", () => {
    const lines = ['backupdirname "backupdir"', "off-cpu-tracking yes", "repl-compression no"];
    const config = started(withFile([...lines, "repl-compression 0"].join("\n")));
    assert.equal(config.text("repl-compression"), "no");
  });

  test("are refused by name with any other value", () => {
    for (const line of ["hash-min-template-entries 8", "repl-compression lz4", "preload-file a"]) {
      const [name, value] = line.split(" ");
      refused(withFile(line), `r.conf line 1: ${name}: '${value}' is not supported yet`);
    }
  });
});
