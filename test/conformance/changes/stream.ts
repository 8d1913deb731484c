import type { Case, Cases } from "./case.ts";

/**
 * Of s = [1-1, 2-1, 3-1] with a group g, whose consumer c has got 1-1 and 2-1, and a group h
 * without consumers.
 */
function of(call: string, dirty: number, ...events: string[]): Case {
  const before = [
    ...["XADD s 1-1 f v", "XADD s 2-1 f v", "XADD s 3-1 f v"],
    ...["XGROUP CREATE s g 0", "XGROUP CREATE s h 0"],
    "XREADGROUP GROUP g c COUNT 2 STREAMS s >",
  ];
  return { before, call, events, dirty };
}

const NEW_CONSUMER = "xgroup-createconsumer s";

export const STREAM_CASES: Cases = {
  xadd: [
    of("XADD s 4-1 f v", 1, "xadd s"),
    of("XADD s MAXLEN 2 4-1 f v", 1, "xadd s", "xtrim s"),
    of("XADD s MAXLEN 9 4-1 f v", 1, "xadd s"),
    of("XADD n 1-1 f v", 1, "xadd n"),
    of("XADD s 3-1 f v", 0),
    of("XADD n NOMKSTREAM 1-1 f v", 0),
  ],
  xdel: [of("XDEL s 1-1 3-1 9-1", 2, "xdel s"), of("XDEL s 9-1", 0), of("XDEL n 1-1", 0)],
  xdelex: [of("XDELEX s IDS 2 3-1 9-1", 1, "xdel s"), of("XDELEX s IDS 1 9-1", 0)],
  xackdel: [of("XACKDEL s g IDS 1 1-1", 1, "xdel s"), of("XACKDEL s g IDS 1 9-1", 0)],
  xsetid: [of("XSETID s 9-1", 1, "xsetid s"), of("XSETID s 1-1", 0), of("XSETID n 1-1", 0)],
  xtrim: [
    of("XTRIM s MAXLEN 1", 2, "xtrim s"),
    of("XTRIM s MINID 2", 1, "xtrim s"),
    of("XTRIM s MAXLEN 3", 0),
    of("XTRIM n MAXLEN 0", 0),
  ],
  "xgroup|create": [
    of("XGROUP CREATE s i 0", 1, "xgroup-create s"),
    of("XGROUP CREATE n i 0 MKSTREAM", 1, "xgroup-create n"),
    of("XGROUP CREATE s g 0", 0),
    of("XGROUP CREATE n g 0", 0),
  ],
  "xgroup|setid": [of("XGROUP SETID s g 0", 1, "xgroup-setid s"), of("XGROUP SETID s i 0", 0)],
  "xgroup|destroy": [of("XGROUP DESTROY s g", 1, "xgroup-destroy s"), of("XGROUP DESTROY s i", 0)],
  "xgroup|createconsumer": [
    of("XGROUP CREATECONSUMER s g d", 1, NEW_CONSUMER),
    of("XGROUP CREATECONSUMER s g c", 0),
  ],
  "xgroup|delconsumer": [
    of("XGROUP DELCONSUMER s g c", 1, "xgroup-delconsumer s"),
    of("XGROUP DELCONSUMER s g d", 0),
  ],
  xreadgroup: [
    of("XREADGROUP GROUP g c STREAMS s >", 1),
    of("XREADGROUP GROUP g d STREAMS s >", 2, NEW_CONSUMER),
    of("XREADGROUP GROUP h c NOACK STREAMS s >", 2, NEW_CONSUMER),
    of("XREADGROUP GROUP i c STREAMS s >", 0),
  ],
  xack: [of("XACK s g 1-1 2-1 3-1", 2), of("XACK s g 3-1", 0), of("XACK s i 1-1", 0)],
  xnack: [of("XNACK s g FAIL IDS 3 1-1 2-1 3-1", 2), of("XNACK s g FAIL IDS 1 3-1", 0)],
  xcfgset: [of("XCFGSET s IDMP-MAXSIZE 5", 1), of("XCFGSET s IDMP-MAXSIZE 100", 0)],
  xidmprecord: [of("XIDMPRECORD s p i 1-1", 1), of("XIDMPRECORD s p i 9-1", 0)],
  xclaim: [
    of("XCLAIM s g c 0 1-1 2-1 3-1", 2),
    of("XCLAIM s g d 0 1-1", 2, NEW_CONSUMER),
    of("XCLAIM s g c 0 3-1 LASTID 9-1", 1),
    of("XCLAIM s g c 0 1-1 LASTID 9-1", 1),
    of("XCLAIM s g c 0 3-1", 0),
  ],
  xautoclaim: [
    of("XAUTOCLAIM s g c 0 0", 2),
    of("XAUTOCLAIM s g d 0 0 COUNT 1", 2, NEW_CONSUMER),
    of("XAUTOCLAIM s g c 0 9-1", 0),
  ],
};
