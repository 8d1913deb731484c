/** For `node --import`: a seccomp filter that refuses io_uring, as a container's profile does. */

import { HAS_LAYOUTS, KERNEL } from "../../src/env/linux/layouts.ts";
import { withoutWarnings } from "../../src/env/runtime.ts";

type Ffi = typeof import("node:ffi");

const [LOAD_WORD, JUMP_IF_EQUAL, RETURN] = [0x20, 0x15, 0x06];
const [SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW] = [0x50000, 0x7fff0000];
const [PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER] = [22, 38, 2n];

function deny(ffi: Ffi, call: number): void {
  const filter = new Uint32Array(new ArrayBuffer(32));
  filter.set([LOAD_WORD, 0, JUMP_IF_EQUAL | (1 << 24), call]);
  filter.set([RETURN, SECCOMP_RET_ERRNO | KERNEL.EPERM, RETURN, SECCOMP_RET_ALLOW], 4);
  const program = new BigUint64Array(new ArrayBuffer(16));
  program.set([4n, ffi.getRawPointer(filter)]);
  const { prctl } = ffi.dlopen(null, {
    prctl: { return: "int32", arguments: ["int32", "int64", "int64", "int64", "int64"] },
  }).functions;
  const results = [
    prctl(PR_SET_NO_NEW_PRIVS, 1n, 0n, 0n, 0n),
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ffi.getRawPointer(program), 0n, 0n),
  ];
  if (results.some((result) => result !== 0)) throw new Error("the filter was refused");
}

// Without `node:ffi`, a server has no io_uring anyway.
const ffi = withoutWarnings(() => process.getBuiltinModule("node:ffi")) as Ffi | undefined;
const denied = process.env["ZEROHOP_TEST_DENIED_CALL"] ?? KERNEL.__NR_io_uring_setup;
if (ffi !== undefined && HAS_LAYOUTS) deny(ffi, Number(denied));
