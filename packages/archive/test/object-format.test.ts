import { ByteWriter, compareBytes, crc32, encodeUtf8 } from "@kvs/codec/internal";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test, vi } from "vitest";
import { OBJECT_BYTES_MAX, ObjectPacker, parseObject } from "../src/object-format.ts";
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

/** An object without blocks, with a right checksum. */
function headerOnly({
  magic = "KVSARCH\n",
  version = 1,
  method = 1,
  length = 1,
  cut = 0,
}): Uint8Array {
  const writer = new ByteWriter();
  writer.bytes(encodeUtf8(magic));
  writer.u8(version);
  writer.u8(method);
  for (const text of [ORIGIN.timelineId, ORIGIN.writerId, "", ""]) writer.varString(text);
  writer.varint(length);
  writer.truncate(writer.position - cut);
  return withChecksum(writer.view());
}

function withChecksum(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  writer.bytes(bytes);
  writer.u32(crc32(bytes, crc32(encodeUtf8(NAME))));
  return writer.toBytes();
}

test.each([
  [{ magic: "KVSCOPY\n" }, "ARCHIVE_DAMAGED", "failed its checksum"],
  [{ version: 2 }, "ARCHIVE_UNKNOWN_VERSION", "was written by a newer version"],
  [{ method: 3 }, "ARCHIVE_UNKNOWN_VERSION", "was written by a newer version"],
  [{ length: 0 }, "ARCHIVE_DAMAGED", "has an invalid length"],
  [{ length: OBJECT_BYTES_MAX + 1 }, "ARCHIVE_DAMAGED", "has an invalid length"],
  [{ cut: 1 }, "ARCHIVE_DAMAGED", "is malformed"],
])("a header with %j is refused although its checksum is right", (header, code, text) => {
  const message = expect.stringContaining(`${NAME} ${text}`);

  expect(() => parseObject(NAME, headerOnly(header))).toThrow(
    expect.objectContaining({ code, message, details: { object: NAME } }),
  );
  expect(parseObject(NAME, headerOnly({ length: OBJECT_BYTES_MAX }))).toMatchObject(ORIGIN);
});

test("an object with bytes behind its last block, or without that block, is malformed", async () => {
  const packer = new ObjectPacker(createNodeEnvironment(), undefined);
  const packed = await packer.pack(NAME, ORIGIN, Uint8Array.of(1, 2, 3));

  for (const bytes of [withChecksum(packed), headerOnly({})])
    await expect(packer.unpack(parseObject(NAME, bytes))).rejects.toThrow("is malformed");
});

test("a data key serves one timeline until it is renewed, is unwrapped once, and is then wiped", async () => {
  const provider = testProvider();
  const [wrap, unwrap] = [vi.spyOn(provider, "wrap"), vi.spyOn(provider, "unwrap")];
  const packer = new ObjectPacker(createNodeEnvironment(), provider);
  const roundTrip = async (timelineId: string): Promise<void> => {
    const packed = await packer.pack(NAME, { ...ORIGIN, timelineId }, Uint8Array.of(7));
    expect([...(await packer.unpack(parseObject(NAME, packed)))]).toEqual([7]);
  };

  for (const timelineId of ["a", "a", "b"]) await roundTrip(timelineId);
  packer.renewKey();
  await roundTrip("b");

  const contexts = ["a", "b", "b"].map((storeId) => ({ storeId, keyId: 1 }));
  expect(wrap.mock.calls.map(([, context]) => context)).toEqual(contexts);
  expect(unwrap.mock.calls.map(([, context]) => context)).toEqual(contexts);
  const secrets = [wrap.mock.calls[0]![0], unwrap.mock.settledResults[0]!.value as Uint8Array];
  expect(secrets.flatMap((secret) => [...secret]).filter(Boolean)).toEqual([]);
});

test.each([
  [testProvider(), undefined, 'is encrypted; supply the master key "first"'],
  [undefined, testProvider(), "is not encrypted, so it cannot be authenticated"],
])("an object is read with a key only if it was written with one (%#)", async (from, to, text) => {
  const environment = createNodeEnvironment();
  const packed = await new ObjectPacker(environment, from).pack(NAME, ORIGIN, Uint8Array.of(7));

  await expect(new ObjectPacker(environment, to).unpack(parseObject(NAME, packed))).rejects.toThrow(
    `ARCHIVE_KEY_MISMATCH: ${NAME} ${text}`,
  );
});
