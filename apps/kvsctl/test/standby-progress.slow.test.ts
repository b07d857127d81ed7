import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNodeEnvironment } from "@kvs/node";
import { type StandbyStatus, protocolError } from "@kvs/protocol/internal";
import { ReplicatedNode, Server, type SiteControl } from "@kvs/server";
import { type Ending } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const HOST = "127.0.0.1";
const RESULT = { timeline: "new", forkVersion: 1, isPlanned: false };

let kvsctl: WarmKvsctl;

beforeAll(() => {
  kvsctl = new WarmKvsctl();
});
afterAll(() => kvsctl.stop());

type Condition = Pick<StandbyStatus, "state" | "cause">;

function statusOf(nodeName: string, condition: Condition): StandbyStatus {
  return { nodeName, role: "standby", version: 1, history: [], disks: [nodeName], ...condition };
}

/** Serves a node that stands in for one of a site. */
async function standIn(nodeName: string, site: Partial<SiteControl>) {
  const folder = mkdtempSync(join(tmpdir(), "kvs-standby-"));
  const environment = createNodeEnvironment();
  const node = await ReplicatedNode.open(environment, {
    cluster: { nodeName, nodes: [{ name: nodeName, host: HOST, port: 1 }] },
    store: { path: folder },
    site: {
      start: () => ({ ...site, answerPeer: () => undefined }) as SiteControl,
      otherHistory: undefined,
    },
  });
  const server = await Server.start(environment, {
    databases: node,
    clusterControl: node,
    port: 0,
  });
  onTestFinished(async () => {
    await server.close();
    await node.close();
    rmSync(folder, { recursive: true, force: true });
  });
  node.listensAt(`${HOST}:${server.port}`);
  return { node, url: `kvs://${HOST}:${server.port}` };
}

function promote(url: string, ...flags: string[]): Promise<Ending> {
  return kvsctl.run(["standby", "promote", "--url", url, ...flags], { cwd: tmpdir() });
}

/** The time of the first request runs out once kvsctl has asked for the status, which a real standby would need 90 s for. */
async function promoteWhile(condition: Condition): Promise<Ending> {
  let onStatus: (() => void) | undefined;
  const { url } = await standIn("w3", {
    status() {
      onStatus?.();
      return statusOf("w3", condition);
    },
    async promote() {
      if (onStatus !== undefined) return RESULT;
      await new Promise<void>((resolve) => (onStatus = resolve));
      throw protocolError("DEADLINE_EXCEEDED", "the time has run out", { retryable: false });
    },
  });
  return promote(url, "--force", "--json");
}

test("promote shows what its node waits for and what to do after an interruption, and outlasts its deadline, although it reaches no node that copies", async () => {
  const cause = "the promotion is waiting for w1 (1 MB of about 9 MB) to catch up";

  const { stdout, stderr } = await promoteWhile({ state: "promoting", cause });

  expect(stderr.split("\n")).toEqual([
    expect.stringContaining("needs disk space for that second copy"),
    expect.stringMatching(/^If you interrupt this command, .* run the command again/),
    `w3: ${cause}`,
    "",
  ]);
  expect(JSON.parse(stdout)).toEqual(RESULT);
}, 300_000);

test("promote ends at its deadline if no node catches up", async () => {
  const { exitCode, stderr } = await promoteWhile({ state: "connecting", cause: "no answer" });

  expect(exitCode).not.toBe(0);
  expect(stderr).toMatch(/the time has run out/);
}, 300_000);

test("promote --primary does not fence the primary while the standby's majority depends on a copy", async () => {
  const fence = vi.fn<SiteControl["fence"]>(() => Promise.resolve(1));
  const primary = await standIn("e1", { fence, status: () => statusOf("e1", { state: "active" }) });
  const copying = await standIn("w2", { status: () => statusOf("w2", { state: "copying" }) });
  const { node, url } = await standIn("w1", {
    status: () => statusOf("w1", { state: "following" }),
    promote: () => Promise.resolve(RESULT),
  });
  const members = [node, copying.node].flatMap((each) => each.status().members);
  const status = node.status.bind(node);
  vi.spyOn(node, "status").mockImplementation(() => ({ ...status(), members }));

  const { stderr } = await promote(url, "--primary", primary.url);

  expect(stderr).toMatch(/w2 is copying/);
  expect(fence).not.toHaveBeenCalled();
}, 300_000);
