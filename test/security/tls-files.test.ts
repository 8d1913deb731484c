/** Certificates and settings of TLS: each gives what Redis 8.8 gives, or leaves the old ones. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import tls from "node:tls";
import { say } from "../replication/support.ts";
import { needs, needsPosix, requireTool } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Options, type Server, startReference, startZeroHop } from "../support/servers.ts";

const folder = temporaryFolder();
const path = (name: string): string => join(folder, name);
const read = (name: string): string => readFileSync(path(name), "utf8");
after(() => removeFolder(folder));

function openssl(line: string): void {
  execFileSync(requireTool("openssl"), line.split(" "), { cwd: folder, stdio: "pipe" });
}

function written(name: string, text: string): string {
  writeFileSync(path(name), text);
  return path(name);
}

/** `set` tells whether CONFIG SET succeeds, and `serves` whether such a client gets a reply. */
async function start(t: TestContext, launch: (options: Options) => Promise<Server>) {
  const port = await freePort();
  const server = await launch({
    "tls-port": port,
    "tls-cert-file": path("server.crt"),
    "tls-key-file": path("server.key"),
    "tls-ca-cert-file": path("first.crt"),
  });
  t.after(() => server.stop());
  const client = await server.connect();
  const set = async (...words: string[]): Promise<boolean> =>
    (await say(client, "CONFIG", "SET", ...words.map((word) => Buffer.from(word)))) === "+OK";
  const serves = (name: string, more: tls.ConnectionOptions = {}): Promise<boolean> =>
    new Promise((resolve) => {
      const own = { cert: read(`${name}.crt`), key: read(`${name}.key`) };
      const socket = tls.connect(port, "127.0.0.1", { ...own, rejectUnauthorized: false, ...more });
      socket.on("data", () => {
        resolve(true);
        socket.destroy();
      });
      socket.on("error", () => {}).on("close", () => resolve(false));
      socket.write("PING\r\n");
    });
  return { set, serves };
}

describe("the files of TLS", needs("openssl", "redis-8"), () => {
  before(() => {
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2";
    for (const name of ["server", "first", "second", "retired"])
      openssl(`${request} -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`);
    openssl("x509 -in first.crt -outform der -out first.der");
    openssl("genpkey -algorithm RSA -out rsa.key");
    openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out dh.pem");
    openssl("pkey -in server.key -aes128 -passout pass:pässword -out locked.key");
    mkdirSync(path("geprüft"));
    copyFileSync(path("second.crt"), path("geprüft/Főtanúsítvány.pem"));
    copyFileSync(path("retired.crt"), path("geprüft/retired.pem.disabled"));
  });

  for (const [name, launch] of Object.entries({ Redis: startReference, ZeroHop: startZeroHop })) {
    test(`${name} refuses bad ones, and goes on with the old`, async (t) => {
      const { serves, set } = await start(t, launch);
      const good = read("second.crt");
      const damaged = good.replace(/\n.{40}/, `\n${"A".repeat(40)}`);
      const refused = [
        ["tls-ca-cert-file", written("empty.pem", "")],
        ["tls-ca-cert-file", path("first.der")],
        ["tls-ca-cert-file", path("first.key")],
        ["tls-ca-cert-file", written("damaged-first.pem", damaged + good)],
        ["tls-ca-cert-file", written("damaged-last.pem", good + damaged)],
        ["tls-ca-cert-file", written("cut-off.pem", good + good.slice(0, 200))],
        ["tls-dh-params-file", path("first.crt")],
        ["tls-ciphersuites", "nonsense"],
        ["tls-ciphersuites", "TLS_NONSENSE"],
        ["tls-ciphers", "nonsense"],
      ];
      for (const words of refused) {
        assert.equal(await set(...words), false, words.join(" "));
        assert.ok(await serves("first"), words.join(" "));
      }
    });

    test(`${name} takes bundles as editors and tools save them`, async (t) => {
      const { serves, set } = await start(t, launch);
      const [first, second] = [read("first.crt"), read("second.crt")];
      const bundles = [
        `\ufeff${(first + second).replaceAll("\n", "\r\n")}`,
        `# Főtanúsítvány\n${first}\n${read("second.key")}${second.trimEnd()}`,
        first + read("retired.crt").replaceAll(/^(?=.)/gm, "# ") + second,
      ];
      for (const bundle of bundles) {
        assert.ok(await set("tls-ca-cert-file", path("retired.crt")));
        assert.ok(await set("tls-ca-cert-file", written("bundle.pem", bundle)));
        const served = [await serves("first"), await serves("second"), await serves("retired")];
        assert.deepEqual(served, [true, true, false]);
      }
    });

    test(`${name} trusts only the hashed names of a folder`, needsPosix("links"), async (t) => {
      const { serves, set } = await start(t, launch);
      openssl("rehash geprüft");
      symlinkSync("gone.pem", path(`geprüft/0123abcd.${name.length}`));
      assert.ok(await set("tls-ca-cert-dir", path("geprüft")));
      const served = [await serves("first"), await serves("second"), await serves("retired")];
      assert.deepEqual(served, [true, true, false]);
    });

    test(`${name} takes passwords, ciphers and versions as OpenSSL does`, async (t) => {
      const { serves, set } = await start(t, launch);
      const older = { maxVersion: "TLSv1.2" } as const;
      assert.ok(await set("tls-key-file", path("locked.key"), "tls-key-file-pass", "pässword"));
      assert.ok(await set("tls-dh-params-file", path("dh.pem")));
      assert.ok(await set("tls-ciphers", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"));
      assert.ok(await serves("first", older));
      assert.ok(!(await serves("first", { ...older, ciphers: "ECDHE-ECDSA-AES256-GCM-SHA384" })));
      assert.ok(await set("tls-ciphersuites", "TLS_AES_256_GCM_SHA384"));
      assert.ok(!(await serves("first", { ciphers: "TLS_AES_128_GCM_SHA256" })));
      assert.ok(await set("tls-protocols", "TLSv1.1 TLSv1.3"));
      assert.deepEqual([await serves("first"), await serves("first", older)], [true, false]);
    });
  }

  test("TLS works on a Node whose handle lacks a private method", async (t) => {
    const preload = written(
      "old.cjs",
      'delete process.binding("tls_wrap").TLSWrap.prototype.receive',
    );
    const environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
    const { serves } = await start(t, (options) => startZeroHop(options, { environment }));
    assert.deepEqual([await serves("first"), await serves("second")], [true, false]);
  });

  test("what would lock every client out is refused, although Redis takes it", async (t) => {
    const { serves, set } = await start(t, startZeroHop);
    assert.equal(await set("tls-key-file", path("rsa.key")), false);
    assert.equal(await set("tls-ca-cert-file", "", "tls-ca-cert-dir", folder), false);
    assert.ok(await serves("first"));
  });
});
