import { decodeDocument, encodeDocument } from "@kvs/codec";
import { type CompressionThread, MemoryBudget, createRandom } from "@kvs/env";
import { RequestCode } from "@kvs/protocol";
import { toyCompressors } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type Peer } from "./peer.ts";
import { type WorldOptions, keyOf, withServer } from "./world.ts";

const FAST: WorldOptions = { server: { compression: "fast" } };

/** Says hello with this offer. Returns the method that the server names. */
async function offer(peer: Peer, compression: unknown): Promise<unknown> {
  const hello = { versions: [1], database: "app", client: "peer", compression };
  const [welcome] = await peer.fields(RequestCode.HELLO, encodeDocument(hello as never));
  return (decodeDocument(welcome as Uint8Array) as { compression?: unknown }).compression;
}

/** The first piece of a frame of this length, whose part claims 1,024 bytes and is none. */
function pieceOf(frameBytes: number): Uint8Array {
  const piece = Uint8Array.of(0xc1, 1, 0, 0, 0xc1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 1, 0, 7);
  new DataView(piece.buffer).setUint32(5, frameBytes, true);
  return piece;
}

test.each<[WorldOptions, unknown]>([
  [{}, ["fast", "zstd"]],
  [FAST, ["lz4", 7]],
  [FAST, "fast"],
  [FAST, null],
])("a server with %j answers the offer %j in plain frames", async (options, offered) => {
  await withServer(options, async (world) => {
    const [peer, value] = [await world.peer({ hello: false }), encodeDocument("a".repeat(70_000))];

    expect(await offer(peer, offered)).toBeUndefined();
    await peer.fields(RequestCode.PUT, keyOf("a"), value);

    const [found] = await peer.fields(RequestCode.GET, keyOf("a"));
    expect(Buffer.compare(found as Uint8Array, value)).toBe(0);
  });
});

test.each([
  ["beyond the limit of frames", 2 ** 32 - 1, "CODEC_COMPRESSED"],
  ["beyond the memory for requests", 60 << 20, "MEMORY_LIMIT"],
  ["that is damaged", 100_000, "CODEC_COMPRESSED"],
])("a compressed frame %s ends its connection, and keeps no memory", async (_, bytes, code) => {
  const budget = new MemoryBudget(4 << 20);
  await withServer({ ...FAST, budget }, async (world) => {
    const peer = await world.peer({ hello: false });
    expect(await offer(peer, ["zstd", "fast"])).toBe("fast");

    peer.connection.send(pieceOf(bytes));

    expect(await peer.ending()).toBe(code);
    await world.sleep(100);
    expect(budget.usedBytes).toBe(0);
  });
});

test.each([false, true])("a piece is malformed without an agreement (hello: %s)", async (hello) => {
  await withServer(FAST, async (world) => {
    const peer = await world.peer({ hello });

    peer.connection.send(pieceOf(100_000));

    expect(await peer.ending()).toBe("PROTOCOL_MALFORMED");
  });
});

test.each([
  ["waits for an answer that another thread compresses", true, "SHUTTING_DOWN"],
  ["waits for that thread only as long as for requests", false, undefined],
])("a server that closes %s", async (_, isAnswered, goodbye) => {
  const questions: ((results: []) => void)[] = [];
  const thread: CompressionThread = {
    compress: (_method, _plains, done) => questions.push(done) > 0,
  };
  await withServer({ ...FAST, compressors: { ...toyCompressors, thread } }, async (world) => {
    const peer = await world.peer({ hello: false });
    const noise = createRandom(1).fill(new Uint8Array(20_000)); // its frame stays plain
    await offer(peer, ["fast"]);
    await peer.fields(RequestCode.PUT, keyOf("a"), encodeDocument(noise));
    peer.send([1, RequestCode.GET, 60_000, keyOf("a")]);
    while (questions.length === 0) await world.sleep(1);

    const closed = world.server.close();
    await world.sleep(2000);
    if (isAnswered) questions[0]!([]);
    await closed;

    expect(await peer.ending()).toBe(goodbye);
    expect(peer.answers.some(([id]) => id === 1)).toBe(isAnswered);
  });
});
