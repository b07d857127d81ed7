import { type DocumentValue, encodeDocument } from "@kvs/codec";
import { FairCache, IndexCaches } from "@kvs/env";
import { expect, test } from "vitest";
import { ShapeCache } from "../../src/indexes/shape-cache.ts";

const MEANS = { turns: { wait: () => undefined }, decoding: undefined };

function line(y: number, length = 2000): { type: string; coordinates: number[][] } {
  return {
    type: "LineString",
    coordinates: Array.from({ length }, (_, at) => [(at + 0.5) / 1000, y + 0.1]),
  };
}

/** Its room is enough for six lines of the usual length. */
class Shapes {
  readonly caches = new IndexCaches(20 << 20);
  readonly room = this.caches.of("searchPages", (bytes) => new FairCache(bytes));
  readonly #cache = new ShapeCache();

  async read(value: DocumentValue, owner = "app"): Promise<unknown> {
    const shared = { caches: this.caches, owner, user: 1 };
    const asked: unknown[] = [];
    const stored = { bytes: encodeDocument(value), shared };
    await this.#cache.ask(stored, MEANS, async (shape) => asked.push(shape) > 0);
    expect(asked).toHaveLength(1);
    return asked[0];
  }
}

test("a shape is read once, and again when a position in its middle has changed", async () => {
  const [shapes, moved] = [new Shapes(), line(0)];
  moved.coordinates[1000]![1] = 0.2;
  const first = await shapes.read(line(0));
  const { usedBytes } = shapes.room;

  expect((await shapes.read(line(0))) === first).toBe(true);
  expect((await shapes.read(moved)) === first).toBe(false);
  expect(shapes.room.usedBytes).toBe(usedBytes);
});

test("the shapes of one database do not push out those of another", async () => {
  const shapes = new Shapes();
  const [quiet, loud] = [await shapes.read(line(0), "quiet"), await shapes.read(line(0), "loud")];

  for (let y = 1; y < 12; y++) await shapes.read(line(y), "loud");

  expect((await shapes.read(line(0), "quiet")) === quiet).toBe(true);
  expect((await shapes.read(line(0), "loud")) === loud).toBe(false);
});

test("a shape that would take more than half of the room is not kept, also if its vertices repeat", async () => {
  const [shapes, halting] = [new Shapes(), line(0, 10_000)];
  halting.coordinates.fill([1, 1], 1);

  await shapes.read(line(0, 10_000));
  await shapes.read(halting);

  expect(shapes.room.usedBytes).toBe(0);
});
