/**
 * What a test runner's preset adds to `zerohop/register` for each file: it binds the ports and sets
 * the variables. The engine is loaded, and the server started, at the first connection or
 * `globalServer()`.
 */
import { randomHex } from "../env/entropy.ts";
import { noteKitListener } from "../env/kit-listeners.ts";
import type { Sandbox } from "../env/sandbox.ts";
import { reservePort } from "../env/sockets/listeners/reserved-port.ts";
import { setGlobalServer, setVariables } from "./current-server.ts";
import type { Reservation } from "./global-server.ts";
import type { LazyEngine } from "./lazy-engine.ts";
import { HOST } from "./runner.ts";
import type { TestServer } from "./types.ts";

type Offer = {
  readonly sandbox: Sandbox;
  readonly reservation: Reservation;
  server: TestServer | null;
};

export class Presets {
  private readonly engine: LazyEngine;
  private last: Offer | null = null;

  constructor(engine: LazyEngine) {
    this.engine = engine;
  }

  async begin(sandbox: Sandbox, hasHttp: boolean): Promise<void> {
    const { engine, last } = this;
    // Where the runner keeps modules, their clients have the ports of the last file.
    const isKept = last?.sandbox === sandbox && (last.reservation.http !== null) === hasHttp;
    if (isKept && last.server !== null) {
      await engine.get().startGlobalServer(last.reservation.options, "", sandbox);
      return;
    }
    const offer = isKept ? last : await this.reserve(sandbox, hasHttp);
    if (offer !== last && last?.server === null) {
      noteKitListener(last.reservation.redis.port, "closed");
      last.reservation.redis.close();
      last.reservation.http?.close();
    }
    this.last = offer;
    await engine.loaded?.endIdleServers(sandbox);
    const { http, redis, token } = offer.reservation;
    setGlobalServer(() => this.start(offer));
    setVariables(
      sandbox,
      { host: HOST, port: redis.port, url: `redis://${HOST}:${redis.port}` },
      http && { url: `http://${HOST}:${http.port}`, token },
    );
  }

  private async reserve(sandbox: Sandbox, hasHttp: boolean): Promise<Offer> {
    const start = (): void => void this.start(offer);
    const reservation = {
      options: hasHttp ? { http: true } : {},
      redis: await reservePort(HOST, start),
      http: hasHttp ? await reservePort(HOST, start) : null,
      token: hasHttp ? randomHex(16) : "",
    };
    noteKitListener(reservation.redis.port, "open");
    const offer: Offer = { sandbox, reservation, server: null };
    return offer;
  }

  private start(offer: Offer): TestServer {
    offer.server ??= this.engine.started(
      "server",
      this.engine.get().startReserved(offer.reservation, offer.sandbox),
    );
    return offer.server;
  }
}
