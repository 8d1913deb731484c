/**
 * Generates random calls of every write command, on a few keys of each type. Most calls are valid.
 */
import { CallMaker, type CommandSyntax, type Syntax } from "../../../test/differential/grammar.ts";
import type { Random } from "../../../test/support/random.ts";
import { Args } from "../../base/args.ts";
import { COMMANDS } from "../../commands/all.ts";
import type { Command } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import type { Argument } from "../../commands/core/grammar.ts";
import { KeyList } from "../../commands/core/key-specs.ts";
import { CommandTable } from "../../commands/core/table.ts";

/**
 * Calls that are seldom valid when generated at random. F is a field, T a time, N a small number.
 */
const RARE: readonly string[] = [
  "HSET hash:a F 1 F 2 F 3",
  "HGETDEL hash:a FIELDS 2 F F",
  "HGETEX hash:a EX N FIELDS 1 F",
  "HGETEX hash:a PERSIST FIELDS 1 F",
  "HSETEX hash:a FXX PX T FIELDS 1 F v",
  "HSETEX hash:a KEEPTTL FIELDS 1 F w",
  "HEXPIRE hash:a N FIELDS 2 F F",
  "HEXPIREAT hash:a 1 FIELDS 1 F",
  "HPEXPIRE hash:a T NX FIELDS 1 F",
  "HPEXPIREAT hash:a 1800000000000 GT FIELDS 1 F",
  "HPERSIST hash:a FIELDS 2 F F",
  "HINCRBYFLOAT hash:a F 0.3",
  "ZADD sorted-set:lex 0 F 0 F 0 F",
  "ZREMRANGEBYLEX sorted-set:lex [F (x",
  "XADD stream:a * F 1",
  "XADD stream:a IDMP F N * F 1",
  "XADD stream:a IDMPAUTO F * F 1",
  "XCFGSET stream:a IDMP-MAXSIZE N",
  "XADD stream:b MAXLEN ~ 3 N-* F 1",
  "XADD stream:b N-N F 1",
  "DEL stream:c",
  "XGROUP CREATE stream:c g 0 MKSTREAM",
  "XGROUP CREATECONSUMER stream:c g F",
  "XADD stream:c 1-1 F 1",
  "XADD stream:c 2-1 F 1",
  "XADD stream:c 3-1 F 1",
  "XREADGROUP GROUP g F COUNT 2 STREAMS stream:c >",
  "XACK stream:c g 1-1",
  "XCLAIM stream:c g F 0 2-1",
  "XNACK stream:c g SILENT IDS 2 3-1 2-1 FORCE",
  "XIDMPRECORD stream:c F F 1-1",
  "XREADGROUP GROUP g F COUNT 1 CLAIM 0 STREAMS stream:c >",
  "XAUTOCLAIM stream:c g F 0 0 COUNT 2",
  "XREADGROUP GROUP g F NOACK STREAMS stream:c >",
  "XDEL stream:c 2-1",
  "XGROUP DELCONSUMER stream:c g F",
  "XGROUP SETID stream:c g 0",
  "XREADGROUP GROUP g F STREAMS stream:c >",
  "XACKDEL stream:c g DELREF IDS 1 1-1",
  "XDELEX stream:c IDS 1 3-1",
  "XGROUP DESTROY stream:c g",
  "ZADD sorted-set:d 1 F 2 F",
  "BZMPOP 0 1 sorted-set:d MIN",
  "RPUSH list:e pivot",
  "LINSERT list:e BEFORE pivot F",
  "BITFIELD bitmap:a INCRBY u8 N N",
  "PFADD hyperloglog:z F",
  "PFDEBUG TODENSE hyperloglog:z",
  "SET moved:F 1",
  "MOVE moved:F 1",
  "XTRIM stream:b MINID = N",
  "GEOADD geo:a N N F N N F",
  "GEORADIUS geo:a N N 500 km COUNT 2 STORE geo:b",
  "GEORADIUSBYMEMBER geo:a F 900 km STOREDIST geo:c",
  "GEOSEARCHSTORE geo:b geo:a FROMLONLAT N N BYRADIUS 500 km ASC",
];

/** More rare calls, which the simulator does not make. */
const NEWER_RARE: readonly string[] = [
  'JSON.SET json:a $ {"n":N,"s":"","b":true,"l":[N,1.0],"o":{"F":N}} NX',
  'JSON.MSET json:a $.o.F [N] json:b $ {"l":[N]}',
  'JSON.MERGE json:a $.o {"F":null,"F":{"n":N}}',
  "JSON.NUMINCRBY json:a $..n N",
  "JSON.NUMMULTBY json:a $.l[0] 0.N",
  "JSON.NUMPOWBY json:b $.l[*] 2",
  'JSON.STRAPPEND json:a $.s "F"',
  "JSON.TOGGLE json:a .b",
  "JSON.ARRAPPEND json:a $.l N N",
  "JSON.ARRINSERT json:a $.l 0 N",
  "JSON.ARRPOP json:a $.l N",
  "JSON.ARRTRIM json:a $.l 0 N",
  "JSON.DEL json:a $.l[?(@>N)]",
  "JSON.CLEAR json:b $.l",
  "JSON.FORGET json:b",
  "SADD set:from F",
  "SMOVE set:from set:to F",
  "BF.RESERVE bf:a 0.N N",
  "BF.INSERT bf:a CAPACITY N ITEMS F N",
  "BF.LOADCHUNK bf:a 2 N",
  "CF.RESERVE cf:a 4 MAXITERATIONS N",
  "CF.INSERT cf:a ITEMS F F",
  "CF.INSERTNX cf:a ITEMS F N",
  "CF.DEL cf:a F",
  "CF.COMPACT cf:a",
  "CF.LOADCHUNK cf:a 2 N",
  "CMS.INITBYDIM cms:sum 4 1",
  "CMS.INITBYPROB cms:part 0.5 0.5",
  "CMS.INCRBY cms:part F N",
  "CMS.MERGE cms:sum 2 cms:sum cms:part WEIGHTS 1 N",
  "TOPK.RESERVE topk:a 2 2 2 0.9",
  "TOPK.ADD topk:a F N",
  "TOPK.INCRBY topk:a F N",
  "TDIGEST.CREATE tdigest:a COMPRESSION N",
  "TDIGEST.ADD tdigest:a N 0.N N",
  "TDIGEST.MERGE tdigest:b 1 tdigest:a",
  "TDIGEST.RESET tdigest:b",
  "ARMSET array:a N F N F",
  "ARRING array:a N F F",
  "ARDEL array:a 0 1",
  "ARSET array:a N F F",
  "ARSEEK array:a N",
  "ARDELRANGE array:a 0 9",
  "RPUSH list:many F F F F",
  "LREM list:many 1 F",
  "LMOVEM list:many list:more LEFT LEFT COUNT 2 OBO",
  "BLMOVEM list:many list:more RIGHT LEFT 0 EXACTLY 2 BULK",
  "VADD vectorset:a VALUES 2 N N F SETATTR N",
  "VADD vectorset:a VALUES 2 N 0.N N",
  "VADD vectorset:a VALUES 2 N N f1",
  "VSETATTR vectorset:a f1 N",
  "VREM vectorset:a f1",
  "TS.ADD timeseries:N T N CHUNK_SIZE 48 DUPLICATE_POLICY SUM LABELS F N",
  "DEL timeseries:from timeseries:to",
  "TS.CREATE timeseries:from",
  "TS.CREATE timeseries:to",
  "TS.CREATERULE timeseries:from timeseries:to AGGREGATION avg N",
  "TS.MADD timeseries:from T N timeseries:from T N timeseries:from T N",
  "TS.DEL timeseries:from - T",
  "RENAME timeseries:to timeseries:N",
  "TS.INCRBY timeseries:from N",
  "TS.CREATE timeseries:to",
  "TS.CREATERULE timeseries:from timeseries:to AGGREGATION twa N",
  "TS.DELETERULE timeseries:from timeseries:to",
  "ZADD sorted-set:g N f1",
  "ZDIFFSTORE sorted-set:h 1 sorted-set:g",
  "ZREM sorted-set:g f1",
  "SET string:same v",
  "DELIFEQ string:same v",
  "ZADD sorted-set:f N F",
  "ZINTERSTORE sorted-set:e 1 sorted-set:f",
];

const NEWER_NAMES = /^ar|lmovem$/;

function filled(line: string, random: Random): string[] {
  const fill = (letter: string): string => {
    if (letter === "F") return random.pick(["f1", "f2", "f3", "f4", "10"]);
    return letter === "T" ? String(random.between(1, 5000)) : String(random.between(1, 9));
  };
  return line.split(" ").map((word) => word.replace(/\b[FTN]\b/g, fill));
}

function syntaxOf({
  multiple,
  multipleToken,
  name,
  optional,
  parts,
  token,
  type,
}: Argument): Syntax {
  const flags = [
    ...(optional ? ["optional"] : []),
    ...(multiple ? ["multiple"] : []),
    ...(multipleToken ? ["multiple_token"] : []),
  ];
  return { name, type, token, flags, arguments: (parts ?? []).map(syntaxOf) };
}

function argsOf(words: readonly string[]): Args {
  const args = new Args();
  args.reserve(words.length);
  args.count = words.length;
  args.buffer = Uint8Array.from(Buffer.from(words.join(""), "latin1"));
  args.view = new DataView(args.buffer.buffer);
  for (const [i, { length }] of words.entries()) {
    args.start[i] = i === 0 ? 0 : args.end[i - 1]!;
    args.end[i] = args.start[i]! + length;
  }
  return args;
}

const TABLE = new CommandTable(COMMANDS);

/** A call's command and the positions of its keys, or null if the call is malformed. */
export function parseCall(words: readonly string[]): { command: Command; keys: number[] } | null {
  const args = argsOf(words);
  const command = TABLE.resolve(args, 0);
  if (command === null || !command.takes(words.length)) return null;
  const keys = new KeyList();
  command.keyPositions(args, keys);
  return { command, keys: Array.from({ length: keys.count }, (_, k) => keys.at[k]!) };
}

export class WriteCalls {
  readonly names: readonly string[];
  private readonly random: Random;
  private readonly groups: Map<string, string> = new Map();
  private readonly syntax: CommandSyntax[] = [];
  private calls: CallMaker | null = null;
  /** The index of the next rare call. The calls run in order, since some make later ones valid. */
  private rare = 0;
  private readonly rareCalls: readonly string[];

  /**
   * The simulator passes `hasModules` false, which omits module commands and newer commands. They
   * would change the calls that its seeds generate.
   */
  constructor(random: Random, hasModules = true) {
    this.random = random;
    this.rareCalls = hasModules ? [...NEWER_RARE, ...RARE] : RARE;
    for (const { flagBits, name, spec } of TABLE.list) {
      if ((flagBits & FLAG_WRITE) === 0 || name.startsWith("restore-")) continue;
      if (!hasModules && (spec.flags.includes("module") || NEWER_NAMES.test(name))) continue;
      // Only a primary may send it.
      if (name === "trimslots") continue;
      // These need a whole server.
      if (name === "migrate" || spec.group === "scripting" || spec.group === "search") continue;
      this.groups.set(name, spec.group);
      this.syntax.push({ words: name.split("|"), arguments: (spec.args ?? []).map(syntaxOf) });
    }
    this.names = [...this.groups.keys()];
  }

  /** The name of a call's command, such as "xgroup|create". */
  nameOf([first = "", second = ""]: readonly string[]): string {
    const name = first.toLowerCase();
    return this.groups.has(name) ? name : `${name}|${second.toLowerCase()}`;
  }

  /** Puts a prefix before each key of a call. Returns its command, or null if it is malformed. */
  addPrefix(words: string[], prefix: string): Command | null {
    const call = parseCall(words);
    for (const at of call?.keys ?? []) words[at] = prefix + words[at];
    return call?.command ?? null;
  }

  next(unixMs: number): string[] {
    const { groups, random, rareCalls, syntax } = this;
    if (random.chance(0.1)) return filled(rareCalls[this.rare++ % rareCalls.length]!, random);
    this.calls ??= new CallMaker(random, syntax, syntax, Math.floor(unixMs / 1000));
    const call = this.calls.next();
    const group = random.chance(0.95) ? `${groups.get(this.nameOf(call))}:` : "";
    return call.map((word) => (/^[a-h]$/.test(word) ? group + word : word));
  }
}
