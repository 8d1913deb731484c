/** The calls whose replies `record.ts` takes from Redis. Each case starts with no keys. */

import { toBinary } from "../../../src/base/bytes.ts";

export type Case = { readonly setup: readonly string[][]; readonly call: string[] };

/** Words are separated by blanks; in a word, ␣ is a blank, and ∅ is nothing. */
function words(text: string): string[] {
  return text
    .trim()
    .split(/\s+/)
    .map((word) => toBinary(word.replaceAll("␣", " ").replace("∅", "")));
}

function cases(document: string, calls: readonly string[][]): Case[] {
  const setup = [["JSON.SET", "k", "$", toBinary(document)], words("SET string x")];
  return calls.map(([name, ...rest]) => ({ setup, call: [`JSON.${name}`, ...rest] }));
}

function lines(text: string): string[][] {
  return text
    .trim()
    .split(/\n| ; /)
    .map(words);
}

export const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);

const TEXTS = String.raw`
  ∅ ␣ x nul nulx truex True 1␣2 {}x [ [1 [1, [1,] [,] [1␣2] { {"a" {"a": {"a":1 {"a":1, {"a":1,}
  {a:1} {"a"1} {"a":1␣"b"} {"a":1,2} " "a\ "\x" "\u12" "\u12x4" "\ud83d" "\ud83dx" "\ud83d\n"
  "\ude00" "\ud83d\u0041" "\ud83d\ude00"
  "\u00e9é\/\u0000\u001F\u007f\u000a\b\f\u0022\u005c\u2028" - -x 01 1. 1.x .5 +1 1e 1e+ 1ex NaN
  0 -0 -0.0 0.0 1.0 1.50 1e2 1E+2 1e15 1e16 1.5e300 1e400 1e-400 0.00001 0.000001 5e-324 0.1
  100.0 123456789012345678.0 9007199254740993 9223372036854775807 9223372036854775808
  18446744073709551615 18446744073709551616 -9223372036854775808 -9223372036854775809
  0.30000000000000004 [1,2.5] [1.0,2] [2.5,1] [0.1,0.2] [0.5,1.0] [-0.0] [1,-1,300] [1,"a",1.0]
  [1e20] [1e10,0.5] [18446744073709551615,-1] [9007199254740993,0.5] [0.10000000149011612]
  [0.333251953125] [65504.0] [1234.5] [1023.5] [100.25] [0.123456789] [3.14159] [16777217.0]
  {"2":1,"1":2,"a":3} {"a":1,"b":2,"a":3} {"a":1,"\u0061":[{"b":1,"b":2}]} {"":1,"__proto__":2}
  ␣{␣"a"␣:␣[␣1␣,␣{␣}␣]␣}␣ ${nested(127)} ${nested(128)} ${nested(129)}`;

const SHOP = String.raw`{"n":2,"l":[0,1,2,3,4],"o":{"n":1.0,"o":{"n":"x"},"l":[[1],[2,3]]},"a b":1,"é":2,"q\"'":3,"b\\":4,"0":5,"":6,"t\n":7,"$":8,"re":"^p","i":[{"s":"pen","p":1,"t":true},{"s":"Ink é","p":2.5,"t":null,"l":[1,2]},{"s":"pad","p":2,"l":[2]},7,"pen"]}`;

const PATHS = String.raw`
  ∅ $. $.. .. $n $$ $.$ $.n. n .n ..n o.n o["n"] ["n"] .["n"] [0] l[1] l[-1] l[*] o.* $.n $.o.*
  $.o[*] $.o.[*] $..n $...n $.o..* $..[0] $..["n","p"] $..l..* $.o..[*] $.n.* $.n..* $.0 $[0]
  $.l.0 $.l["0"] $.é $.a␣b $["a␣b"] $['a␣b'] $[""] $["q\"'"] $['q"\''] $["q\"\'"] $["b\\"]
  $["t\n"] $["\u00e9"] $["n","n"] $["n",0] $[n] $[␣"n"␣,␣'0'␣] $.␣n $␣.n $.n␣ ␣$.n $.o␣.n
  $["o"]n $.o* $.l[5] $.l[-5] $.l[-6] $.l[3,0,0,9] $.l[01] $.l[-0] $.l[+1] $.l[1.0] $.l[] $.l[
  $.l[0,] $.l[:] $.l[::] $.l[1:] $.l[:2] $.l[-2:] $.l[:-2] $.l[3:1] $.l[-9:9] $.l[::2]
  $.l[1:4:2] $.l[1:4:] $.l[::-1] $.l[::0] $.l[0:1,3] $.l[*,0] $.l.length $.l.length()
  $.l[?(@>2)] $.l[?@>2] $.l[?(2<=@)] $.l[?(@==1.0)] $.l[?(@==1e0)] $.l[?(@>-1.5)] $.l[?(@=1)]
  $.l[?(@==$.n)] $.l[?(@)] $.l[?(1)] $.l[?(false)] $.l[?()] $.l[?(@<"a")] $.l[?(@!="a")]
  $.l[?(@==0||@==1&&@==2)] $.l[?(@==0&&@==1||@==2)] $.l[?((@==0||@==1)&&@>0)] $.l[?(@+1==2)]
  $.n[?(@==2)] $.o[?(@==1)] $[?(@.n==1)].n $[?(@.n==2)].n $..[?(@.p>1)].s $..[?(@==2)]
  $.i[?(@.t)].s $.i[?(!@.t)] $.i[?(@.t==true)].s $.i[?(@.t==TRUE)].s $.i[?(@.t==null)].s
  $.i[?(@.t!=null)].s $.i[?(@.t>false)].s $.i[?(@.t>=null)].s $.i[?(@.x==@.y)].s
  $.i[?(@.x!=@.y)].s $.i[?(@.s>"pad")].s $.i[?(@['s']=='pen')].s $.i[?(@.l[*]==2)].s
  $.i[?(@.l[*]!=2)].s $.i[?(@.l[*])].s $.i[?(@.l[?(@==1)])].s $.i[?(@.l==@.l)].s
  $.i[?(@.l>=@.l)].s $.i[?(@.l==[2])].s $.i[?(@==$.i[0])].s $.i[?(@.p==$.l[*])].s
  $.i[?(@.s=~$.re)].s $.i[?(@.p=~"1")].s $.i[?(@.s=~/p/)].s $.i[?(␣@.p␣>␣1␣&&␣@.l␣)].s
  $.i[?(@.p&&@.l)].s $.i[?(@.t||@.l)].s`;

const PATTERNS = String.raw`
  ∅ n$ ^p.[dn]$ (?i)INK (?i:I)NK e|a ^[^p] ^\w{3}$ ^\\w{3}$ \\s\\w$ \\bé ^.{5}$ (p*)*d
  [[:upper:]] \\p{Lu} [a-z&&[^pen]] (?x)p␣e (?P<x>a)d ( (?=p) (p)\\1 p{2,1} \\x70 \\.`;

const SMALL =
  '{"i":1,"f":1.5,"s":"é\\n","b":true,"z":null,"a":[1,"x",[2]],"e":[],"o":{"a":[3],"i":2,"o":{},"s":"","b":false}}';

const FORMS = `
  GET ; TYPE ; RESP ; STRLEN ; ARRLEN ; OBJLEN ; OBJKEYS ; ARRINDEX 3 ; DEL ; CLEAR ; TOGGLE
  SET 7 ; SET 7 NX ; SET 7 XX ; MERGE {"n":1} ; MERGE null ; NUMINCRBY 2 ; STRAPPEND "y"
  ARRAPPEND 8 ; ARRINSERT 0 8 ; ARRPOP ; ARRTRIM 1 1`;
const TARGETS = `$ . $.* $..* .* .z .a .e .o $.x .x $.x.y .x.y $..x $.a[9] $["i","i","a","a","s","s","b","b"]`;

const CALLS = `
  GET k .i .s ; GET k $.i .s ; GET k $.i $.x ; GET k .i .x ; GET k $.i $.i ; GET k $.i $[
  GET k .i .[ ; GET k NOESCAPE .s ; GET k INDENT > NEWLINE / SPACE _ ; GET k $.o indent >
  GET k NEWLINE / INDENT > $.x ; GET k INDENT ; GET k SPACE _ NEWLINE / INDENT > $.a $.a
  GET k FORMAT STRING $.a ; GET k FORMAT x ; GET none $[ ; MGET k none string $..i
  MGET k k ..i ; MGET k .x ; MGET k $.x ; MGET k $[ ; MGET k ; SET k $ 1 NX XX ; SET k $ 1 NX NX
  SET k $ 1 x ; SET k $.i.x 1 ; SET k $.a.x 1 ; SET k $.o[0] 1 ; SET k $.a[3] 1
  SET k $.a[-1] 1 ; SET k $.a[-9] 7 ; SET k $.o.o.n 1 ; SET k $.*.n 1 ; SET k $.a[-1].n 1
  SET k $["n","m"] 1 ; SET k $["n","i"] 7 ; SET k $["\\"é"] 1 ; SET k $[ 1 ; SET k $[ x
  SET string $ x ; SET none $[ 1 ; SET k $ 1 FORMAT JSON ; SET k $ 1 FORMAT STRING
  SET k $ 1 FORMAT x ; SET k $ 1 FORMAT ; SET k $ 1 FPHA ; SET k $ 1 FPHA x
  SET k $ [0.123456789,1000.7] FPHA FP16 ; SET k $ [0.123456789,1000.7] FPHA bf16
  SET k $ [0.123456789,1] FPHA FP32 ; SET k $ [0.123456789,1] FPHA FP64
  SET k $ [1e9] FPHA FP16 ; SET k $ [1e39] FPHA FP32
  SET k $ [[1,2],[1,0.123456789],[0.123456789,"a"],["a",0.123456789],{"a":0.123456789}] FPHA FP16
  SET k $.i ${nested(126)} ; SET k $.i ${nested(127)} ; SET k $.n ${nested(127)}
  MERGE k $.i ${nested(127)} ; ARRAPPEND k $.a ${nested(125)} ; ARRAPPEND k $.a ${nested(126)}
  MSET k $.i 5 none $ 6 ; MSET k $.i 5 none $.a 6 ; MSET k $.i 5 k $.f x
  MSET k $.i 5 string $ 1 ; MSET k $.i 5 k $ ; MSET k $.i 5 k $.x.y 1 ; MSET k $.n {} k $.n.m 1
  MSET none $ {} none $.a 1 ; MSET k $ {} k $.i 5 ; MSET k $ 1 k $.i 5 ; MSET k $.i 5 k $..x 1
  MSET k $.i 5 k $[ 1 ; MSET k $.n 1 k $.n 2
  MERGE k $ {"i":null,"o":{"a":{"x":null,"y":[null]},"n":{"m":null}},"q":null}
  MERGE none $ {"a":null} ; MERGE k $.n {"a":null} ; MERGE k $.i {"a":null} ; MERGE k $ x
  MERGE k $ 1 x ; MERGE k $..o {"o":{"p":1}} ; DEL k $.i ; DEL k $.a[0,2] ; DEL k $.a[2,1]
  DEL k $..a ; DEL k $["f","i"] ; DEL k $.o.* ; FORGET k $.o ; DEL k $[ ; DEL k $.i x
  CLEAR k $.i x ; TYPE k $ x ; TYPE k $[ ; TYPE k .[ ; NUMINCRBY k .i 1.0 ; NUMINCRBY k .f 0.5
  NUMINCRBY k $.i 9223372036854775806 ; NUMINCRBY k $.i 9223372036854775807
  NUMINCRBY k $.i 9223372036854775808 ; NUMINCRBY k $.i x ; NUMINCRBY k $.i "1"
  NUMINCRBY k $.s x ; NUMINCRBY k $.i 1 x ; NUMINCRBY k $.o.a[0] 0.1 ; NUMINCRBY k $.o.a[0] 300
  NUMMULTBY k $..i 3 ; NUMMULTBY k .f 1.7e308 ; NUMMULTBY k .o.i 9223372036854775807
  NUMMULTBY k .f -0 ; NUMPOWBY k .o.i 10 ; NUMPOWBY k .o.i -1 ; NUMPOWBY k .o.i 64
  NUMPOWBY k .f 2 ; STRAPPEND k .s 1 ; STRAPPEND k .s x ; STRAPPEND k $.i x ; STRAPPEND k .s ""
  STRAPPEND k .s "a" "b" ; STRLEN k .s ; STRLEN k .s x ; TOGGLE k .b ; TOGGLE k .b x ; RESP k .f
  RESP k .f x ; ARRLEN k .a x ; OBJLEN k . x ; OBJKEYS k .o x ; ARRAPPEND k .a 1 {}
  ARRAPPEND k .a 1 x ; ARRAPPEND none .a x ; ARRAPPEND k .o.a 0.5 ; ARRINSERT k .a 3 7 8
  ARRINSERT k .a 4 7 ; ARRINSERT k .a -1 7 ; ARRINSERT k .a -3 7 ; ARRINSERT k .a -4 7
  ARRINSERT k .a x 7 ; ARRINSERT k .a +1 7 ; ARRINSERT k .a 0 x ; ARRPOP k .a 0 ; ARRPOP k .a 9
  ARRPOP k .a -9 ; ARRPOP k .a -2 ; ARRPOP k .a x ; ARRPOP k .a 0 0 ; ARRPOP k $.e
  ARRTRIM k .a 0 -1 ; ARRTRIM k .a -2 9 ; ARRTRIM k .a 2 1 ; ARRTRIM k .a 3 9
  ARRTRIM k .a -9 -9 ; ARRTRIM k .a 0 0 ; ARRTRIM k .a x 0 ; ARRTRIM k .a 0 0 0
  ARRINDEX k .a [2] ; ARRINDEX k .a 1.0 ; ARRINDEX k .a x ; ARRINDEX k .a [2] 0 -1
  ARRINDEX k .a [2] 0 0 ; ARRINDEX k .a [2] 0 2 ; ARRINDEX k .a [2] 9 ; ARRINDEX k .a 1 1
  ARRINDEX k .a 1 -9 9 ; ARRINDEX k .a 1 0 -9 ; ARRINDEX k .a "x" -2 ; ARRINDEX k .a 1 x
  ARRINDEX k .a 1 0 0 0 ; DEBUG MEMORY ; DEBUG MEMORY none ; DEBUG MEMORY none $
  DEBUG MEMORY k $.x ; DEBUG MEMORY k .x ; DEBUG MEMORY string`;

export const CASES: readonly Case[] = [
  ...cases(
    "0",
    [...words(TEXTS), '"\xff"', '"\n"', "[\n1,\n x"].map((text) => ["SET", "k", "$", text]),
  ),
  ...cases(
    SHOP,
    [
      ...words(PATHS),
      ...[..."!\"#%&'()*+,-/:;<=>?@\\]^_`{|}~"].map((sign) => `$.a${sign}b`),
      ...words(PATTERNS).map((pattern) => `$.i[?(@.s=~"${pattern}")].p`),
    ].map((path) => ["GET", "k", path]),
  ),
  ...cases(
    SMALL,
    lines(FORMS).flatMap(([name, ...rest]) =>
      [
        ...words(TARGETS).map((path) => ["k", path]),
        ...lines("k ; none $ ; none .a ; string $"),
      ].map((target) => [name!, ...target, ...rest]),
    ),
  ),
  ...cases(SMALL, lines(CALLS)),
  ...cases(
    '[{"a":1,"b":0}]',
    lines('DEL k $[0] ; ARRPOP k ; ARRINDEX k $ {"b":0,"a":1} ; CLEAR k $..b ; SET k $[-1].c 1'),
  ),
  ...cases("[]", lines("DEL k $[0] ; CLEAR k")),
  ...cases("18446744073709551615", lines("TYPE k ; RESP k ; NUMINCRBY k $ -1")),
];

/** The arguments of JSON.SET for documents whose DUMP is recorded: each kind of item and array. */
export const DUMPED: readonly string[][] = [
  [toBinary(SHOP)],
  ...lines(`[[-1],[200],[-300],[60000],[-70000],[4000000000],[-9223372036854775808],[18446744073709551615]]
    [null,true,false,-25,70000,18446744073709551615,1.5,-0.0,100000.5,0.1,1e300,{},[],"${"long".repeat(99)}"]
    [[0.5,65504.0],[0.333251953125],[1e10,0.5],[0.10000000149011612],[0.1],[1099511627776.0]]`),
  ...["FP16", "BF16", "FP32", "FP64"].map((format) => [
    "[0.123456789,-1000.7,3e-7,0]",
    "FPHA",
    format,
  ]),
];
