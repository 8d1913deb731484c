/** A server chooses its I/O path, names it, and falls back without a warning. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { KERNEL, NEWER_KERNEL, STRUCTS } from "../../src/env/linux/layouts.ts";
import { restricted } from "../support/environment.ts";
import { textOf } from "../support/resp-parser.ts";
import { type Launch, runZeroHop, type Server, startZeroHop } from "../support/servers.ts";
import { needsOf } from "./pairs.ts";

const AUTO = { ZEROHOP_IO: "auto" };

async function assertPath(launch: Launch, path: string, reason: RegExp): Promise<void> {
  const environment = { ...AUTO, ...launch.environment };
  const server = await startZeroHop({ threads: 2, save: "" }, { ...launch, environment });
  let warnings = "";
  server.child.stderr!.on("data", (chunk) => (warnings += chunk));
  for (let n = 0; n < 2; n++) {
    const info = textOf((await (await server.connect()).call("INFO", "server")).reply);
    assert.equal(/^io_path:(.*)\r/m.exec(info)?.[1], path);
    assert.match(/^io_path_reason:(.*)\r/m.exec(info)![1]!, reason);
  }
  await server.stop();
  assert.match(new RegExp(`Using the ${path} I/O path: (.*)`).exec(server.output())![1]!, reason);
  assert.doesNotMatch(server.output(), /\(node:\d+\).*(FFI|Deprecation)/);
  assert.equal(warnings, "");
}

function denying(call: number): NodeJS.ProcessEnv {
  return {
    NODE_OPTIONS: `--import ${import.meta.resolve("./deny-io-uring.js")}`,
    ZEROHOP_TEST_DENIED_CALL: String(call),
  };
}

function preloading(code: string): Launch {
  const options = `--import data:text/javascript,${encodeURIComponent(code)}`;
  return { environment: { NODE_OPTIONS: options.replaceAll("'", "%27") } };
}

/** `code` may replace the functions `c` that the server gets from `ffi`. */
function changingCalls(code: string): Launch {
  return preloading(`const get = process.getBuiltinModule;
    process.getBuiltinModule = (name) => {
      const ffi = get(name);
      if (name !== "node:ffi") return ffi;
      const dlopen = (...words) => {
        const c = { ...ffi.dlopen(...words).functions };
        ${code};
        return { functions: c };
      };
      return { ...ffi, dlopen };
    };`);
}

for (const path of ["libuv", "portable"]) {
  test(`ZEROHOP_IO forces ${path}`, () =>
    assertPath({ environment: { ZEROHOP_IO: path } }, path, /ZEROHOP_IO/));
}

test("a Node with node:ffi turned off gets libuv", () => {
  const environment = { NODE_OPTIONS: "--no-experimental-ffi" };
  return assertPath({ environment }, "libuv", /node:ffi is turned off|need Node on Linux/);
});

describe("where a ring can run", needsOf({ base: "io_uring" }), () => {
  test("it is chosen", () => assertPath({}, "io_uring", /self-test passed/));

  test("it can be forced, and gives no warning with --pending-deprecation", () => {
    const environment = { ZEROHOP_IO: "io_uring", NODE_OPTIONS: "--pending-deprecation" };
    return assertPath({ environment }, "io_uring", /ZEROHOP_IO/);
  });

  // Node itself cannot run if only io_uring_enter is denied.
  for (const call of ["setup", "register"] as const) {
    test(`a seccomp filter that denies io_uring_${call} leaves aio`, () => {
      const environment = denying(KERNEL[`__NR_io_uring_${call}`]);
      return assertPath({ environment }, "aio", RegExp(`forbids io_uring .io_uring_${call}`));
    });
  }

  test("a forced ring that is denied ends the start", async () => {
    const environment = { ...denying(KERNEL.__NR_io_uring_setup), ZEROHOP_IO: "io_uring" };
    const { code, stderr } = await runZeroHop(["--port", "auto"], { environment });
    assert.equal(code, 1);
    assert.match(stderr, /ZEROHOP_IO: cannot use io_uring: .*forbids/);
  });

  test("aio can be forced", () =>
    assertPath({ environment: { ZEROHOP_IO: "aio" } }, "aio", /ZEROHOP_IO/));

  /** `code` may replace `submit`, in a process without io_uring. */
  const changingAio = (code: string): Launch =>
    changingCalls(`const { syscall } = c;
      let submit = syscall, setUp = syscall;
      const fail = (errno) => {
        const { __errno_location } = ffi.dlopen(null, {
          __errno_location: { return: "pointer", arguments: [] },
        }).functions;
        new Int32Array(ffi.toArrayBuffer(__errno_location(), 4, false))[0] = errno;
        return -1;
      };
      ${code};
      c.syscall = (...words) => {
        if (words[0] === ${KERNEL.__NR_io_uring_setup}) return fail(${KERNEL.EPERM});
        if (words[0] === ${KERNEL.__NR_io_setup}) return setUp(...words);
        return (words[0] === ${KERNEL.__NR_io_submit} ? submit : syscall)(...words);
      }`);

  for (const [code, reason] of [
    [`setUp = () => fail(${KERNEL.ENOSYS})`, /forbids io_uring .*; .* lacks aio .io_setup/],
    [`submit = () => fail(${KERNEL.EINVAL})`, /io_submit takes no transfers/],
    ["submit = (call, context, count) => Number(count)", /not over when io_submit returns/],
  ] as const) {
    test(`without io_uring, aio's self-test leaves libuv: ${reason.source}`, () =>
      assertPath(changingAio(code), "libuv", reason));
  }

  /** Many clients at once, so that their reads and writes go in batches. Returns their paths. */
  async function serveCrowd(server: Server): Promise<Set<string>> {
    const clients = await Promise.all(Array.from({ length: 40 }, () => server.connect()));
    for (let round = 1; round <= 20; round++) {
      const answers = await Promise.all(clients.map((each, n) => each.call("INCRBY", `k${n}`, n)));
      for (const [n, { reply }] of answers.entries()) assert.equal(textOf(reply), `${round * n}`);
    }
    const infos = await Promise.all(clients.map((each) => each.call("INFO", "server")));
    return new Set(infos.map(({ reply }) => /^io_path:(.*)\r/m.exec(textOf(reply))![1]!));
  }

  test("aio makes the transfers itself that io_submit leaves", async (t) => {
    const { environment } = changingAio(`let calls = 0;
      submit = (call, context, count, list) => {
        if (calls++ === 0) return syscall(call, context, count, list);
        return calls & 1 ? syscall(call, context, count / 2n, list) : fail(${KERNEL.EAGAIN});
      }`);
    const server = await startZeroHop({ threads: 1 }, { environment: { ...environment, ...AUTO } });
    t.after(() => server.stop());
    assert.deepEqual(await serveCrowd(server), new Set(["aio"]));
  });

  test("a thread that gets no AIO context says why, and serves beside the others", async (t) => {
    const { environment } = changingAio(`if (get("worker_threads").threadId === 2)
      setUp = () => fail(${KERNEL.EAGAIN})`);
    const server = await startZeroHop({ threads: 2 }, { environment: { ...environment, ...AUTO } });
    t.after(() => server.stop());
    assert.deepEqual(await serveCrowd(server), new Set(["aio", "libuv"]));
    assert.match(server.output(), /Using the libuv I\/O path: .*aio-max-nr is used up/);
  });

  test("a changed node:ffi leaves libuv", () => {
    const change = `const get = process.getBuiltinModule;
      process.getBuiltinModule = (name) => name === "node:ffi" ? { open() {} } : get(name);`;
    return assertPath(preloading(change), "libuv", /dlopen/);
  });

  test("a kernel that counts an idle ring as I/O wait gets aio, unless the ring is forced", async () => {
    const launch = changingCalls(`const { syscall } = c;
      c.syscall = (...words) => {
        const result = syscall(...words);
        if (words[0] !== ${KERNEL.__NR_io_uring_setup}) return result;
        const bytes = ffi.toArrayBuffer(words[2], ${STRUCTS.io_uring_params.sizeof}, false);
        const params = new Uint32Array(bytes);
        params[${STRUCTS.io_uring_params.features >> 2}] &= ~${NEWER_KERNEL.IORING_FEAT_NO_IOWAIT};
        return result;
      };`);
    await assertPath(launch, "aio", /I\/O wait/);
    const environment = { ...launch.environment, ZEROHOP_IO: "io_uring" };
    await assertPath({ environment }, "io_uring", /ZEROHOP_IO/);
  });

  // After that V8 checks at every access to a typed array: see `env/memory-grant.ts`.
  test("no thread detaches or shrinks a buffer", async () => {
    const trace = `process.getBuiltinModule("v8")
      .setFlagsFromString("--trace-protector-invalidation")`;
    const server = await startZeroHop({ threads: 2, appendonly: "yes" }, preloading(trace));
    const client = await server.connect();
    await client.call("EVAL", "return redis.call('SETRANGE', 'k', 2^25, 'x')", 0);
    await client.call("BITCOUNT", "k");
    await client.call("SAVE");
    await server.end("SIGKILL");
    assert.doesNotMatch(server.output(), /ArrayBufferDetaching/);
  });

  const failures: [string, RegExp][] = [
    ["c.shutdown = () => 0", /end of the input is lost/],
    ["process._tickCallback = () => {}", /ticks do not run/],
    ["c.uv_backend_timeout = () => -1", /does not show a timer/],
    ["c.uv_backend_timeout = () => 5", /does not show an immediate/],
    [
      `const fds = new Int32Array(new ArrayBuffer(8));
      c.socketpair(1, 1, 0, fds);
      c.uv_backend_fd = () => fds[0]`,
      /does not show a message/,
    ],
  ];
  for (const [change, reason] of failures) {
    test(`the self-test leaves libuv: ${reason.source}`, () =>
      assertPath(changingCalls(change), "libuv", reason));
  }

  test("--permission leaves the portable path", () => {
    const options = [...restricted(), "--allow-fs-write=*", "--allow-worker", "--allow-net"];
    const NODE_OPTIONS = [...options, "--disable-warning=SecurityWarning"].join(" ");
    return assertPath({ environment: { NODE_OPTIONS } }, "portable", /not available/);
  });
});
