import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { createRandom, pick } from "@kvs/env/internal";
import { type SimStorage } from "@kvs/sim";
import { createTree, makeWorld, openTree } from "./stand-alone.ts";
import { drawKey, drawValue, utf8 } from "./test-tree.ts";
import { code, entriesOf, expectNoLeak } from "./tree-expectations.ts";

test("a crash anywhere in a flush leaves all that was put, or a file that is refused", async () => {
  const world = makeWorld();
  const random = createRandom(7);
  const tree = await createTree(world);
  for (let at = 0; at < 300; at++) await tree.put(utf8(`key_${at}`), utf8(`value ${at}`));
  await tree.flush();
  for (let at = 0; at < 300; at++) await tree.put(utf8(`key_${at}`), utf8(`newer ${at}`));
  const expected = await entriesOf(tree);
  const images: SimStorage[] = [];
  world.onCall = () => {
    for (let each = 0; each < 8; each++) {
      images.push(world.storage.sampleCrashImage(random, "subset"));
    }
    return undefined;
  };

  await tree.flush();

  images.push(world.storage.worstCase());
  let whole = 0;
  for (const image of images) {
    try {
      expect(await entriesOf(await openTree(makeWorld(1, image)))).toEqual(expected);
      whole++;
    } catch (error) {
      expect(error).toEqual(code("BTREE_NOT_CLEAN"));
    }
  }
  expect(whole).toBeGreaterThan(1);
  expect(whole).toBeLessThan(images.length);
});

test("a map in four frames agrees with a model, and owns exactly the pages in use", async () => {
  for (const seed of seeds(4)) {
    const world = makeWorld(seed);
    let tree = await createTree(world, 4);
    const random = createRandom(seed);
    const model = new Map<string, { key: Uint8Array; value: Uint8Array }>();
    for (let step = 0; step < 300; step++) {
      const key =
        random.chance(0.4) && model.size > 0
          ? pick(random, [...model.values()]).key
          : drawKey(random);
      const name = Buffer.from(key).toString("hex");
      const value = drawValue(random, key.length);
      if (value === undefined) expect(await tree.delete(key)).toBe(model.delete(name));
      else {
        await tree.put(key, value);
        model.set(name, { key, value });
      }
      if (step % 100 === 50) {
        await tree.flush();
        tree = await openTree(world, 4);
      }
    }
    const expected = [...model.values()].toSorted((a, b) => Buffer.compare(a.key, b.key));
    expect(await entriesOf(tree)).toEqual(expected);
    expect(await entriesOf(tree, { reverse: true })).toEqual(expected.toReversed());
    for (const { key, value } of expected) expect(await tree.get(key)).toEqual(value);
    expect((await tree.check()).findings).toEqual([]);
    await tree.flush();
    await expectNoLeak(world);
  }
});

test("a scan meets what stays exactly once, while other keys come and go", async () => {
  for (const reverse of [false, true]) {
    const tree = await createTree(makeWorld(), 6);
    const stays = Array.from({ length: 300 }, (_, at) => utf8(String(at * 3).padStart(4, "0")));
    for (const key of stays) await tree.put(key, new Uint8Array(1500));
    const random = createRandom(5);
    const scanning = { isOver: false };
    const churn = (async () => {
      while (!scanning.isOver) {
        const key = utf8(String(random.below(300) * 3 + 1).padStart(4, "0"));
        if (random.chance(0.5)) await tree.put(key, new Uint8Array(random.below(3000)));
        else await tree.delete(key);
      }
    })();

    const seen: string[] = [];
    for await (const { key, value } of tree.scan({ reverse })) {
      const name = Buffer.from(key).toString();
      if (Number(name) % 3 === 0) {
        seen.push(name);
        expect(value).toHaveLength(1500);
      }
    }
    scanning.isOver = true;
    await churn;

    const expected = stays.map((key) => Buffer.from(key).toString());
    expect(seen).toEqual(reverse ? expected.toReversed() : expected);
    expect((await tree.check()).findings).toEqual([]);
  }
});
