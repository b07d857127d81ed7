import { createRandom } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { FrameHeads, binaryFrame } from "../../src/network/frame-heads.ts";

/** A frame as a client sends it: masked, its length in as few bytes as it takes. */
function frameOf(length: number): Buffer {
  const head = length < 126 ? Buffer.alloc(2) : Buffer.alloc(length < 65_536 ? 4 : 10);
  head[0] = 0x82;
  head[1] = 0x80 | (length < 126 ? length : length < 65_536 ? 126 : 127);
  if (head.length === 4) head.writeUInt16BE(length, 2);
  if (head.length === 10) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, Buffer.alloc(4), Buffer.alloc(length, 0xff)]);
}

test("each long frame is told of once, with its length, however the bytes are cut", () => {
  const random = createRandom(5);
  const lengths = [0, 1, 125, 126, 1001, 70_000, 1000, 65_535, 65_536, 3, 2000, 0, 5000];
  const bytes = Buffer.concat(lengths.map(frameOf));

  for (let round = 0; round < repeats(50); round++) {
    const heads = new FrameHeads(1000);
    const told: number[] = [];
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.below(round % 2 === 0 ? 5 : 90_000);
      heads.read(bytes.subarray(at, end), (length) => told.push(length));
      at = end;
    }
    expect(told).toEqual(lengths.filter((length) => length > 1000));
  }
});

test("a long frame is told of before its first byte has come", () => {
  const told: number[] = [];

  new FrameHeads(1000).read(frameOf(70_000).subarray(0, 14), (length) => told.push(length));

  expect(told).toEqual([70_000]);
});

test("long frames are unmasked however their bytes are cut, short ones are left as they are", () => {
  const random = createRandom(7);
  const mask = Buffer.from([0x12, 0xf4, 0, 0x99]);
  const lengths = [5, 1001, 999, 70_001, 3];
  const contents = lengths.map((length) => Buffer.from(random.fill(new Uint8Array(length))));
  const maskAt = (length: number): number => (length < 126 ? 2 : length < 65_536 ? 4 : 10);
  const frames = contents.map((content) => {
    const frame = frameOf(content.length);
    const from = maskAt(content.length);
    mask.copy(frame, from);
    content.forEach((byte, at) => (frame[from + 4 + at] = byte ^ mask[at & 3]!));
    return frame;
  });

  for (let round = 0; round < repeats(8); round++) {
    const bytes = Buffer.concat([Buffer.alloc(round % 4), ...frames]).subarray(round % 4);
    const heads = new FrameHeads(65_536);
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.below(round % 2 === 0 ? 5 : 90_000);
      heads.read(bytes.subarray(at, end), () => undefined);
      at = end;
    }
    let at = 0;
    for (const content of contents) {
      const from = at + maskAt(content.length);
      at = from + 4 + content.length;
      const key = bytes.subarray(from, from + 4); // what ws finds, and unmasks with
      const found = bytes.subarray(from + 4, at).map((byte, place) => byte ^ key[place & 3]!);
      expect(content.equals(found)).toBe(true);
      // Chunks of a few bytes may cut a mask in two, which is then left to ws.
      if (round % 2 === 1 && content.length > 1000) expect([...key]).toEqual([0, 0, 0, 0]);
      if (content.length <= 1000) expect(key.equals(mask)).toBe(true);
    }
  }
});

test.each([1, 2, 3, 4, 125, 126, 65_535, 65_536, 70_003])(
  "a message of %i bytes gets the head and the mask of RFC 6455",
  (length) => {
    const payload = createRandom(length).fill(new Uint8Array(length));
    const head = frameOf(length).subarray(0, -length - 4);
    const mask = Uint8Array.of(0x12, 0, 0x99, 0xf4);
    const masked = payload.map((byte, at) => byte ^ mask[at & 3]!);
    const plainHead = head.map((byte, at) => (at === 1 ? byte & 0x7f : byte));

    const [fromClient, fromServer] = [0xf499_0012, undefined].map((by) => binaryFrame(payload, by));

    expect(Buffer.concat([head, mask, masked]).equals(fromClient!)).toBe(true);
    expect(Buffer.concat([plainHead, payload]).equals(fromServer!)).toBe(true);
  },
);

test("the longest frames are passed on in one piece, and all bytes in their order", () => {
  const random = createRandom(9);
  const long = [(1 << 20) + 1, (1 << 20) + 70_001];
  const frames = [5, ...long, 70_000, 0].map((length) => {
    const frame = frameOf(length);
    return frame.fill("seventeen letters", frame.length - length);
  });
  const bytes = Buffer.concat(frames);

  for (const chunkBytes of [1000, 65_536, 900_000, 2 * bytes.length]) {
    const heads = new FrameHeads(1000);
    const pieces: Uint8Array[] = [];
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.below(chunkBytes);
      pieces.push(...heads.read(bytes.subarray(at, end), () => undefined));
      at = end;
    }
    expect(Buffer.concat(pieces).equals(bytes)).toBe(true);
    expect(pieces.map(({ length }) => length).filter((length) => length > 1 << 20)).toEqual(long);
  }
});

test("discarding frees an unfinished frame, and leaves the one before it alone", () => {
  const frame = frameOf(2 << 20);
  const heads = new FrameHeads(1000);
  const whole = heads.read(frame, () => undefined).at(-1)!;
  using allocations = vi.spyOn(Buffer, "allocUnsafeSlow");
  heads.read(frame.subarray(0, -1), () => undefined);
  const unfinished = allocations.mock.results.at(-1)!.value as Buffer;
  expect(unfinished.length).toBe(2 << 20);

  heads.discard();

  expect([whole.length, unfinished.length]).toEqual([2 << 20, 0]);
});
