import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { startNode } from "../src/make-data.ts";
import {
  PREVIOUS_RELEASE,
  RELEASES,
  type Release,
  ReleasedProgram,
  whyAbsent,
} from "../src/released-program.ts";
import {
  type Connect,
  PATIENCE_MS,
  RunningNodes,
  type ServerProgram,
  serverOf,
} from "./running-nodes.ts";

const PATIENCE = { timeoutMs: PATIENCE_MS };

const OLDER = RELEASES.filter((each) => each !== PREVIOUS_RELEASE);
const LAST_OLDER = OLDER.at(-1)!;

for (const release of OLDER) {
  const missingCommit = await whyAbsent(release);
  test.skipIf(missingCommit !== undefined)(
    missingCommit ?? `nodes of ${release.name} are refused, and upgrade once all are stopped`,
    { tags: "deep" },
    async () => {
      const folder = mkdtempSync(join(tmpdir(), "kvs-older-"));
      onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
      const released = await ReleasedProgram.unpack(release);
      onTestFinished(() => released.remove());
      const older = await serverOf(released, release);
      await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], older);
      nodes.connect = (
        released.load("packages/client/wiring/index.ts") as { connect: Connect }
      ).connect;
      await using olderClient = await nodes.connect(nodes.url, PATIENCE);
      await olderClient.kv.put("before", release.name);
      await nodes.whenWhole();

      await expect(connect(nodes.url, PATIENCE)).rejects.toThrow(refusalOf("127.0.0.1:\\d+"));

      // A member and a joining node of the current release refuse to start among older nodes.
      await nodes.stop("n1", "SIGKILL");
      const files = digestsOf(nodes.pathOf("n1"));
      await expect(nodes.start("n1")).rejects.toThrow(refusalOf("n2, n3"));
      const inProcess = startNode({ name: "n1", path: nodes.pathOf("n1"), nodes: nodes.founders });
      await expect(inProcess).rejects.toMatchObject({ code: "CLUSTER_VERSION" });
      expect(digestsOf(nodes.pathOf("n1"))).toEqual(files);
      await expect(nodes.join("n4")).rejects.toThrow(refusalOf("n2, n3"));
      expect(digestsOf(nodes.pathOf("n4"))).toEqual({});
      expect((await olderClient.cluster().getClusterStatus()).members).toHaveLength(3);

      // Two nodes are upgraded while the third is down.
      await nodes.stopAll();
      nodes.connect = connect;
      await nodes.start("n1");
      await nodes.start("n2");
      await using database = await connect(nodes.urlOf("n1"), PATIENCE);
      await database.kv.put("after", "current");
      const { commitIndex } = await database.cluster().getClusterStatus();

      // The third comes back on its old release. It gets no entries, and completes no majority.
      await nodes.start("n3", older);
      const logs = (): string => JSON.stringify([nodes.logOf("n1"), nodes.logOf("n2")]);
      await expect.poll(logs).toMatch(refusalOf(`(${new URL(nodes.urlOf("n3")).host}|node 3)`));
      await vi.waitFor(() => database.cluster().transferLeadership("n1"), PATIENCE_MS);
      await nodes.stop("n2", "SIGKILL");
      await expect.poll(async () => (await nodes.statusAt("n1")).role).not.toBe("leader");
      expect((await nodes.statusAt("n3")).commitIndex).toBeLessThan(commitIndex);

      // It does not keep an upgraded member from restarting, and no older node can join.
      await nodes.start("n2");
      await nodes.stop("n3");
      await expect(nodes.join("n5", older)).rejects.toThrow(refusalOf("n5"));

      await nodes.start("n3");
      await nodes.whenWhole();
      const values = [await database.kv.get("before"), await database.kv.get("after")];
      expect(values).toEqual([release.name, "current"]);
    },
  );
}

describe("with three releases in one cluster", { tags: "deep" }, async () => {
  const missingCommit = (await whyAbsent(LAST_OLDER)) ?? (await whyAbsent(PREVIOUS_RELEASE));

  test.skipIf(missingCommit !== undefined)(
    missingCommit ?? "a rolling upgrade does not begin before the cluster has the baseline format",
    async () => {
      const folder = mkdtempSync(join(tmpdir(), "kvs-older-"));
      onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
      const older = await unpackServer(LAST_OLDER);
      const previous = await unpackServer(PREVIOUS_RELEASE);
      await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], older);
      await expect.poll(async () => (await nodes.statusAt("n1")).commitIndex).toBeGreaterThan(0);
      await nodes.stopAll();
      await nodes.start("n2", previous);
      const files = digestsOf(nodes.pathOf("n1"));

      await expect(nodes.start("n1")).rejects.toThrow(
        /must have data format 25 .* but has format \d+; either run 0\.3\.0 on this node and all others/,
      );

      expect(digestsOf(nodes.pathOf("n1"))).toEqual(files);
      await Promise.all(["n1", "n3"].map((name) => nodes.start(name, previous)));
      await nodes.whenOnBaseline();
      await nodes.stop("n1");
      await nodes.start("n1");
      await nodes.whenWhole();
    },
  );

  test.skipIf(missingCommit !== undefined)(
    missingCommit ?? "a standby refuses an older primary, and follows it after its upgrade",
    async () => {
      const folder = mkdtempSync(join(tmpdir(), "kvs-older-"));
      onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
      await using nodes = await RunningNodes.start(folder, ["n1"], await unpackServer(LAST_OLDER));
      const flags = (): string[] => ["--standby-of", nodes.url.replace("/default", "")];

      await using standby = await RunningNodes.start(folder, ["w1"], undefined, flags);

      const log = (): string => JSON.stringify(standby.logOf("w1"));
      await expect.poll(log).toMatch(refusalOf("127.0.0.1:\\d+"));
      await nodes.stop("n1");
      await nodes.start("n1");
      await using primary = await connect(nodes.url, PATIENCE);
      await primary.kv.put("after", "the upgrade");
      await using copy = await connect(standby.url, PATIENCE);
      await expect.poll(() => copy.kv.get("after")).toBe("the upgrade");
    },
  );
});

async function unpackServer(release: Release): Promise<ServerProgram> {
  const released = await ReleasedProgram.unpack(release);
  onTestFinished(() => released.remove());
  return serverOf(released, release);
}

function refusalOf(names: string): RegExp {
  return new RegExp(
    `on ${names} is older than 0.3.0.*` +
      "upgrade every node to 0.3.0 first, or stop all nodes and start them on the new version",
  );
}

/** The SHA-256 of each file below a folder, by path. */
function digestsOf(folder: string): Record<string, string> {
  if (!existsSync(folder)) return {};
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(
    paths.map((path) => [path, createHash("sha256").update(readFileSync(path)).digest("hex")]),
  );
}
