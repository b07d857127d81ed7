import { decodeDocument, encodeDocument } from "@kvs/codec";
import { RequestCode } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type Message, type Peer } from "../peer.ts";
import { type World, keyOf, withServer } from "../world.ts";

const value = encodeDocument(1);
const FIVE_A_SECOND = { server: { addressLimits: { requestsPerSecond: 5 } } };

function put(id: number): Message {
  return [id, RequestCode.PUT, 60_000, keyOf("k"), value];
}

/** `ok`, or the code of the error, for each of these requests in one frame. */
async function outcomes(peer: Peer, ...requests: Message[]): Promise<unknown[]> {
  peer.answers.length = 0;
  peer.send(...requests);
  const found: unknown[] = [];
  for (const [id] of requests) {
    const [, status, code] = await peer.answerTo(id as number);
    found.push(status === 0 ? "ok" : code);
  }
  return found;
}

async function orderlyPeer(world: World): Promise<Peer> {
  const peer = await world.peer({ hello: false });
  const hello = { versions: [1], database: "app", client: "peer", repeatsInOrder: true };
  await peer.fields(RequestCode.HELLO, encodeDocument(hello));
  return peer;
}

test("beyond a second's requests the answer is RATE_LIMITED, with the time to wait", async () => {
  await withServer(FIVE_A_SECOND, async (world) => {
    const peer = await world.peer();

    const found = await outcomes(peer, ...[1, 2, 3, 4, 5, 6].map(put));

    expect(found).toEqual(["ok", "ok", "ok", "ok", "ok", "RATE_LIMITED"]);
    const [, , , , retryable, outcome, details] = await peer.answerTo(6);
    expect([retryable, outcome]).toEqual([true, 0]);
    expect(decodeDocument(details as Uint8Array)).toEqual({
      retryAfterMs: 200,
      scope: "address",
      limit: "requests",
      max: 5,
    });
    expect(world.metric('kvs_rate_limited_total{scope="address",limit="requests"}')).toBe(1);
  });
});

test("no write overtakes a refused one, however late that comes back", async () => {
  await withServer(FIVE_A_SECOND, async (world) => {
    const peer = await orderlyPeer(world);
    await outcomes(peer, ...[1, 2, 3, 4, 5, 6].map(put));
    await world.sleep(5000);

    expect(await outcomes(peer, put(7))).toEqual(["RATE_LIMITED"]);
    expect(await outcomes(peer, put(6), put(7))).toEqual(["ok", "ok"]);
  });
});

test("a client that does not promise to repeat is served again without it", async () => {
  await withServer(FIVE_A_SECOND, async (world) => {
    const peer = await world.peer();
    await outcomes(peer, ...[1, 2, 3, 4, 5, 6].map(put));
    await world.sleep(500);

    expect(await outcomes(peer, put(7))).toEqual(["ok"]);
  });
});

test("a refused request has its turn although another connection takes all it can", async () => {
  await withServer(FIVE_A_SECOND, async (world) => {
    const [modest, greedy] = [await world.peer(), await world.peer()];
    await outcomes(greedy, ...[1, 2, 3, 4, 5].map(put));
    expect(await outcomes(modest, put(1))).toEqual(["RATE_LIMITED"]);

    for (let id = 10; id < 30; id++) await world.sleep(20).then(() => outcomes(greedy, put(id)));

    expect(await outcomes(modest, put(1))).toEqual(["ok"]);
  });
});

test("heartbeats, the ends of transactions and cursors, and health are never limited", async () => {
  await withServer(FIVE_A_SECOND, async (world) => {
    const peer = await orderlyPeer(world);
    const begin = (): Promise<Message> => peer.fields(RequestCode.BEGIN, encodeDocument({}));
    const [[first], [second]] = [await begin(), await begin()];
    expect(await outcomes(peer, ...[1, 2, 3, 4].map(put))).toContain("RATE_LIMITED");

    const found = await outcomes(
      peer,
      [11, RequestCode.PING, 50],
      [12, RequestCode.ROLLBACK, 50, first!],
      [13, RequestCode.COMMIT, 50, second!],
      [14, RequestCode.CURSOR_CLOSE, 50, 1, null],
      [15, RequestCode.CLUSTER_STATUS, 50],
    );
    const { network } = world.environment;
    const metrics = await network.request("http://server:5000/metrics");
    const ready = await network.request("http://server:5000/ready");

    expect(found).toEqual(["ok", "ok", "ok", "ok", "ok"]);
    expect([metrics.status, metrics.headers?.get("retry-after"), ready.status]).toEqual([
      429,
      "1",
      200,
    ]);
  });
});

test("a new connection does not wipe out what its address has used", async () => {
  await withServer({ server: { addressLimits: { bytesPerSecond: 1000 } } }, async (world) => {
    const first = await world.peer();
    await first.fields(RequestCode.PUT, keyOf("k"), encodeDocument("v".repeat(5000)));
    first.connection.close();
    await world.sleep(1000);

    expect(await outcomes(await world.peer(), put(1))).toEqual(["RATE_LIMITED"]);
  });
});
