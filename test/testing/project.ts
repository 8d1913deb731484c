/** A user's project in a temporary folder, whose programs cannot reach anybody else's server. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import path from "node:path";
import { after } from "node:test";
import { copyPackage } from "../support/build.ts";
import { repositoryRoot } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram } from "../support/servers.ts";

export const MODULES: string = path.join(repositoryRoot, "node_modules");

/**
 * Loaded before all else, and so beneath the redirect. It stops lookups, and connections to any
 * fixed port or other host: the tests name only such addresses, or listeners of their own.
 */
const GUARD = `const dns = require("node:dns"), net = require("node:net");
const stop = (what) => {
  require("node:fs").writeSync(2, "ESCAPED " + what + "\\n");
  throw new Error("escaped");
};
const isLocal = (host) => !host || host === "localhost" || host === "127.0.0.1";
const { connect } = net.Socket.prototype;
net.Socket.prototype.connect = function (...values) {
  const [first, second] = values.flat();
  const { host, path, port } =
    typeof first === "object" ? first : { port: first, host: typeof second === "string" && second };
  const isNamed = port === globalThis.ownPort || port === Number(process.env.OWN_PORT);
  const isOwn = isLocal(host) && (port >= 32768 || isNamed);
  if (!path && !isOwn) stop(host + ":" + port);
  return connect.apply(this, values);
};
for (const [holder, name] of [[dns, "lookup"], [dns, "resolveSrv"], [dns.promises, "lookup"]]) {
  const real = holder[name];
  const apply = (_, self, values) => (isLocal(values[0]) ? real(...values) : stop("lookup of " + values[0]));
  holder[name] = new Proxy(real, { apply });
}`;

export class Project {
  readonly folder: string = temporaryFolder();
  /** Of a listener that stands for the developer's own Redis. Programs get it as `REAL_PORT`. */
  realPort = 0;
  private dials = 0;
  private readonly real = createServer((socket) => {
    this.dials++;
    socket
      .on("error", () => {})
      .resume()
      .end("+REAL\r\n");
  });

  constructor() {
    after(() => {
      this.real.close();
      removeFolder(this.folder);
    });
  }

  /** Installs packages from the registry. It must come first, or npm would remove the others. */
  async download(...packages: string[]): Promise<void> {
    this.write({ "package.json": "{}" });
    const words = ["install", "--no-audit", "--no-fund", "--ignore-scripts", ...packages];
    const options = { folder: this.folder, limitMs: 600_000 };
    const { code, stderr } = await runProgram("npm", words, options);
    assert.equal(code, 0, stderr);
  }

  /** Installs the package under test, and links these of the repository's packages. */
  async install(...linked: string[]): Promise<void> {
    this.write({ "package.json": "{}", "guard.cjs": GUARD });
    await copyPackage(path.join(this.folder, "node_modules/zerohop"));
    for (const name of linked)
      symlinkSync(path.join(MODULES, name), path.join(this.folder, "node_modules", name));
    await once(this.real.listen(0, "127.0.0.1"), "listening");
    this.realPort = (this.real.address() as AddressInfo).port;
  }

  /** Makes a second copy of the repository's ioredis, as a package with this name. */
  copyIoredis(to: string, name = "ioredis"): void {
    const copy = path.join(this.folder, "node_modules", to);
    cpSync(path.join(MODULES, "ioredis/built"), path.join(copy, "built"), { recursive: true });
    symlinkSync(MODULES, path.join(copy, "node_modules"));
    const manifest = { name, version: "6.0.0", main: "built/index.js" };
    writeFileSync(path.join(copy, "package.json"), JSON.stringify(manifest));
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(path.dirname(path.join(this.folder, name)), { recursive: true });
      writeFileSync(path.join(this.folder, name), text);
    }
  }

  /** Runs Node, with these variables added. */
  async attempt(
    words: readonly string[],
    variables: Readonly<Record<string, string>> = {},
    within = ".",
  ): Promise<{ code: number | null; output: string }> {
    const { folder } = this;
    const environment = {
      NO_COLOR: "1",
      NODE_TEST_CONTEXT: undefined,
      NODE_OPTIONS: `--require ${JSON.stringify(path.join(folder, "guard.cjs"))}`,
      REAL_PORT: String(this.realPort),
      ...variables,
    };
    const options = { folder: path.join(folder, within), environment, limitMs: 300_000 };
    const { code, stderr, stdout } = await runProgram(process.execPath, words, options);
    const output = stdout + stderr;
    assert.doesNotMatch(output, /ESCAPED/);
    return { code, output };
  }

  /** Runs Node, which must succeed with that many connections to the listener. Returns its output. */
  async run(words: readonly string[], dials = 0, within = "."): Promise<string> {
    this.dials = 0;
    const { code, output } = await this.attempt(words, {}, within);
    assert.equal(code, 0, output);
    assert.equal(this.dials, dials, "connections to the real server");
    return output;
  }
}
