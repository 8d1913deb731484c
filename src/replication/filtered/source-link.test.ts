import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { Link } from "../../env/env.ts";
import { type Frame, SourceLink } from "./source-link.ts";

test("a part reuses the buffer of one that has run, until the copy is over", () => {
  const frames: Frame[] = [];
  const link = new SourceLink({ write: () => true } as unknown as Link, [["PSYNC"]], {
    heard() {},
    read() {},
    frame: (frame) => frames.push(frame),
    lost: assert.fail,
  });
  const receive = (line: string, body: string): Frame => {
    const bytes = latin1Bytes(`${line}\r\n${body}`);
    link.onData(bytes, bytes.length);
    const frame = frames.pop()!;
    assert.equal(latin1(frame.commands, 0, frame.commands.length), body);
    return frame;
  };
  const part = (body: string): Frame => receive(`+PART ${body.length} 1`, body);
  const shares = (a: Frame, b: Frame): boolean => a.commands.buffer === b.commands.buffer;

  const first = part("12345678");
  assert.ok(!shares(first, part("waiting")));
  link.recycle(first);
  const shorter = part("abcdef");
  assert.ok(shares(first, shorter));
  link.recycle(shorter);
  const longer = part("123456789");
  assert.ok(!shares(first, longer));
  link.recycle(longer);
  const tiny = part("a");
  assert.ok(!shares(longer, tiny));
  link.recycle(tiny);
  link.recycle(receive("+AT 0 id 5 0", ""));
  assert.ok(!shares(tiny, part("b")));
});
