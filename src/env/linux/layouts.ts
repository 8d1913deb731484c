/**
 * The numbers and structures of Linux's interface, as on x64. Each is keyed by the C expression
 * that gives it, and `test/links/kernel-layouts.test.ts` compiles those against the headers.
 */

export const KERNEL = {
  __NR_io_uring_setup: 425,
  __NR_io_uring_enter: 426,
  __NR_io_uring_register: 427,

  IORING_SETUP_CQSIZE: 8,
  IORING_SETUP_SUBMIT_ALL: 128,
  IORING_SETUP_TASKRUN_FLAG: 512,
  IORING_SETUP_SINGLE_ISSUER: 4096,
  IORING_SETUP_DEFER_TASKRUN: 8192,
  IORING_OFF_SQ_RING: 0,
  IORING_OFF_SQES: 0x10000000,
  IORING_ENTER_GETEVENTS: 1,
  IORING_REGISTER_PBUF_RING: 22,
  IORING_SQ_CQ_OVERFLOW: 2,
  IORING_SQ_TASKRUN: 4,

  IORING_OP_POLL_ADD: 6,
  IORING_OP_TIMEOUT: 11,
  IORING_OP_TIMEOUT_REMOVE: 12,
  IORING_OP_ASYNC_CANCEL: 14,
  IORING_OP_SEND: 26,
  IORING_OP_RECV: 27,
  IOSQE_BUFFER_SELECT: 32,
  IOSQE_CQE_SKIP_SUCCESS: 64,
  IORING_RECV_MULTISHOT: 2,
  IORING_TIMEOUT_UPDATE: 2,
  IORING_CQE_F_BUFFER: 1,
  IORING_CQE_F_MORE: 2,
  IORING_CQE_BUFFER_SHIFT: 16,

  AF_UNIX: 1,
  SOCK_STREAM: 1,
  SOCK_NONBLOCK: 0x800,
  SOCK_CLOEXEC: 0x80000,
  SOL_SOCKET: 1,
  SO_SNDBUF: 7,
  SHUT_WR: 1,
  SHUT_RDWR: 2,
  MSG_DONTWAIT: 0x40,
  MSG_WAITALL: 0x100,
  MSG_NOSIGNAL: 0x4000,
  POLLIN: 1,
  MADV_DONTNEED: 4,
  PROT_READ: 1,
  PROT_WRITE: 2,
  MAP_SHARED: 1,
  MAP_PRIVATE: 2,
  MAP_ANONYMOUS: 0x20,

  EPERM: 1,
  EINTR: 4,
  EAGAIN: 11,
  ENOMEM: 12,
  EBUSY: 16,
  EINVAL: 22,
  ENOSYS: 38,
  ENOBUFS: 105,
  ECANCELED: 125,
} as const;

/** Since Linux 6.15. Older headers lack them, and older kernels do not report the feature. */
export const NEWER_KERNEL = {
  IORING_FEAT_NO_IOWAIT: 0x20000,
  IORING_ENTER_NO_IOWAIT: 0x80,
} as const;

/** For each structure, its size and the offsets of the members that we use, in bytes. */
export const STRUCTS = {
  io_uring_params: {
    sizeof: 120,
    cq_entries: 4,
    flags: 8,
    features: 20,
    "sq_off.head": 40,
    "sq_off.tail": 44,
    "sq_off.flags": 56,
    "sq_off.array": 64,
    "cq_off.head": 80,
    "cq_off.tail": 84,
    "cq_off.cqes": 100,
  },
  io_uring_sqe: {
    sizeof: 64,
    opcode: 0,
    flags: 1,
    ioprio: 2,
    fd: 4,
    off: 8,
    addr: 16,
    len: 24,
    msg_flags: 28,
    user_data: 32,
  },
  io_uring_cqe: { sizeof: 16, user_data: 0, res: 8, flags: 12 },
  io_uring_buf: { sizeof: 16, addr: 0, len: 8, bid: 12 },
  io_uring_buf_ring: { tail: 14 },
  io_uring_buf_reg: { sizeof: 40, ring_addr: 0, ring_entries: 8 },
  __kernel_timespec: { sizeof: 16, tv_sec: 0, tv_nsec: 8 },
} as const;
