/** The preload of `zerohop run --redirect`. npm, compilers and test workers all load it. */
import { installDivertHooks } from "../env/divert-hooks.ts";
import { addToChildEnvironments } from "../env/process/child-environments.ts";
import { addressOf } from "../testing/redirect/addresses.ts";
import { dialingClient } from "../testing/redirect/known-clients.ts";
import { Routes } from "../testing/redirect/routes.ts";
import { type Header, settingsIn, treeVariables } from "../testing/redirect/tree-protocol.ts";

const settings = settingsIn(process.env["NODE_OPTIONS"] ?? "");
const routes = new Routes("all");
routes.set(settings?.intercept ?? [], "memory");
routes.set(settings?.passThrough ?? [], "network");

if (settings !== null)
  addToChildEnvironments((env) =>
    // The child may be the first process of a nested tree.
    treeVariables(import.meta.dirname, settingsIn(env["NODE_OPTIONS"] ?? "") ?? settings, env),
  );

installDivertHooks({
  skipsLookup: (host, callers) => routes.skipsLookup(host, callers),
  divert({ callers, options: { host, path, port } }) {
    const place = { host, path, port };
    const client = dialingClient(callers);
    const decision = routes.decide(place, client, process.env);
    if (decision === "network" || decision === "other") return null;
    const header: Header = { place, takesEither: client === "zerohop" };
    const isClosed = decision === "closed";
    const reason = isClosed ? "the server is down" : "zerohop run --redirect has ended";
    return {
      path: isClosed ? null : (settings?.path ?? null),
      header: `${JSON.stringify(header)}\n`,
      refusal: `${addressOf(place)}: ${reason}`,
    };
  },
});
