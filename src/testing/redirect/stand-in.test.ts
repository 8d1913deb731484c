import assert from "node:assert/strict";
import { test } from "node:test";
import { addressOf } from "./addresses.ts";
import { StandIn } from "./stand-in.ts";

const PLACES = { p: { port: 7000 }, f: {} };

function orders(length: number): string[] {
  return length === 0 ? [""] : orders(length - 1).flatMap((s) => [`${s}u`, `${s}p`, `${s}f`]);
}

test("in every order of dials, each name keeps one server, and the two addresses differ", () => {
  for (const order of orders(5)) {
    const standIn = new StandIn(PLACES.p, PLACES.f);
    const servers = new Map<string, string>();
    for (const name of `${order}upf`) {
      const place = name === "u" ? standIn.serverOfUrl() : standIn.serverAt(PLACES[name as "p"]);
      assert.equal(servers.get(name) ?? addressOf(place), addressOf(place), order);
      servers.set(name, addressOf(place));
    }
    assert.notEqual(servers.get("p"), servers.get("f"), order);
    const meant = /^(?:f+u|u+f)/.test(`${order}upf`) ? "f" : "p";
    assert.equal(servers.get("u"), servers.get(meant), order);
    assert.equal(standIn.place, PLACES[meant], order);
  }
});
