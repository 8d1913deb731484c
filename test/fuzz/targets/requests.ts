/** Requests of a client, to a whole server that logs them. */
import type { Random } from "../../support/random.ts";
import { Calls } from "../calls.ts";
import { mutate } from "../mutate.ts";
import {
  bytesOf,
  checkServers,
  newStage,
  type Round,
  requestText,
  startServer,
} from "../target.ts";

export const RESP_WORDS: readonly string[] = [
  ...["\r\n", "\n", "*", "$", "*0\r\n", "*-1\r\n", "$-1\r\n", '"', "'", "\\x", " "],
  ...["MULTI\r\n", "EXEC\r\n", "HELLO 3\r\n", "SELECT 1\r\n", "RESET\r\n"],
];

function serve(random: Random, next: () => string): Round {
  const stage = newStage(random);
  const server = startServer(stage, 1, { appendonly: random.pick(["yes", "no"]) });
  return {
    next,
    feed(input) {
      const line = server.open(0);
      line.write = () => true;
      const cut = random.chance(0.5) ? input.length : random.below(input.length + 1);
      for (const piece of [input.slice(0, cut), input.slice(cut)]) {
        if (piece !== "" && !line.isDestroyed) line.session!.onData(bytesOf(piece), piece.length);
      }
      stage.time.run(0.1);
      line.session!.onClose();
    },
    end: () => checkServers([server]),
  };
}

/** Damaged bytes, as arrays and inline. */
export function resp(random: Random): Round {
  const calls = new Calls(random);
  const corpus = Array.from({ length: 500 }, () =>
    random.chance(0.2) ? `${calls.next().join(" ")}\r\n` : requestText(calls.next()),
  );
  return serve(random, () =>
    mutate(random.pick(corpus) + random.pick(corpus), random, { corpus, words: RESP_WORDS }),
  );
}

/** Well-formed requests with odd arguments: alone, in a transaction or in a script. */
export function commands(random: Random): Round {
  const calls = new Calls(random);
  return serve(random, () => {
    const words = calls.next();
    if (random.chance(0.8)) return requestText(words);
    if (random.chance(0.5)) return [["MULTI"], words, ["EXEC"]].map(requestText).join("");
    return requestText(["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words]);
  });
}
