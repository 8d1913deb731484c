/** Runs pods with a manifest's arguments, variables and probes, and the image's variables. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { parseAllDocuments } from "yaml";
import { eventually } from "../../client/load.ts";
import { temporaryFolder } from "../../support/ports.ts";
import type { Attachment, Family, PodNetwork } from "./network.ts";

type Variables = Record<string, string>;
type Probe = { httpGet: { path: string; port: string } };
type Source = { fieldRef?: { fieldPath: string }; secretKeyRef?: { key: string } };
type Container = {
  args: string[];
  env: { name: string; valueFrom: Source }[];
  ports: { name: string; containerPort: number }[];
  readinessProbe: Probe;
  livenessProbe: Probe;
};
type Manifest = {
  metadata: { name: string };
  spec: { replicas: number; serviceName: string; template: { spec: { containers: [Container] } } };
};

export type Kind = "quorum" | "cluster";
/** The built `main.js` of a version, and its folder `deploy`. */
export type Release = { readonly entry: string; readonly deploy: string };

const NAMESPACE = "shop";

export class Pod {
  readonly name: string;
  /** Its name within the namespace. */
  readonly host: string;
  log = "";
  private readonly set: StatefulSet;
  private readonly volume: string;
  private running!: {
    readonly attachment: Attachment;
    readonly child: ChildProcess;
    readonly ended: Promise<unknown[]>;
    readonly container: Container;
    readonly command: readonly string[];
    readonly env: Variables;
  };

  constructor(set: StatefulSet, index: number) {
    const { metadata, spec } = set.manifest;
    this.set = set;
    this.name = `${metadata.name}-${index}`;
    this.host = `${this.name}.${spec.serviceName}`;
    this.volume = join(set.folder, this.name);
  }

  get ip(): string {
    return this.running.attachment.ip;
  }

  /** Starts it from the set's present release and secret, at a new address. */
  async create(): Promise<void> {
    const { family, manifest, network, release, secret } = this.set;
    const [container] = manifest.spec.template.spec.containers;
    const names = [this.host, manifest.spec.serviceName].flatMap((name) => [
      name,
      `${name}.${NAMESPACE}.svc`,
    ]);
    const attachment = await network.attach(family, names);
    const fields: Variables = {
      "metadata.name": this.name,
      "metadata.namespace": NAMESPACE,
      "status.podIP": attachment.ip,
    };
    // The default seccomp profile has no io_uring.
    const env: Variables = { PATH: process.env["PATH"]!, RESOLV_MULTI: "on", ZEROHOP_IO: "libuv" };
    const stage = readFileSync(join(release.deploy, "Dockerfile"), "utf8")
      .split(/^FROM /m)
      .at(-1)!;
    for (const [, name, value] of stage.matchAll(/^ENV (\w+)=(.*)/gm)) env[name!] = value!;
    for (const { name, valueFrom } of container.env)
      env[name] = valueFrom.fieldRef
        ? fields[valueFrom.fieldRef.fieldPath]!
        : secret[valueFrom.secretKeyRef!.key]!;
    const args = container.args.map((word) =>
      word.replace(/\$\((\w+)\)/g, (_, name) => env[name]!),
    );
    const command = [...attachment.enter, process.execPath, release.entry];
    mkdirSync(this.volume, { recursive: true });
    const child = spawn("nsenter", [...command, "redis-server", ...args], {
      cwd: this.volume,
      env,
    });
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text) => (this.log += text));
    this.running = { attachment, child, ended: once(child, "close"), container, command, env };
  }

  async delete(): Promise<void> {
    const { attachment, child, ended } = this.running;
    child.kill("SIGTERM");
    assert.equal((await ended)[0], 0, this.log);
    attachment.unplug();
  }

  /** Its machine is gone, and has closed nothing. */
  async vanish(): Promise<void> {
    const { attachment, child, ended } = this.running;
    attachment.unplug();
    child.kill("SIGKILL");
    await ended;
  }

  loseVolume(): void {
    rmSync(this.volume, { recursive: true });
  }

  /** The status and the text; empty without an answer. */
  async probe(which: "readinessProbe" | "livenessProbe" = "readinessProbe"): Promise<string> {
    const { container } = this.running;
    const { path, port } = container[which].httpGet;
    const { containerPort } = container.ports.find(({ name }) => name === port)!;
    const host = this.set.family === 6 ? `[${this.ip}]` : this.ip;
    return fetch(`http://${host}:${containerPort}${path}`).then(
      async (answer) => `${answer.status} ${(await answer.text()).trim()}`,
      () => "",
    );
  }

  untilReady(): Promise<void> {
    return eventually(async () => (await this.probe()) === "200 ok");
  }

  /** Like `kubectl exec POD -- zerohop …`. */
  async zerohop(...args: string[]): Promise<string> {
    const { command, env } = this.running;
    return (await promisify(execFile)("nsenter", [...command, ...args], { env })).stdout.trim();
  }
}

export class StatefulSet {
  readonly network: PodNetwork;
  readonly kind: Kind;
  readonly family: Family;
  readonly folder: string = temporaryFolder();
  readonly pods: readonly Pod[];
  readonly secret: Variables = { password: "change-me", "quorum-secret": "change-me-too" };
  release: Release;

  constructor(network: PodNetwork, kind: Kind, release: Release, family: Family) {
    this.network = network;
    this.kind = kind;
    this.release = release;
    this.family = family;
    this.pods = Array.from({ length: this.manifest.spec.replicas }, (_, i) => new Pod(this, i));
  }

  get manifest(): Manifest {
    const text = readFileSync(join(this.release.deploy, "kubernetes", `${this.kind}.yaml`), "utf8");
    return parseAllDocuments(text).at(-1)!.toJS();
  }

  /** The steps of docs/operate.md. */
  async install(): Promise<void> {
    await this.createAll();
    const addresses = this.pods.map(({ ip }) => `${ip}:6379`);
    if (this.kind === "cluster")
      await this.pods[0]!.zerohop("cluster", "create", ...addresses, "--replicas", "1", "--yes");
    const followers = this.kind === "cluster" ? this.pods.length / 2 : this.pods.length - 1;
    await eventually(
      () => this.pods.filter(({ log }) => /sync: Finished/.test(log)).length === followers,
    );
  }

  private async createAll(): Promise<void> {
    for (const pod of this.pods) await pod.create();
    for (const pod of this.pods) await pod.untilReady();
  }

  async restartAll(): Promise<void> {
    await Promise.all(this.pods.map((pod) => pod.delete()));
    await this.createAll();
  }

  /** A rolling update. `between` stands for `minReadySeconds`. */
  async roll(between: () => Promise<void>): Promise<void> {
    for (const pod of this.pods.toReversed()) {
      await pod.delete();
      await pod.create();
      await pod.untilReady();
      await between();
    }
  }

  async find(role: "master" | "slave"): Promise<Pod> {
    for (const pod of this.pods) if ((await pod.zerohop("cli", "role")).includes(role)) return pod;
    assert.fail(`no pod is a ${role}`);
  }
}
