/** Makes node-redis leave a frozen server or a former primary: see docs/clients.md. */
type Client = { connect(): Promise<unknown>; destroy(): unknown };
type Subscriber = {
  subscribe(channel: string, listener: () => void): Promise<unknown>;
  unsubscribe(channel: string): Promise<unknown>;
  sSubscribe(channel: string, listener: () => void): Promise<unknown>;
  sUnsubscribe(channel: string): Promise<unknown>;
};
export type Run<C> = <T>(call: (client: C) => Promise<T>) => Promise<T>;

const DEADLINE_MS = 5000;

/** Runs calls on a client, and replaces the client if one is overdue or gets READONLY. */
export function supervise<C extends Client>(
  create: () => C,
  setUp: (client: C) => Promise<unknown> = async () => {},
): Run<C> {
  let current: { client: C; ready: Promise<unknown> } | null = null;
  const open = (client: C) => ({ client, ready: client.connect().then(() => setUp(client)) });
  return async (call) => {
    const used = (current ??= open(create()));
    const discard = async (): Promise<void> => {
      if (current !== used) return;
      current = null;
      await used.client.destroy();
    };
    let timer: NodeJS.Timeout | undefined;
    const overdue = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("OVERDUE no reply in time")), DEADLINE_MS);
    });
    let isReady = false;
    try {
      await Promise.race([used.ready, overdue]);
      isReady = true;
      return await Promise.race([call(used.client), overdue]);
    } catch (error) {
      if (!isReady || /OVERDUE|READONLY/.test(String(error))) discard().catch(() => {});
      throw error;
    } finally {
      clearTimeout(timer);
    }
  };
}

/** Makes calls on a subscriber's connections. Give one unused shard channel for each slot. */
export function keepProbing(run: Run<Subscriber>, shardChannels: string[] = []): NodeJS.Timeout {
  const probe = async (client: Subscriber): Promise<void> => {
    await client.subscribe("probe", () => {});
    await client.unsubscribe("probe");
    for (const channel of shardChannels) {
      await client.sSubscribe(channel, () => {});
      await client.sUnsubscribe(channel);
    }
  };
  return setInterval(() => run(probe).catch(() => {}), 1000).unref();
}
