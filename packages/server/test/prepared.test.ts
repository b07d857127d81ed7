import { encodeDocument } from "@kvs/codec";
import { RequestCode } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type Peer } from "./peer.ts";
import { keyOf, withServer } from "./world.ts";

const { BEGIN, WITHIN, GET, PUT, SAVEPOINT, COMMIT, ROLLBACK, PREPARE } = RequestCode;
const { DECIDE_PREPARED, IN_DOUBT } = RequestCode;

async function begin(peer: Peer): Promise<number> {
  const [number] = await peer.fields(BEGIN, encodeDocument({}));
  return number as number;
}

/** A transaction that has written a key, and is to be prepared. */
async function beginAndPut(peer: Peer, key: string): Promise<number> {
  const number = await begin(peer);
  await peer.fields(WITHIN, number, PUT, keyOf(key), encodeDocument(1));
  return number;
}

type Asked = Parameters<Peer["ask"]>;

/** The code of an error answer, 0 for none. */
async function codeOf(peer: Peer, ...asked: Asked): Promise<unknown> {
  const [, status, code] = await peer.ask(...asked);
  return status === 0 ? 0 : code;
}

test("a prepare ends the transaction here, and any connection decides it", () =>
  withServer({}, async ({ peer }) => {
    const [one, two] = [await peer(), await peer()];
    const number = await beginAndPut(one, "a");
    // A rollback behind it comes too late.
    const [prepared, rolledBack] = [
      codeOf(one, PREPARE, number, "id", "me"),
      codeOf(one, ROLLBACK, number),
    ];
    expect([await prepared, await rolledBack]).toEqual([0, 0]);
    for (const code of [COMMIT, SAVEPOINT]) {
      expect(await codeOf(one, code, number)).toBe("TXN_ENDED");
    }
    expect(await two.fields(IN_DOUBT)).toEqual([["id", "me", expect.anything(), 1]]);
    const [version] = await two.fields(DECIDE_PREPARED, "id", true);
    expect(await one.fields(DECIDE_PREPARED, "id", true)).toEqual([version]);
    expect(await codeOf(one, DECIDE_PREPARED, "id", false)).toBe("TXN_PREPARED_DECIDED");
    expect(await one.fields(GET, keyOf("a"))).toEqual([encodeDocument(1), version, 0]);
    expect(await two.fields(IN_DOUBT)).toEqual([[]]);
  }));

test("a prepare whose turn has not come when its connection is lost does not happen", () =>
  withServer({}, async ({ peer, sleep, server }) => {
    const [holder, lost] = [await peer(), await peer()];
    const holding = await beginAndPut(holder, "a");
    const waiting = await begin(lost);
    const put = lost.ask(WITHIN, waiting, PUT, keyOf("a"), encodeDocument(2));
    const prepared = lost.ask(PREPARE, waiting, "id", "me");
    const ended = Promise.allSettled([put, prepared]);
    await sleep(50);
    lost.connection.close("discard");
    await ended;
    await holder.fields(COMMIT, holding);

    expect(await holder.fields(IN_DOUBT)).toEqual([[]]);
    expect(await codeOf(holder, DECIDE_PREPARED, "id", true)).toBe("TXN_UNKNOWN_PREPARED");
    expect(server.metrics()).toContain("\nkvs_locks 0\n");
  }));

test("requests about prepared transactions that mean nothing are refused, and change nothing", () =>
  withServer({}, async ({ peer, server }) => {
    const client = await peer();
    const number = await beginAndPut(client, "a");
    const refused: readonly (readonly [string, ...Asked])[] = [
      ["TXN_ENDED", PREPARE, number + 1, "id", ""],
      ["BAD_OPTION", PREPARE, number, "", ""],
      ["BAD_OPTION", PREPARE, number, "x".repeat(201), ""],
      ["BAD_OPTION", PREPARE, number, "id", "x".repeat(201)],
      ["BAD_OPTION", DECIDE_PREPARED, "", true],
      ["TXN_UNKNOWN_PREPARED", DECIDE_PREPARED, "id", true],
      ["TXN_UNKNOWN_PREPARED", DECIDE_PREPARED, "id", false],
      // Within a transaction there are data, and no other transaction.
      ["PROTOCOL_BAD_REQUEST", WITHIN, number, PREPARE, "id", ""],
      ["PROTOCOL_BAD_REQUEST", WITHIN, number, BEGIN, encodeDocument({})],
      ["PROTOCOL_BAD_REQUEST", WITHIN, number, WITHIN, number, GET, keyOf("a")],
    ];
    for (const [code, ...asked] of refused) {
      expect(await codeOf(client, ...asked)).toBe(code);
    }
    expect(await client.fields(IN_DOUBT)).toEqual([[]]);
    expect(await codeOf(client, COMMIT, number)).toBe(0);
    expect(server.metrics()).toContain("\nkvs_transactions_in_doubt 0\n");
    expect(server.metrics()).toContain("\nkvs_locks 0\n");
  }));
