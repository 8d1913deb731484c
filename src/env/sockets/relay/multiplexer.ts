/**
 * Carries the relays of all clients between two threads, on the portable I/O path. Messages go
 * through a ring buffer in each direction, and a port wakes the reader once for a whole turn.
 *
 * A message that does not fit overflows to the port. Later messages also use the port until the
 * reader has caught up, and the reader empties the ring first, so the order is kept.
 */
import { openChannel, openPorts, type ThreadChannel, type ThreadPort } from "../../channel.ts";
import type { RelayChannel, RelayReceiver } from "./relay.ts";
import { type RelayMessage, RelayRing, ringMemory } from "./relay-ring.ts";

const RING_BYTES = 1 << 20;
/** How long a non-urgent message waits for another message to wake the reader. */
const LAZY_MS = 10;

/** 1 from a wake-up until the reader starts to read. */
const IS_WOKEN = 0;
/** The number of overflowed messages that the reader has not handled. */
const OVERFLOWED = 1;

type Direction = { readonly ring: SharedArrayBuffer; readonly state: Int32Array };
type Overflow = { readonly id: number; readonly message: RelayMessage };

/** The parts that a thread needs for its `Multiplexer`. The port must be transferred. */
export type MultiplexerEnd = {
  readonly port: ThreadPort;
  readonly incoming: Direction;
  readonly outgoing: Direction;
};

type Mailbox = {
  /** Null until the channel is opened. */
  receive: RelayReceiver | null;
  readonly messages: RelayMessage[];
};

export function multiplexerEnds(ringBytes: number = RING_BYTES): [MultiplexerEnd, MultiplexerEnd] {
  const direction = (): Direction => ({
    ring: ringMemory(ringBytes),
    state: new Int32Array(new SharedArrayBuffer(8)),
  });
  const [first, second] = openPorts();
  const [there, back] = [direction(), direction()];
  return [
    { port: first, incoming: back, outgoing: there },
    { port: second, incoming: there, outgoing: back },
  ];
}

export class Multiplexer {
  /** The id of the last channel that was opened. */
  lastId = 0;
  private readonly end: MultiplexerEnd;
  private readonly port: ThreadChannel<Overflow | "wake">;
  private readonly incoming: RelayRing;
  private readonly outgoing: RelayRing;
  private readonly mailboxes: Map<number, Mailbox> = new Map();
  /** Mailboxes with messages for the next turn. */
  private readonly due: Set<Mailbox> = new Set();
  /** Messages that were taken off the port and are not handled yet. */
  private readonly overflow: Overflow[] = [];
  /** The highest urgency among the messages sent since the other thread was last woken. */
  private unannounced: "none" | "lazy" | "urgent" = "none";
  private isTurnDue = false;
  private isTimerSet = false;

  constructor(end: MultiplexerEnd) {
    this.end = end;
    this.incoming = new RelayRing(end.incoming.ring);
    this.outgoing = new RelayRing(end.outgoing.ring);
    this.port = openChannel(end.port, (message) => {
      if (message !== "wake") this.overflow.push(message);
      // Deferred, since a port that keeps receiving messages would starve the rest of the event
      // loop.
      this.scheduleTurn();
    });
  }

  /** Both threads must open their channels in the order of the ids, which start at 1. */
  open(id: number, receive: RelayReceiver): RelayChannel {
    const mailbox = this.mailboxOf(id)!;
    this.lastId = id;
    mailbox.receive = receive;
    if (mailbox.messages.length > 0) this.markDue(mailbox);
    return {
      post: (message) => {
        this.write(id, message);
        this.unannounced = "urgent";
        this.scheduleTurn();
      },
      postLazily: (message) => {
        this.write(id, message);
        if (this.unannounced === "none") this.announceLater();
      },
      take: () => {
        if (mailbox.messages.length === 0) this.collect();
        return mailbox.messages.shift() ?? null;
      },
      close: () => {
        this.mailboxes.delete(id);
        mailbox.messages.length = 0;
      },
    };
  }

  /** Wakes the other thread now. Call it if this thread's turn will not end for a while. */
  flush(): void {
    if (this.unannounced === "none") return;
    this.unannounced = "none";
    if (Atomics.exchange(this.end.outgoing.state, IS_WOKEN, 1) === 0) this.port.post("wake");
  }

  private write(id: number, message: RelayMessage): void {
    const { state } = this.end.outgoing;
    if (Atomics.load(state, OVERFLOWED) === 0 && this.outgoing.write(id, message)) return;
    Atomics.add(state, OVERFLOWED, 1);
    this.port.post({ id, message: copyOf(message) });
  }

  private announceLater(): void {
    this.unannounced = "lazy";
    if (this.isTimerSet) return;
    this.isTimerSet = true;
    setTimeout(() => {
      this.isTimerSet = false;
      this.flush();
    }, LAZY_MS).unref();
  }

  private scheduleTurn(): void {
    if (this.isTurnDue) return;
    this.isTurnDue = true;
    setImmediate(this.turn);
  }

  /** Delivers the incoming messages, then wakes the other thread for any urgent outgoing ones. */
  private readonly turn = (): void => {
    for (const mailbox of this.due) {
      this.due.delete(mailbox);
      while (mailbox.messages.length > 0) mailbox.receive!(mailbox.messages.shift()!, false);
    }
    this.read(this.deliver);
    this.isTurnDue = false;
    if (this.unannounced === "urgent") this.flush();
    if (this.due.size > 0) this.scheduleTurn();
  };

  /** Moves all incoming messages into the mailboxes, without calling a receiver. */
  private collect(): void {
    for (let next = this.port.take(); next !== null; next = this.port.take())
      if (next !== "wake") this.overflow.push(next);
    this.read(this.keep);
  }

  private read(handle: (id: number, message: RelayMessage) => void): void {
    const { state } = this.end.incoming;
    Atomics.store(state, IS_WOKEN, 0);
    this.incoming.read(handle);
    for (let next = this.overflow.shift(); next !== undefined; next = this.overflow.shift()) {
      Atomics.sub(state, OVERFLOWED, 1);
      handle(next.id, next.message);
    }
  }

  private readonly deliver = (id: number, message: RelayMessage): void => {
    const mailbox = this.mailboxes.get(id);
    if (mailbox?.receive && mailbox.messages.length === 0) mailbox.receive(message, true);
    else this.keep(id, message);
  };

  private readonly keep = (id: number, message: RelayMessage): void => {
    const mailbox = this.mailboxOf(id);
    if (mailbox === undefined) return;
    mailbox.messages.push(copyOf(message));
    if (mailbox.receive !== null) this.markDue(mailbox);
  };

  /** A channel's mailbox, created on first use. Undefined if the channel has been closed. */
  private mailboxOf(id: number): Mailbox | undefined {
    if (id > this.lastId && !this.mailboxes.has(id))
      this.mailboxes.set(id, { receive: null, messages: [] });
    return this.mailboxes.get(id);
  }

  private markDue(mailbox: Mailbox): void {
    this.due.add(mailbox);
    this.scheduleTurn();
  }
}

function copyOf(message: RelayMessage): RelayMessage {
  return typeof message === "object" ? new Uint8Array(message) : message;
}
