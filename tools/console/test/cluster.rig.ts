import { join } from "node:path";
import { type Locator, type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import {
  ADMIN,
  type TestServer,
  runKvsctl,
  startCluster,
  startServer,
  temporaryFolder,
} from "./servers.ts";

/** The tests expect pages to name the leader that they found at the start, so it must stay while a browser takes the CPU. */
const CALM = ["--election-timeout", "6s"];
const NAMES = ["n1", "n2", "n3"];

interface Node extends TestServer {
  readonly name: string;
}

/** Three nodes, the leader first. */
async function startNodes(hasLogin = false): Promise<[Node, Node, Node]> {
  const servers = await startCluster({ flags: CALM, hasLogin });
  const nodes = servers.map((server, at): Node => Object.assign({ name: NAMES[at]! }, server));
  const { leaderName } = await servers[0]!.call<{ leaderName: string }>("GET /cluster");
  const isLeader = ({ name }: Node): number => Number(name === leaderName);
  return nodes.toSorted((one, other) => isLeader(other) - isLeader(one)) as [Node, Node, Node];
}

function health(page: Page, text: string | RegExp): Promise<void> {
  return page.getByRole("region", { name: "Health" }).getByText(text).waitFor();
}

function rowOf(page: Page, name: string): Locator {
  return page
    .getByRole("table", { name: "Nodes" })
    .getByRole("row")
    .filter({ has: page.getByRole("cell", { name, exact: true }) });
}

function event(page: Page, text: string | RegExp): Promise<void> {
  return page.getByRole("list", { name: "Events" }).getByText(text).first().waitFor();
}

test("a follower's page shows a failover, the loss of the quorum, and the recovery", async () => {
  const [leader, serving, other] = await startNodes(true);
  const page = await openConsole(`${serving.origin}/#/nodes`, { as: ADMIN });
  await health(page, `The cluster is healthy, and ${leader.name} is the leader.`);
  await health(page, "It survives the loss of any one node, or of any one zone (a, b, c).");
  await rowOf(page, other.name)
    .getByText(/^\d+\.\d+\.\d+$/)
    .waitFor();

  await leader.process.stop("SIGKILL");

  await health(page, `The cluster accepts writes, but ${leader.name} is unreachable.`);
  await health(page, "It does not survive the loss of a voter.");
  await event(page, new RegExp(`(${serving.name}|${other.name}) became the leader in term`));
  await event(page, `${leader.name} stopped responding to the leader`);
  await rowOf(page, leader.name).getByText("unreachable").waitFor();
  await checkLook(page, "cluster-nodes");
  await page.getByRole("link", { name: "Slow queries" }).click();
  await page.getByText(`Node ${leader.name} is unreachable. It may be stopped`).waitFor();
  await checkLook(page, "cluster-dead-node");
  await page.getByRole("link", { name: "Check the cluster" }).click();

  await other.process.stop("SIGKILL");

  await health(page, `no quorum, so writes fail: ${serving.name} can reach 1 of 3 voters`);
  expect(await page.getByRole("button", { name: "Hand over leadership" }).isDisabled()).toBe(true);
  await checkLook(page, "cluster-no-quorum");

  await Promise.all([leader.restart(), other.restart()]);

  await health(page, /The cluster is healthy, and n\d is the leader\./);
});

test("the leader's page keeps what it knows when its node dies, and continues when that is back", async () => {
  const [leader, follower] = await startNodes();
  const page = await openConsole(`${leader.origin}/#/nodes`);
  await health(page, `The cluster is healthy, and ${leader.name} is the leader.`);

  await leader.process.stop("SIGKILL");

  const notice = page.getByRole("alert");
  await notice.getByText(`${leader.name}, which serves this page, is unreachable.`).waitFor();
  await health(page, "Last known:");
  await rowOf(page, follower.name).getByText("unknown").waitFor();
  const link = await notice.getByRole("link", { name: follower.name }).getAttribute("href");
  expect(link).toBe(`${follower.origin}/#/nodes`);
  await checkLook(page, "cluster-stale");
  await event(await openConsole(link!), `${leader.name} stopped responding to the leader`);
  // The verification has a poll of its own, whose next answer may come later than that of the nodes.
  await page.route("**/cluster/verify", () => undefined);

  await leader.restart();

  await health(page, /^The cluster is healthy, and n\d is the leader\./);
  await event(page, `${leader.name} is responding again`);
  expect(await notice.count()).toBe(0);
});

test("a button hands leadership over, and the charts show each node's work", async () => {
  const [leader, serving, other] = await startNodes();
  const page = await openConsole(`${serving.origin}/#/nodes`);
  await health(page, "The cluster is healthy");
  await rowOf(page, other.name).getByText("up", { exact: true }).waitFor();
  await rowOf(page, other.name).getByText("voter", { exact: true }).waitFor();

  await page.getByRole("button", { name: "Hand over leadership" }).click();
  await page.getByLabel("New leader").selectOption(other.name);
  await page.getByRole("button", { name: "Hand over", exact: true }).click();

  await health(page, `${other.name} is the leader.`);
  await event(page, `${other.name} became the leader`);

  await page.getByRole("link", { name: "Charts" }).click();
  const client = await leader.connect();
  const figures = (chart: string): Promise<string[]> =>
    page.getByRole("region", { name: chart }).getByRole("definition").allInnerTexts();
  const work = async (): Promise<string[]> => {
    await client.kv.put("a", 1);
    return figures("Writes");
  };
  const isBusy = expect.stringMatching(/[1-9].*\/s$/);

  await expect.poll(work).toEqual(NAMES.map((name) => (name === other.name ? isBusy : "0/s")));
  expect(await figures("Memory")).toEqual(NAMES.map(() => expect.stringMatching(/[MG]B$/)));
  expect(await figures("Data on disk")).toEqual(NAMES.map(() => expect.stringMatching(/[KMG]B$/)));
  await checkLook(page, "cluster-charts");
});

test("a button on a follower's page verifies the cluster", async () => {
  const [, serving] = await startNodes(true);
  const page = await openConsole(`${serving.origin}/#/nodes`, { as: ADMIN });
  await page.getByText("No verification has finished yet.").waitFor();

  await page.getByRole("button", { name: "Verify now" }).click();

  await page.getByText("All 3 copies agree.").waitFor();
  expect(await page.getByRole("table", { name: "Copies" }).getByText("agrees").count()).toBe(3);
  await checkLook(page, "cluster-verified");
});

test("a failed verdict shows its findings as text, beside the progress of the next run", async () => {
  const server = await startServer();
  const description = `document "<img src=x>${"long".repeat(20)}" of collection "people"`;
  const sound = { kind: "voter", state: "agrees", rowsRead: 120_400, pagesRead: 9100 };
  const difference = { kind: "altered", description };
  const last = {
    verdict: "failed",
    isScheduled: true,
    endedMs: Date.now() - 3 * 86_400_000,
    copies: [
      { ...sound, name: "n1", isLeader: true },
      { ...sound, name: "n2", state: "differs", isQuarantined: true, difference },
      { ...sound, name: "n3", state: "damaged", damagedPages: [7, 9], damagedPageCount: 2 },
      { ...sound, name: "r1", kind: "read-replica", state: "not-compared", reason: "it is silent" },
    ],
    indexFindings: [{ database: "shop", collection: "people", index: "<b>", problem: "too short" }],
    backup: { lastProofMs: Date.now() - 5 * 86_400_000 },
    advice: ["Run: kvsctl cluster repair n2"],
  };
  const running = { progress: { phase: "pages", doneBytes: 1 << 20, estimatedBytes: 4 << 20 } };
  const page = await openConsole(`${server.origin}/#/nodes`);

  // No real run has all of these findings and stands still. kvsctl's tests make a real node differ.
  await page.route("**/v1/cluster/verify*", (route) => route.fulfill({ json: { last, running } }));

  await page.getByText(/run ended 3 days ago.*verified by a test restore 5 days ago/).waitFor();
  const findings = page.getByRole("list", { name: "Findings" }).getByRole("listitem");
  expect(await findings.allInnerTexts()).toEqual([
    `n2: first difference: ${description} is altered`,
    "n3: 2 damaged pages: 7, 9",
    "r1: it is silent",
    "Index <b> of shop.people: too short",
  ]);
  expect(await page.getByRole("progressbar").getAttribute("value")).toBe("0.25");
  await page.getByRole("row", { name: "n2 voter differs quarantined" }).scrollIntoViewIfNeeded();
  await checkLook(page, "cluster-verify-failed");
});

test("a single server has no elections, and is told how to get a backup", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/nodes`);

  await health(page, "The server is healthy.");
  await event(page, "started");

  expect(await page.getByRole("main").innerText()).not.toMatch(/became the leader|Hand over/);
  await checkLook(page, "cluster-single");
  await page.getByRole("link", { name: "Backups" }).click();
  await page.getByText("kvs-server --backup-to").waitFor();
  await checkLook(page, "cluster-no-backup");
});

test("the page of backups shows the window, and the command for a time in it", async () => {
  const target = join(temporaryFolder(), "backups");
  const server = await startServer({ flags: ["--backup-to", target] });
  const windowMs = async (): Promise<number> => {
    await server.call("PUT /databases/shop/keys/a", 1);
    const { window } = await server.call<{ window?: { ranges: Record<string, number>[] } }>(
      "GET /backups",
    );
    const [{ fromMs = 0, toMs = 0 } = {}] = window?.ranges ?? [];
    return toMs - fromMs;
  };
  await expect.poll(windowMs).toBeGreaterThan(2000); // so that the slider has room to move
  const page = await openConsole(`${server.origin}/#/backups`, {
    context: { timezoneId: "Asia/Tokyo" },
  });
  await page.getByText("up to date").waitFor();
  await page.getByRole("table", { name: "Full backups" }).waitFor();

  await page.getByLabel("Restore to").fill("2001-02-03 04:05");
  await page.getByText("This time cannot be restored").waitFor();
  await page.getByLabel("Restore to").fill("2101-02-03 13:05");
  await page.getByText("This time is in the future").waitFor();
  const secondMs = 1000 * Math.floor(Date.now() / 1000);
  const inTokyo = new Date(secondMs + 9 * 3_600_000).toISOString().slice(0, 19);
  await page.getByLabel("Restore to").fill(inTokyo);

  await page.getByText(`backups --at ${new Date(secondMs).toISOString().slice(0, 19)}Z`).waitFor();
  await page.getByRole("slider").press("Home");
  await page.getByText(/--at 20\d\d-/).waitFor();

  await page.getByRole("button", { name: "Take a full backup" }).click();
  await page.getByText(/The full backup of .* was completed/).waitFor();
  await page.getByRole("table", { name: "Full backups" }).getByRole("row").nth(2).waitFor();
  await checkLook(page, "cluster-backups");
  await page.getByText("never", { exact: true }).waitFor();
  await runKvsctl(temporaryFolder(), ["backup", "verify", "--from", target]);
  await page.getByText("never", { exact: true }).waitFor({ state: "detached" });
  await server.process.stop("SIGKILL");
  await page.getByText("unknown", { exact: true }).waitFor();
  expect(await page.getByText("up to date").count()).toBe(0);
  await checkLook(page, "cluster-backups-down");
});

test("a user without the rights of a monitor sees the nodes, and is told which rights are missing", async () => {
  const server = await startServer({ hasLogin: true });
  const as = { user: "ada", password: ADMIN.password };
  await server.call("PUT /users/ada", { password: as.password, roles: ["read@shop"] });

  const page = await openConsole(`${server.origin}/#/nodes`, { as });

  await health(page, "The server is running.");
  for (const right of ["health", "metrics", "diagnostics"])
    await page.getByRole("alert").getByText(right).waitFor();
  await page.getByRole("link", { name: "Backups" }).click();
  await page.getByRole("alert").getByText("backups").waitFor();
});
