/** What packaged, hardened and newer configurations ask of the process. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { ask, startNode } from "../cluster/nodes.ts";
import { needsOurs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { runZeroHop, startZeroHop } from "../support/servers.ts";

function folderFor(t: TestContext): string {
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  return folder;
}

test("daemonize returns once the ports are bound, or with the reason", needsOurs(), async (t) => {
  const folder = temporaryFolder();
  const pidfile = path.join(folder, "server.pid");
  const port = await freePort();
  const stdin = `daemonize yes\nthreads 1\nbind 127.0.0.1\nport ${port}\npidfile server.pid\n`;
  const first = await runZeroHop(["-"], { folder, stdin });
  assert.deepEqual([first.code, first.stderr], [0, ""]);
  const pid = Number(readFileSync(pidfile, "utf8"));
  t.after(() => {
    if (existsSync(pidfile)) process.kill(pid, "SIGKILL");
    removeFolder(folder);
  });
  const second = await runZeroHop(["-"], { folder, stdin: `${stdin}save ""\n` });
  assert.equal(second.code, 1);
  assert.match(second.stderr, /address already in use/);
  const client = await RespClient.connect({ host: "127.0.0.1", port });
  assert.equal(show((await client.call("SET", "k", "v")).reply), "+OK");
  client.close();
  process.kill(pid, "SIGTERM");
  await until("the server has ended", () => !existsSync(pidfile));
  assert.ok(existsSync(path.join(folder, "dump.rdb")), "the default save points apply");
});

test("supervised tells systemd, and stays in the foreground", needsOurs(), async (t) => {
  const folder = folderFor(t);
  const told = path.join(folder, "told");
  const program = `#!/bin/sh\necho "$@" > ${told}.new && mv ${told}.new ${told}\n`;
  writeFileSync(path.join(folder, "systemd-notify"), program, { mode: 0o755 });
  const environment = {
    NOTIFY_SOCKET: path.join(folder, "socket"),
    PATH: `${folder}${path.delimiter}${process.env["PATH"]}`,
  };
  const options = { supervised: "auto", daemonize: "yes", threads: 1 };
  const server = await startZeroHop(options, { environment });
  await until("systemd is told", () => existsSync(told));
  assert.match(readFileSync(told, "utf8"), new RegExp(`^--ready --pid=${server.pid} `));
  await server.stop();
});

test("hardened files may name commands that are not here", needsOurs(), async (t) => {
  const aclfile = path.join(folderFor(t), "users.acl");
  writeFileSync(aclfile, "\ufeffuser shop on nopass ~* alldbs +@all -module -@array -commandlog\n");
  const options = { aclfile, requirepass: "pw", "rename-command": ["MODULE", "M"], threads: 1 };
  const server = await startZeroHop(options);
  const client = await server.connect();
  assert.match(show((await client.call("M", "LIST")).reply), /^\*\[.*"ReJSON".*"search"/);
  assert.match(show((await client.call("ACL", "LIST")).reply), /-module -@array -commandlog/);
  assert.match(await ask(server, "ACL SETUSER shop -flushal"), /Unknown command/);
  assert.match(await ask(server, "ACL SETUSER shop db=1"), /Syntax error/);
  assert.match(server.output(), /requirepass is ignored because aclfile is set/);
  await client.call("CONFIG", "SET", "slowlog-log-slower-than", "0");
  await client.call("CONFIG", "SET", "primaryauth", "secret");
  assert.doesNotMatch(show((await client.call("SLOWLOG", "GET")).reply), /secret/);
  await server.stop();
});

test("the last database reaches the append-only file", needsOurs(), async (t) => {
  const options = { dir: folderFor(t), databases: 2048, appendonly: "yes", threads: 1 };
  const replies: string[] = [];
  for (let start = 0; start < 2; start++) {
    const server = await startZeroHop(options);
    const client = await server.connect();
    await client.call("SELECT", "2047");
    replies.push(show((await client.call("INCR", "n")).reply));
    await server.stop();
  }
  assert.deepEqual(replies, [":1", ":2"]);
});

test("an empty nodes.conf is a new node, unless there is data", needsOurs(), async (t) => {
  const dir = folderFor(t);
  writeFileSync(path.join(dir, "nodes.conf"), "");
  const node = await startNode("ours", { dir, threads: 1 });
  assert.equal(await ask(node, "SAVE"), "OK");
  await node.stop();
  writeFileSync(path.join(dir, "nodes.conf"), "");
  await assert.rejects(startNode("ours", { dir, threads: 1 }), /nodes\.conf is empty/);
});
