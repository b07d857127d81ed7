import { decodeUtf8 } from "@kvs/codec/internal";
import { CancelSource, type KeyProvider, type KvsError, isKvsError } from "@kvs/env";
import { Store, restoreCopy } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { BackupTail, type ObjectStore, PollPause } from "../src/index.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";
import {
  type Content,
  HOUR_MS,
  ModelDatabase,
  SMALL,
  type Scene,
  codeIs,
  withScene,
} from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

/** The least that a follower does: it copies, applies, and tries again after a failure. */
class Reader {
  readonly target: MemoryObjectStore;
  store: Store | undefined;
  copies = 0;
  /** The last answer, or the error that came in its place. */
  state: string | KvsError = "";
  readonly #scene: Scene;
  readonly #keyProvider: KeyProvider | undefined;
  #running: { readonly cancel: CancelSource; readonly done: Promise<void> } | undefined;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#keyProvider = scene.reading.keyProvider;
    this.target = new MemoryObjectStore(scene.environment, scene.target.objects);
  }

  /** As after a restart, the tail knows nothing. */
  start(pause?: PollPause): this {
    const cancel = new CancelSource();
    const options = { target: this.target, keyProvider: this.#keyProvider, pause };
    const tail = new BackupTail(this.#scene.environment, options);
    this.#running = { cancel, done: this.#run(tail, cancel) };
    return this;
  }

  async stop(): Promise<void> {
    this.#running!.cancel.cancel();
    await this.#running!.done;
  }

  async content(): Promise<Content> {
    const content: Content = {};
    for await (const { key, value } of this.store!.scan())
      content[decodeUtf8(key)] = decodeUtf8(value);
    return content;
  }

  async expectCurrent(database = this.#scene.database): Promise<void> {
    await this.#scene.pause(60_000);
    expect(this.state).toBe("commits");
    expect(this.store?.publishedTs).toBe(database.store.publishedTs);
    expect(await this.content()).toEqual(database.contentAt());
  }

  async #run(tail: BackupTail, { signal }: CancelSource): Promise<void> {
    while (!signal.aborted) {
      try {
        const view = await tail.look(signal);
        const answer = await view.after(this.store?.publishedTs ?? 0);
        this.state = answer.type;
        if (answer.type === "gone") await this.#install(view.copy());
        if (answer.type !== "commits") continue;
        for await (const { afterTs, commits } of answer.pages) {
          expect(afterTs).toBe(this.store!.publishedTs);
          for (const { batch, timestamp } of commits)
            await this.store!.replicated.apply(batch, timestamp);
        }
      } catch (error) {
        if (!isKvsError(error)) throw error;
        if (error.code !== "CANCELED") this.state = error;
      } finally {
        await this.#scene.pause(1000);
      }
    }
  }

  async #install(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { environment } = this.#scene;
    const path = `copy-${environment.random.nextUint32()}`;
    const provider = this.#keyProvider;
    await restoreCopy(environment, chunks, path);
    await this.store?.close();
    const options = { ...SMALL, path, isReplicated: true, checkpointIntervalMs: 100 * HOUR_MS };
    this.store = await Store.open(environment, {
      ...options,
      ...(provider && { encryption: { provider } }),
    });
    this.copies++;
  }
}

/** A writer, and a reader that has followed it and is stopped. */
async function followed(scene: Scene, options: Parameters<Scene["start"]>[0] = {}) {
  await scene.work(5);
  const writer = scene.start(options);
  const reader = new Reader(scene).start();
  await scene.work(10);
  await reader.expectCurrent();
  await reader.stop();
  return { writer, reader };
}

function lineageOf(scene: Scene): Promise<string> {
  return new BackupTail(scene.environment, scene.reading).look().then((view) => view.lineageId);
}

test.each([1, 2, 3])(
  "a reader of a faulty, encrypted target needs one copy, whenever it restarts (seed %i)",
  (seed) =>
    withScene(
      async (scene) => {
        const reader = new Reader(scene).start();
        reader.target.faults = { delayMs: 100, lostRequests: 0.05, damagedReads: 0.02 };
        await scene.work(5);
        const writer = scene.start({ fullSchedule: 40_000 });
        await reader.expectCurrent();

        for (let round = 0; round < 8; round++) {
          await scene.work(scene.environment.random.below(20));
          await reader.stop();
          await scene.work(scene.environment.random.below(30));
          reader.start();
        }
        reader.target.faults = {};

        await reader.expectCurrent();
        expect(reader.copies).toBe(1);
        expect(reader.target.requests).toMatchObject({ create: 0, delete: 0 });
        await Promise.all([reader.stop(), writer.stop()]);
      },
      { seed, keyProvider: testProvider() },
    ),
);

test("an idle reader makes at most 30 requests a minute, and still sees the next commit", () =>
  withScene(async (scene) => {
    const { writer, reader } = await followed(scene);
    await reader.start().expectCurrent();
    const count = (): number => reader.target.requests.read + reader.target.requests.list;
    const before = count();

    await scene.pause(HOUR_MS);
    const idle = count() - before;
    const version = await scene.database.commit({ late: "news" });
    await scene.pause(5000);

    expect(idle).toBeLessThan(60 * 31);
    expect(reader.store!.publishedTs).toBe(version);
    await Promise.all([reader.stop(), writer.stop()]);
  }));

test("a reader catches up with several downloads at once, knows the end from the start, and never lists the log", () =>
  withScene(async (scene) => {
    const { writer, reader } = await followed(scene);
    await scene.work(150, 3000);
    await writer.close();
    reader.target.faults = { delayMs: 50 };
    const listed: string[] = [];
    let [reading, readingMax] = [0, 0];
    const target: ObjectStore = {
      ...scene.reading.target,
      list: (prefix, options) => (listed.push(prefix), reader.target.list(prefix, options)),
      async *read(name, options) {
        readingMax = Math.max(readingMax, ++reading);
        try {
          yield* reader.target.read(name, options);
        } finally {
          reading--;
        }
      },
    };

    const view = await new BackupTail(scene.environment, { target }).look();
    const { newestTs } = view;
    const answer = await view.after(reader.store!.publishedTs);
    const versions: number[] = [];
    for await (const { commits } of answer.type === "commits" ? answer.pages : []) {
      if (commits.length === 0) break;
      versions.push(...commits.map(({ timestamp }) => timestamp));
    }

    expect(newestTs).toBe(scene.database.store.publishedTs);
    expect(versions).toEqual(scene.database.versions.slice(-150));
    expect(readingMax).toBeGreaterThan(8);
    expect(listed).toEqual(["manifests/"]);
  }));

test.each(["missing", "damaged"])(
  "a %s segment stops the reader before it, until a full backup leads past it",
  (how) =>
    withScene(async (scene) => {
      const { writer, reader } = await followed(scene, { fullSchedule: HOUR_MS });
      await scene.work(20, 3000);
      const lost = scene.names("log/").at(-5)!;
      if (how === "missing") scene.target.objects.delete(lost);
      else scene.target.damage(lost);

      reader.start();
      await scene.pause(60_000);

      expect(reader.state).toMatchObject({ code: "ARCHIVE_DAMAGED", details: { object: lost } });
      expect(await reader.content()).toEqual(scene.database.contentAt(reader.store!.publishedTs));
      expect(reader.copies).toBe(1);
      await reader.stop();
      await scene.pause(HOUR_MS);
      await reader.start().expectCurrent();
      expect(reader.copies).toBe(2);
      await Promise.all([reader.stop(), writer.stop()]);
    }),
);

test("a waiting reader notices that the segment which it waits for is lost", () =>
  withScene(async (scene) => {
    const { writer, reader } = await followed(scene);
    await reader.start().expectCurrent();
    const count = scene.names("log/").length;
    const lost = `log/000001/${String(count).padStart(16, "0")}`;
    const { objects } = scene.target;
    const set = objects.set.bind(objects);
    objects.set = (name, bytes) => (name === lost ? objects : set(name, bytes));

    await scene.work(5, 3000);
    await scene.pause(60_000);

    expect(reader.state).toMatchObject({ code: "ARCHIVE_DAMAGED", details: { object: lost } });
    await Promise.all([reader.stop(), writer.stop()]);
  }));

test("a reader that retention has overtaken takes a new copy", () =>
  withScene(async (scene) => {
    const { writer, reader } = await followed(scene, { fullSchedule: HOUR_MS, retainMs: HOUR_MS });
    const needed = scene.names("log/").at(-1)!;
    for (let hour = 0; hour < 4; hour++) {
      await scene.work(5, 3000);
      await scene.pause(HOUR_MS);
    }
    await scene.work(5);

    await reader.start().expectCurrent();

    expect(scene.names("log/")).not.toContain(needed);
    expect(reader.copies).toBe(2);
    await Promise.all([reader.stop(), writer.stop()]);
  }));

test("a damaged full backup gives way to the one before it, and the last one is named", () =>
  withScene(async (scene) => {
    const { writer } = await followed(scene, { fullSchedule: HOUR_MS });
    await scene.pause(HOUR_MS);
    await scene.work(5);
    await writer.close();
    const parts = scene.names("parts/");
    scene.target.damage(parts.at(-1)!);

    const reader = new Reader(scene).start();
    await reader.expectCurrent();
    await reader.stop();
    scene.target.objects.delete(parts[0]!);
    const late = new Reader(scene).start();
    await scene.pause(60_000);

    expect(late.state).toMatchObject({
      code: "ARCHIVE_DAMAGED",
      details: { object: parts.at(-1) },
    });
    expect(late.store).toBeUndefined();
    await late.stop();
  }));

test("after a gap the reader says so, and then follows the next timeline of the same lineage", () =>
  withScene(async (scene) => {
    const { writer, reader } = await followed(scene);
    const lineageId = await lineageOf(scene);
    await writer.stop();
    await scene.work(5);
    scene.database.dropStream();
    reader.start();
    const source = scene.database.source();
    const copying = Promise.withResolvers<void>();
    async function* copy(): AsyncGenerator<Uint8Array> {
      await copying.promise;
      yield* source.copy();
    }

    const next = scene.start({ source: { ...source, copy } });
    await scene.pause(60_000);
    expect(reader.state).toEqual(codeIs("ARCHIVE_GAP"));
    copying.resolve();
    await scene.work(5);

    await reader.expectCurrent();
    expect(await lineageOf(scene)).toBe(lineageId);
    await Promise.all([reader.stop(), next.stop()]);
  }));

test("a database that takes the target over has another lineage, and its own history", () =>
  withScene(async (scene) => {
    const { writer } = await followed(scene);
    const lineageId = await lineageOf(scene);
    await writer.stop();
    const other = await ModelDatabase.open(scene.environment, "other");
    await scene.work(3, 500, other);

    const source = { ...other.source(), history: () => Promise.resolve(["a", "b"]) };
    const next = scene.start({ source, takeOver: 1 });
    await scene.pause(60_000);

    const view = await new BackupTail(scene.environment, scene.reading).look();
    expect(view.lineageId).not.toBe(lineageId);
    expect(view.history).toEqual(["a", "b"]);
    await next.stop();
  }));

test("a timestamp that the log has passed without a commit has diverged, and a later one waits", () =>
  withScene(async (scene) => {
    const { writer } = await followed(scene);
    await writer.stop();
    const { versions } = scene.database;

    const view = await new BackupTail(scene.environment, scene.reading).look();

    expect(await view.after(versions.at(-3)! + 100)).toEqual({ type: "diverged" });
    expect(await view.after(versions.at(-1)! + 1)).toEqual({ type: "behind" });
    expect(await view.after(versions[0]!)).toEqual({ type: "gone" });
  }));

test("an empty target, a missing key and a wrong key are named", () =>
  withScene(
    async (scene) => {
      const { target } = scene.reading;
      const look = (keyProvider?: KeyProvider): Promise<unknown> =>
        new BackupTail(scene.environment, { target, keyProvider }).look();
      await expect(look()).rejects.toThrow("memory://backups has no full backup");

      await (await followed(scene)).writer.stop();

      await expect(look()).rejects.toEqual(codeIs("ARCHIVE_KEY_MISMATCH"));
      await expect(look(testProvider({ other: 2 }))).rejects.toEqual(codeIs("KEY_UNKNOWN_MASTER"));
    },
    { keyProvider: testProvider() },
  ));

test("a long pause between polls saves requests, and a look of another tail ends it", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    await scene.work(3);
    await writer.flush();
    const pause = new PollPause(50_000);
    const reader = new Reader(scene).start(pause);
    await scene.pause(5000);
    const before = reader.target.requests.read;

    await scene.pause(410_000);
    const reads = reader.target.requests.read - before;
    const version = await scene.database.commit({ fence: "yes" });
    await writer.flush();
    await new BackupTail(scene.environment, { ...scene.reading, pause }).look();
    await scene.pause(100);

    expect(reads).toBe(8);
    expect(reader.store!.publishedTs).toBe(version);
    await reader.stop();
  }));

test("a look also ends the long pause that a reader is about to begin", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    await scene.work(3);
    await writer.flush();
    const pause = new PollPause(50_000);
    const reader = new Reader(scene).start(pause);
    await scene.pause(5000);
    const answer = Promise.withResolvers<void>();
    const read = reader.target.read.bind(reader.target);
    vi.spyOn(reader.target, "read").mockImplementationOnce(async function* (name, options) {
      try {
        yield* read(name, options);
      } finally {
        await answer.promise;
      }
    });
    await scene.pause(50_000);

    const version = await scene.database.commit({ fence: "yes" });
    await writer.flush();
    await new BackupTail(scene.environment, { ...scene.reading, pause }).look();
    answer.resolve();
    await scene.pause(100);

    expect(reader.store!.publishedTs).toBe(version);
    await reader.stop();
  }));
