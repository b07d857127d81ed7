import { createRandom, pick } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { KeySorter } from "../../src/base/key-sorter.ts";

test.each([0, 1, 16, 17, 300, 5000])("%i keys get the order of a stable sort by bytes", (count) => {
  const random = createRandom(count);
  const keys = Array.from({ length: count }, () => {
    const tail = Array.from({ length: random.below(6) }, () => pick(random, [0, 1, 0x80, 0xff]));
    return Uint8Array.of(...new Uint8Array(pick(random, [3, 3, 40])).fill(7), ...tail);
  });
  let end = 0;
  const ends = Int32Array.from(keys, ({ length }) => (end += length));
  const starts = ends.map((each, at) => each - keys[at]!.length);
  const sorter = new KeySorter(Buffer.concat(keys), starts, ends);

  while (!sorter.step(50));

  const wanted = [...keys.keys()].toSorted((a, b) => Buffer.compare(keys[a]!, keys[b]!));
  expect([...sorter.order]).toEqual(wanted);
});
