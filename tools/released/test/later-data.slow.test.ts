import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ObjectStore, openTarget, restoreBackup, verifyBackup } from "@kvs/archive";
import { connect } from "@kvs/client";
import { type Environment } from "@kvs/env";
import { resolveAcross } from "@kvs/protocol";
import { open } from "@kvs/query";
import { checkIndexes, openEngine } from "@kvs/query/engine/internal";
import { ReplicatedNode, type SiteNode } from "@kvs/server/internal";
import { freePorts } from "@kvs/server-app/testing";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { unpackFixture } from "../src/fixture.ts";
import { FORMS, type OpenDatabase, readForms, writeWithForms } from "../src/later-forms.ts";
import {
  EMBEDDED_FORMS,
  LATER_DATA_MAKERS,
  type LaterManifest,
  PATIENCE,
  TENANT_PASSWORD,
  TENANT_QUOTAS,
  only,
  transfer,
} from "../src/make-later-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { SITE_LOGIN, isArchived, isFollowing, primaryOf, startSite } from "../src/site.ts";
import { environmentAt } from "./environment-at.ts";

/** `data.slow.test.ts` has the forms of the formats before it. */
const FIRST_LATER_FORMAT = 3;

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-later-data-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

const releases = RELEASES.filter(({ format }) => format >= FIRST_LATER_FORMAT);

describe.each(releases)("the later stored forms of $name", (release) => {
  const unpack = (name: string): LaterManifest => unpackManifest(`${release.name}/${name}`);

  test("are in the fixtures, for each format that the release added", () => {
    const names = [
      ...Object.keys(LATER_DATA_MAKERS),
      ...(release.format >= 22 ? ["application"] : []),
      ...(release.format === 24 ? ["guarded"] : []),
      ...(release.format === 25 ? ["shop"] : []),
    ];
    // A release skips some earlier formats: for example, its first search index needs 17 instead of 9.
    const firstAdded = RELEASES[RELEASES.indexOf(release) - 1]!.format + 1;

    const stored = names.flatMap((name) => unpack(name).formats);

    const known = Array.from({ length: release.format + 1 }, (_, format) => format);
    expect(stored).toEqual(expect.arrayContaining(known.slice(firstAdded)));
    expect(known.slice(FIRST_LATER_FORMAT)).toEqual(expect.arrayContaining(stored));
  });

  test("work in a program, which restores its backup and ends its transaction across stores", async () => {
    const manifest = unpack("across");
    const environment = environmentAt(manifest);
    await restoreBackup(environment, { target: backupTarget(), path: at("restored") });
    // The unpacked folder is a copy, and a copy may not continue the backup of its original.
    const database = await open(at("data"));
    const till = await open(at("till"));
    const both = [database, till] as const;
    const read = (key: string): Promise<unknown> => Promise.all(both.map(({ kv }) => kv.get(key)));

    expect(await resolveAcross(both)).toMatchObject({ committed: { length: 1 }, inDoubt: [] });
    await transfer(both, "today");
    for (const key of ["complete", "interrupted", "today"])
      expect(await read(key)).toEqual([-1, 1]);
    await Promise.all([database.close(), till.close()]);

    for (const path of [at("data"), at("restored")]) {
      const opened = await openEngine(environment, { path });
      const { store, engine } = opened;
      const openDatabase = only(engine.database("default"));
      expect(await readForms(openDatabase, EMBEDDED_FORMS)).toEqual(manifest.answers);
      await writeWithForms(openDatabase, EMBEDDED_FORMS);
      expect([await checkIndexes(store), await store.check()]).toEqual([[], []]);
      await opened.close();
    }
  });

  test("are restored from the continuous backup of a server", async () => {
    const manifest = unpack("sites");
    const { environment, ports } = await placesOf(manifest);
    const target = backupTarget();

    await verifyBackup(environment, { target, scratchPath: folder });
    const restored = await restoreBackup(environment, { target, path: at("restored") });

    expect(restored.problems).toEqual([]);
    await using site = await startSite(environment, { path: at("restored"), port: ports[0] });
    await expectWhole(manifest, site, ports[0]);
  });

  test("work in a primary, which continues its backup", async () => {
    const manifest = unpack("sites");
    const { environment, ports } = await placesOf(manifest);
    const options = { path: at("primary"), port: ports[0], backupTarget: backupTarget() };

    await using primary = await startSite(environment, options);

    await expectWhole(manifest, primary, ports[0]);
    await expect.poll(() => isArchived(primary)).toBe(true);
    expect(primaryOf(primary).backupStatus()).toMatchObject({ timeline: 1 });
  });

  test("work in a standby, which opens alone, follows its primary and is promoted", async () => {
    const manifest = unpack("sites");
    const { environment, ports } = await placesOf(manifest);
    const [primaryPort, port] = ports;

    await using standby = await startSite(environment, { path: at("standby"), port, primaryPort });
    const readLocally = async (): Promise<unknown> =>
      (await standby.node!.open("default")).kv.get("the standby", { consistency: "local" });
    expect(await readLocally()).toBe("runs");

    await using primary = await startSite(environment, { path: at("primary"), port: primaryPort });
    await expect.poll(() => isFollowing(standby, primary)).toBe(true);
    await expect.poll(readLocally).toBe("has stopped");

    const promotion = await standby.node!.site!.promote({ isForced: false, isBack: false });
    expect(promotion.isPlanned).toBe(true);
    await expect
      .poll(() => standby.node instanceof ReplicatedNode && standby.node.isLeading)
      .toBe(true);
    expect(primary.node!.site!.status().role).toBe("fenced");
    await expectWhole(manifest, standby, port);
  });
});

function at(name: string): string {
  return join(folder, name);
}

function unpackManifest(name: string): LaterManifest {
  unpackFixture(name, folder);
  return JSON.parse(readFileSync(at("manifest.json"), "utf8")) as LaterManifest;
}

function backupTarget(): ObjectStore {
  const target = openTarget(at("backup"));
  onTestFinished(() => target.close());
  return target;
}

/** Two free ports, and an environment that reaches them. */
async function placesOf(
  manifest: LaterManifest,
): Promise<{ readonly environment: Environment; readonly ports: readonly [number, number] }> {
  const ports = (await freePorts(2)) as [number, number];
  const environment = environmentAt(manifest, new Map(ports.map((port) => [port, port])));
  return { environment, ports };
}

/** A primary has the last commit of the release, each form answers and takes writes, and the tenants are as they were. */
async function expectWhole(manifest: LaterManifest, site: SiteNode, port: number): Promise<void> {
  const node = primaryOf(site);
  const openDatabase: OpenDatabase = (name) => node.open(name);
  expect(await (await openDatabase("default")).kv.get("the standby")).toBe("has stopped");
  expect(await readForms(openDatabase, FORMS)).toEqual(manifest.answers);
  await writeWithForms(openDatabase, FORMS);
  await expectTenants(`kvs://127.0.0.1:${port}`);
  expect([await checkIndexes(node.store), await node.store.check()]).toEqual([[], []]);
}

async function expectTenants(address: string): Promise<void> {
  const logIn = (user: string, database: string): ReturnType<typeof connect> =>
    connect(`${address}/${database}`, { ...PATIENCE, user, password: TENANT_PASSWORD });
  await using root = await connect(`${address}/default`, { ...PATIENCE, ...SITE_LOGIN });
  await using acme = await logIn("acme", "acme");

  expect(await root.tenants().list()).toMatchObject([
    { name: "acme", state: "active", quotas: TENANT_QUOTAS },
    { name: "idle", state: "suspended" },
  ]);
  expect(await acme.kv.get("of")).toBe("acme");
  await using outside = await logIn("acme", "default");
  await expect(outside.kv.get("the standby")).rejects.toMatchObject({ code: "FORBIDDEN" });
  await expect(logIn("idle", "idle")).rejects.toMatchObject({ code: "TENANT_SUSPENDED" });
}
