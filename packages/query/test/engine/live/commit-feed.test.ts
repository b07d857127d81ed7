import { ByteWriter } from "@kvs/codec";
import { type Environment, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { encodeBatch } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import {
  type CollectionCommit,
  CommitFeed,
  type Subscriber,
} from "../../../src/engine/live/commit-feed.ts";
import { type RowSource, type RowStore } from "../../../src/rows/row-store.ts";
import { rowKey } from "../../../src/rows/rows.ts";
import { newStorage } from "../../fixture.ts";

/** A feed whose queues have room for ten rows, and a way to publish a row in a space. */
function feedOf({ clock }: Environment): { feed: CommitFeed; publish: (space: number) => void } {
  const thresholds = { liveWaitingBytes: 10_000 };
  const rows = { clock, publishedTs: 0, thresholds };
  let hear: (batch: Uint8Array, timestamp: number) => void;
  const source = { onBatch: (listener: typeof hear) => void (hear = listener) };
  const publish = (space: number): void => {
    const writer = new ByteWriter();
    encodeBatch(writer, [
      { type: "put", key: rowKey(space, Uint8Array.of(1)), value: new Uint8Array(690) },
    ]);
    hear(writer.buffer.slice(0, writer.position), ++rows.publishedTs);
  };
  return { feed: new CommitFeed(rows as RowStore, source as unknown as RowSource), publish };
}

test("the commits of one owner neither wait behind those of another, nor lose their room to them", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { feed, publish } = feedOf(environment);
    const evaluated = Promise.withResolvers<void>();
    const subscribe = (owner: string, space: number): Subscriber & { got: CollectionCommit[] } => {
      const got: CollectionCommit[] = [];
      const receive = (commit: CollectionCommit): Promise<void> | undefined => {
        got.push(commit);
        return owner === "loud" ? evaluated.promise : undefined;
      };
      const subscriber = { owner, listKey: Uint8Array.of(space), receive, got };
      feed.subscribe(subscriber);
      feed.setSpace(subscriber, space);
      return subscriber;
    };
    const [loud, quiet] = [subscribe("loud", 100), subscribe("quiet", 101)];

    for (let count = 0; count < 20; count++) publish(100);
    publish(101);
    await sleep(environment.clock, 1);

    expect(quiet.got.map(({ rows }) => rows?.length)).toEqual([1]);
    expect([feed.deliveredTs(loud), feed.deliveredTs(quiet)]).toEqual([0, 21]);
    evaluated.resolve();
    await new Promise<void>((resolve) => feed.whenDelivered(loud, 21, resolve));
    expect(loud.got.map(({ rows }) => rows?.length)).toEqual([1, 1, 1, 1, 1, undefined]);
    expect(loud.got.at(-1)!.timestamp).toBe(20);
  }));

test("a commit counts as delivered before the later ones of a long queue are", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { feed, publish } = feedOf(environment);
    const receive = (): Promise<void> => sleep(environment.clock, 100);
    const subscriber = { owner: undefined, listKey: Uint8Array.of(100), receive };
    feed.subscribe(subscriber);
    feed.setSpace(subscriber, 100);

    for (let count = 0; count < 3; count++) publish(100);
    await sleep(environment.clock, 150);

    expect(feed.deliveredTs(subscriber)).toBe(1);
  }));
