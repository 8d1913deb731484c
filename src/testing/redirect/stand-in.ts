/**
 * Where the `REDIS_URL` of `run --redirect` leads a process that has loaded no `.env` file.
 *
 * Without ZeroHop such a process has no `REDIS_URL`. Its code then falls back either on the address
 * that the project's files name, or on the default one. So the URL leads to the project's server,
 * unless the tree uses the default address before anything has shown that it knows the project's.
 * The choice is made once, and the two addresses always stay two servers.
 */
import { addressOf, type Place } from "./addresses.ts";

export class StandIn {
  private readonly project: Place;
  private readonly fallback: Place;
  /** Of the two addresses, the one that counts so far. */
  private dialed: Place | null = null;
  /**
   * "open": the URL has a server, which goes to the first of the addresses that is dialed.
   * "swapped": that was the fallback, so each address has the other's server.
   */
  private phase: "unused" | "open" | "settled" | "swapped" = "unused";

  constructor(project: Place, fallback: Place) {
    this.project = project;
    this.fallback = fallback;
  }

  /** The address that the URL stands for. */
  get place(): Place {
    return this.dialed ?? this.project;
  }

  /** The place under which the URL's server is kept. */
  serverOfUrl(): Place {
    if (this.phase === "unused") this.phase = this.dialed === null ? "open" : "settled";
    return this.phase === "swapped" ? this.project : this.place;
  }

  /** The place under which the server of a named address is kept. */
  serverAt(place: Place): Place {
    const { project, fallback } = this;
    const own = [project, fallback].find((one) => addressOf(one) === addressOf(place));
    if (own === undefined) return place;
    if (this.phase === "open") {
      this.dialed = own;
      this.phase = own === project ? "settled" : "swapped";
    } else if (this.phase === "unused" && this.dialed !== project) this.dialed = own;
    if (this.phase !== "swapped") return place;
    return own === project ? fallback : project;
  }
}
