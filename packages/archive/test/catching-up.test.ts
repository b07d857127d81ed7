import { expect, test } from "vitest";
import { type BackupSource, listDeletions, verifyBackup } from "../src/index.ts";
import { ModelDatabase, SMALL, codeIs, withScene } from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

test("a log that is behind reads its next segment during an upload, and uploads one at a time", () =>
  withScene(async (scene) => {
    const source = scene.database.source();
    const seen = { uploads: 0, uploadsMax: 0, readsBeside: 0 };
    const after: BackupSource["after"] = (timestamp, bytes) => {
      if (seen.uploads > 0) seen.readsBeside++;
      return source.after(timestamp, bytes);
    };
    const writer = scene.start({ source: { ...source, after } });
    await writer.flush();
    const create = scene.target.create.bind(scene.target);
    scene.target.create = async (name, bytes, options) => {
      if (!name.startsWith("log/")) return create(name, bytes, options);
      seen.uploadsMax = Math.max(seen.uploadsMax, ++seen.uploads);
      await scene.pause(200);
      await create(name, bytes, options).finally(() => seen.uploads--);
    };

    for (let at = 0; at < 30; at++) await scene.database.commit({ [at]: "v".repeat(700) });
    await scene.pause(10_000);

    expect(seen.readsBeside).toBeGreaterThan(5);
    expect(seen.uploadsMax).toBe(1);
    expect(await scene.restore()).toEqual(scene.database.contentAt());
    await writer.close();
  }));

test("heavy writes are uploaded before they fill a segment", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    await writer.flush();
    const lagsMs: number[] = [];

    for (let at = 0; at < 200; at++) {
      await scene.database.commit({ key: `${at}`.repeat(60) });
      await scene.pause(20);
      lagsMs.push(writer.status().lagMs);
    }

    expect(Math.max(...lagsMs.slice(100))).toBeLessThan(400);
    await writer.close();
  }));

test("many small deletions without a pause are one entry, which costs few uploads", () =>
  withScene(async (scene) => {
    const { database } = scene;
    const describe: BackupSource["describe"] = () =>
      Promise.resolve([{ kind: "series", name: "orders", count: 1 }]);
    const writer = scene.start({ source: { ...database.source(), describe } });
    await writer.flush();
    const remove = async (count: number): Promise<void> => {
      for (let at = 0; at < count; at++) {
        await database.commit({ key: undefined });
        await scene.pause(300);
      }
    };

    await remove(40);
    await scene.pause(3000);
    const versionBefore = database.versions.at(-1);
    await remove(150);
    await writer.close();

    const listed = [];
    for await (const each of listDeletions(scene.environment, scene.reading)) listed.push(each);
    expect(listed).toMatchObject([{ kind: "series", name: "orders", versionBefore }]);
    expect(listed[0]!.count).toBeGreaterThanOrEqual(100);
    expect(scene.names("deletions/")).toHaveLength(2);
  }));

test("a database with another key of the same name is told of the takeover, and can take over", () =>
  withScene(
    async (scene) => {
      const first = scene.start();
      await first.flush();
      await scene.work(3);
      await first.close();
      const keyProvider = testProvider({ first: 2 });
      const other = await ModelDatabase.open(scene.environment, "other");
      await scene.work(3, 500, other);

      const misconfigured = scene.start({ keyProvider });
      await expect(misconfigured.flush()).rejects.toEqual(codeIs("KEY_REFUSED"));
      await misconfigured.stop();
      const refused = scene.start({ source: other.source(), keyProvider });
      await expect(refused.flush()).rejects.toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
      await refused.stop();
      const heir = scene.start({ source: other.source(), keyProvider, takeOver: 1 });

      expect(await heir.close()).toBe(true);
      expect(await scene.restore({ keyProvider })).toEqual(other.contentAt());
    },
    { keyProvider: testProvider() },
  ));

test("a verification before the first hash says that the backup is sound so far, and what to do", () =>
  withScene(async (scene) => {
    await scene.work(3);
    await scene.start().close();
    for (const name of scene.names("hashes/")) scene.target.objects.delete(name);

    const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };

    await expect(verifyBackup(scene.environment, options)).rejects.toThrow(
      /can be restored, but .* verify again later/,
    );
  }));
