/** Commands that make a key of every type and encoding, all with one prefix. */

const FAR = "99999999999999";

export function everyType(prefix: string, elements = 3000, entries = 250): string[][] {
  const many = (words: (n: number) => string[]): string[] =>
    Array.from({ length: elements }, (_, n) => words(n)).flat();
  const long = "x".repeat(70_000);
  const small = [
    "SET number 12345",
    `SET expires v PXAT ${FAR}`,
    "HSET small-hash a 1 b 2",
    "RPUSH small-list a b 3",
    "SADD ints 1 2 3",
    "SADD small-set a b 3",
    "ZADD small-zset 1 a 2.5 b",
    "PFADD sketch a b c",
    `PEXPIREAT hash ${FAR}`,
    ...Array.from({ length: entries }, (_, n) => `XADD stream 1-${n + 1} field ${n}`),
    "XDEL stream 1-7",
  ];
  const commands = [
    ["SET", "long", long],
    ["HSET", "hash", "long", long, ...many((n) => [`field:${n}`, String(n)])],
    ["RPUSH", "list", ...many((n) => [n % 2 ? `element:${n}` : String(-n)]), long, ""],
    ["SADD", "set", ...many((n) => [`member:${n}`])],
    ["ZADD", "zset", "inf", "top", ...many((n) => [String(n / 4), String(n)])],
    ...small.map((line) => line.split(" ")),
  ];
  return [
    ...commands.map(([name, key, ...rest]) => [name!, prefix + key, ...rest]),
    `XGROUP CREATE ${prefix}stream group 0`.split(" "),
    `XREADGROUP GROUP group reader COUNT 5 STREAMS ${prefix}stream >`.split(" "),
  ];
}

/** A small and a big JSON document. They are apart, since the reference servers have no JSON. */
export function documents(prefix: string): string[][] {
  return [
    ["JSON.SET", `${prefix}small-json`, "$", '{"2":1.0,"1":[9007199254740993]}'],
    ["JSON.SET", `${prefix}json`, "$", `{"long":"${"x".repeat(70_000)}"}`],
  ];
}
