import { compareBytes } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { lockKeyOf } from "../../src/isolation/lock-key.ts";
import { WriteSet } from "../../src/isolation/write-set.ts";

const LENGTHS = [0, 1, 100, 255, 256, 4095, 4096, 4097, 20_000];

test("whatever is written, deleted and taken back, it holds what a plain map holds", () => {
  for (const seed of seeds(25)) {
    const random = createRandom(seed);
    const writes = new WriteSet();
    let model = new Map<string, Uint8Array | undefined>();
    const savepoints: { mark: number; model: Map<string, Uint8Array | undefined> }[] = [];
    for (let step = 0; step < 80; step++) {
      const name = lockKeyOf(1, Uint8Array.of(random.below(8)));
      const action = random.below(10);
      if (action < 6) {
        const length = LENGTHS[random.below(LENGTHS.length)]!;
        const value = new Uint8Array(length).fill(random.below(256));
        writes.put(name, value);
        model.set(name, value);
      } else if (action < 8) {
        writes.delete(name);
        model.set(name, undefined);
      } else if (action === 8) {
        savepoints.push({ mark: writes.mark(), model: new Map(model) });
      } else if (savepoints.length > 0) {
        const at = random.below(savepoints.length);
        const savepoint = savepoints[at]!;
        savepoints.length = at + 1;
        writes.rollbackTo(savepoint.mark);
        model = new Map(savepoint.model);
      }
      expect([...writes.lockKeys()].toSorted()).toEqual([...model.keys()].toSorted());
      const inOrder = writes.namesIn({ tree: 1, from: "", to: undefined });
      expect(inOrder).toEqual([...model.keys()].toSorted());
      for (const [each, value] of model) {
        expect(isSame(writes.get(each)!.value, value), `seed ${seed}, step ${step}`).toBe(true);
      }
    }
  }
});

/** `toEqual` looks at each byte by itself, and takes a thousand times as long. */
function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : compareBytes(a, b) === 0;
}

test("what was taken back takes no room any more", () => {
  const writes = new WriteSet();
  writes.put("a", new Uint8Array(300));
  const [mark, bytes] = [writes.mark(), writes.sizeBytes];
  for (let at = 0; at < 100; at++) writes.put(`key ${at}`, new Uint8Array(1000));

  writes.rollbackTo(mark);

  expect(writes.sizeBytes).toBe(bytes);
  expect(writes.size).toBe(1);
});

test("its history has each write with its note, in their order, but none that was taken back", () => {
  const writes = new WriteSet();
  const [a, b, c] = [1, 2, 3].map((key) => lockKeyOf(1, Uint8Array.of(key)));
  writes.put(b!, Uint8Array.of(10));
  const [mark, sizeBytes] = [writes.mark(), writes.sizeBytes];
  writes.put(c!, Uint8Array.of(99));
  writes.annotate(c!, "undone");
  writes.rollbackTo(mark);
  expect(writes.sizeBytes).toBe(sizeBytes);

  writes.put(a!, Uint8Array.of(11));
  writes.put(b!, Uint8Array.of(12));
  writes.annotate(b!, "kept");
  writes.delete(a!);

  const pastWrites = Array.from(writes.pastWrites(), (write) => {
    const { key, value, earlier, note, isOverwritten } = write;
    return [key[0], earlier?.value?.[0], value?.[0], note, isOverwritten];
  });
  expect(pastWrites).toEqual([
    [2, undefined, 10, undefined, true],
    [1, undefined, 11, undefined, true],
    [2, 10, 12, "kept", false],
    [1, 11, undefined, undefined, false],
  ]);
});
