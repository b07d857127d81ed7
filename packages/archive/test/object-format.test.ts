import { compareBytes } from "@kvs/codec";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { ObjectPacker, parseObject } from "../src/object-format.ts";
import { testProvider } from "./test-keys.ts";

const NAME = "log/000001/0000000000000000";
const ORIGIN = { timelineId: "0123456789abcdef", writerId: "fedcba9876543210" };

test.each([undefined, testProvider()])(
  "an object of several blocks is compressed, and comes back whole (%#)",
  async (provider) => {
    const environment = createNodeEnvironment();
    const content = new Uint8Array(2_500_000).map((_, at) => at % 251);

    const packed = await new ObjectPacker(environment, provider).pack(NAME, ORIGIN, content);

    const unpacked = await new ObjectPacker(environment, provider).unpack(
      parseObject(NAME, packed),
    );
    expect(compareBytes(unpacked, content)).toBe(0);
    expect(packed.length).toBeLessThan(content.length / 100);
  },
);

test("every flipped bit, every cut and another name are noticed", async () => {
  const packed = await new ObjectPacker(createNodeEnvironment(), undefined).pack(
    NAME,
    ORIGIN,
    Uint8Array.of(1, 2, 3),
  );

  for (let at = 0; at < packed.length; at++) {
    expect(() => parseObject(NAME, packed.subarray(0, at))).toThrow("ARCHIVE_DAMAGED");
    for (let bit = 1; bit < 256; bit *= 2) {
      expect(() => parseObject(NAME, packed.with(at, packed[at]! ^ bit))).toThrow(
        "ARCHIVE_DAMAGED",
      );
    }
  }
  expect(() => parseObject("log/000001/0000000000000001", packed)).toThrow("ARCHIVE_DAMAGED");
});
