import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { HAS_LAYOUTS, KERNEL, NEWER_KERNEL, STRUCTS } from "../../src/env/linux/layouts.ts";
import { needs, requireTool } from "../support/environment.ts";

const HEADERS = ["errno", "poll", "stddef", "sys/epoll", "sys/mman", "sys/socket", "sys/syscall"];
const options = HAS_LAYOUTS ? needs("cc") : { skip: "only on Linux x64 and arm64" };

function compile(facts: readonly [string, number][]): string {
  const lines = [
    ...[
      ...HEADERS,
      "sys/ioctl",
      "netinet/in",
      "netinet/tcp",
      "linux/aio_abi",
      "linux/io_uring",
      "linux/time_types",
    ].map((name) => `#include <${name}.h>`),
    ...facts.map(([what, value]) => {
      const check = `static_assert(${what} == ${value}, "${what}");`;
      return what in NEWER_KERNEL ? `#ifdef ${what}\n${check}\n#endif` : check;
    }),
  ];
  const words = ["-x", "c", "-std=c23", "-D_GNU_SOURCE", "-fsyntax-only", "-"];
  return spawnSync(requireTool("cc"), words, { input: lines.join("\n"), encoding: "utf8" }).stderr;
}

test("the layouts are those of the headers", options, () => {
  const facts: [string, number][] = Object.entries({ ...KERNEL, ...NEWER_KERNEL });
  for (const [name, members] of Object.entries(STRUCTS)) {
    for (const [member, value] of Object.entries(members)) {
      const what =
        member === "sizeof" ? `sizeof(struct ${name})` : `offsetof(struct ${name}, ${member})`;
      facts.push([what, value]);
    }
  }
  assert.equal(compile(facts), "");
  assert.match(compile([["IORING_OP_SEND", KERNEL.IORING_OP_RECV]]), /IORING_OP_SEND/);
});
