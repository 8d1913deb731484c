/**
 * The numbers and structures of Linux's interface on x64 and arm64. Each is keyed by the C
 * expression that gives it, and `test/links/kernel-layouts.test.ts` compiles those against the
 * headers.
 */

/** Elsewhere the same numbers name other system calls. */
export const HAS_LAYOUTS: boolean =
  process.platform === "linux" && (process.arch === "x64" || process.arch === "arm64");

const isArm: boolean = process.arch === "arm64";

export const KERNEL = {
  __NR_io_setup: (isArm ? 0 : 206) as number,
  __NR_io_destroy: (isArm ? 1 : 207) as number,
  __NR_io_submit: (isArm ? 2 : 209) as number,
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

  IOCB_CMD_PREAD: 0,
  IOCB_CMD_PWRITE: 1,
  EPOLL_CLOEXEC: 0x80000,
  EPOLL_CTL_ADD: 1,
  EPOLL_CTL_DEL: 2,
  EPOLLIN: 1,

  AF_UNIX: 1,
  SOCK_STREAM: 1,
  SOCK_NONBLOCK: 0x800,
  SOCK_CLOEXEC: 0x80000,
  SOL_SOCKET: 1,
  SO_SNDBUF: 7,
  SO_RCVBUF: 8,
  IPPROTO_TCP: 6,
  TCP_NOTSENT_LOWAT: 25,
  SHUT_WR: 1,
  SHUT_RDWR: 2,
  MSG_DONTWAIT: 0x40,
  MSG_WAITALL: 0x100,
  MSG_NOSIGNAL: 0x4000,
  POLLIN: 1,
  POLLRDHUP: 0x2000,
  FIONREAD: 0x541b,
  TIOCOUTQ: 0x5411,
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

/** Since Linux 5.14 and 6.15. Older headers lack them, and older kernels do not offer them. */
export const NEWER_KERNEL = {
  SO_BUF_LOCK: 72,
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
  iocb: {
    sizeof: 64,
    aio_data: 0,
    aio_lio_opcode: 16,
    aio_fildes: 20,
    aio_buf: 24,
    aio_nbytes: 32,
  },
  io_event: { sizeof: 32, data: 0, res: 16 },
  // Only x64 packs it.
  epoll_event: { sizeof: (isArm ? 16 : 12) as number, events: 0, data: (isArm ? 8 : 4) as number },
  iovec: { sizeof: 16, iov_base: 0, iov_len: 8 },
  msghdr: { sizeof: 56, msg_iov: 16, msg_iovlen: 24 },
  __kernel_timespec: { sizeof: 16, tv_sec: 0, tv_nsec: 8 },
} as const;
