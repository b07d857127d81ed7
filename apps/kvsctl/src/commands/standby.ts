import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "@kvs/client";
import { ignoreFailure, isKvsError } from "@kvs/env/internal";
import type { PromotionResult, StandbyStatus } from "@kvs/protocol";
import { CommandFailure, type Invocation, urlOfNode, withDatabase } from "../invocation.ts";
import { momentOf, timeOf } from "../version-time.ts";

/** A promotion bounds its own steps, which take up to a minute together. Only a catch-up of its nodes has no bound. */
const PROMOTE_MS = 90_000;
/** Time for one node to tell its status. */
const NODE_MS = 2000;
const POLL_MS = 100;
/** Between two promotions that wait for the fence. Each makes several requests to the backup target. */
const FENCE_POLL_MS = 500;
/** Between two reports of a catch-up. */
const PROGRESS_MS = 2000;
/** Printed before the first report, because an interrupted command cannot give advice afterwards. */
const CATCH_UP_ADVICE =
  "Nodes must catch up first. A node that copies all the data needs disk space for that second copy.\n" +
  "If you interrupt this command, they keep catching up; run the command again to finish the promotion.\n";

export interface PromoteFlags {
  readonly force?: boolean;
  readonly primary?: string;
}

/** Prints the role of a site, with a row for each node. */
export async function status(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  const { asked, nodes } = await statusOfNodes(invocation);
  if (output.isJson)
    return output.value({ ...asked, nodes: nodes.flatMap(({ found }) => found ?? []) });
  await output.table(
    ["node", "role", "state", "newest commit", "commit time", "lag"],
    nodes.map(({ name, found }) =>
      found === undefined
        ? [name, "", "unreachable", "", "", ""]
        : [
            name,
            found.role,
            found.state,
            String(found.version),
            timeOf(found.version),
            lagOf(found),
          ],
    ),
  );
  if (asked.otherSite !== undefined) {
    const relation = asked.role === "standby" ? "standby of" : "the other site is";
    await output.line(`${relation} ${asked.otherSite}`);
  }
  const causes = Map.groupBy(nodes, ({ found }) => found?.cause);
  for (const [cause, each] of causes) {
    if (cause !== undefined)
      await output.say(`${each.map(({ name }) => name).join(", ")}: ${cause}`);
  }
}

/** Promotes a site, and waits until it takes writes. */
export async function promote(invocation: Invocation, flags: PromoteFlags): Promise<void> {
  const { output, options } = invocation;
  const patient = {
    output,
    options: { ...options, timeout: Math.max(options.timeout, PROMOTE_MS) },
  };
  const before = await ask(invocation, (cluster) => cluster.standbyStatus());
  const force = flags.force === true;
  const result =
    flags.primary !== undefined && before.role !== "primary"
      ? await promoteAtFence(patient, await fencePrimary(patient, flags.primary, before), force)
      : await promoteWithProgress(patient, force);
  await until(
    invocation,
    "the site was promoted, but has not elected a leader yet",
    async (cluster) => {
      const { isStandby, leaderName } = await cluster.getClusterStatus();
      return isStandby !== true && leaderName !== undefined;
    },
  );
  if (output.isJson) return output.value(result);
  const fork = momentOf(result.forkVersion);
  if (before.role === "primary") {
    return output.line(
      `this site has already been the primary since ${fork}; use --url to select the site to promote`,
    );
  }
  await output.line(`this site is the primary; its timeline begins after ${fork}`);
  return output.say(
    result.isPlanned
      ? "No write was lost."
      : "The other site may have later writes, and may still accept writes. Start it only with --standby-of " +
          "pointing to this site, so that it stops accepting writes; then see: kvsctl standby export --help",
  );
}

/** Drops the diverged commits of a site, or tells what that would mean. */
export async function discard(
  invocation: Invocation,
  { acceptLoss = false }: { readonly acceptLoss?: boolean },
): Promise<void> {
  const { output } = invocation;
  const { nodes } = await statusOfNodes(invocation);
  const diverged = nodes.filter(({ found }) => found?.state === "diverged");
  const isDone = acceptLoss && (await ask(invocation, (cluster) => cluster.discardDiverged()));
  if (output.isJson) return output.value({ nodes: diverged.map(({ name }) => name), isDone });
  if (isDone)
    return output.line(
      "discarded the diverged commits; the site is now copying the primary's data",
    );
  if (diverged.length === 0) return output.line("no reachable node has diverged commits");
  const { forkVersion } = diverged[0]!.found!;
  const names = diverged.map(({ name }) => name).join(", ");
  const what = forkVersion ? `the commits after ${momentOf(forkVersion)}` : "ALL DATA";
  await output.line(
    `WARNING: this PERMANENTLY deletes ${what} on ${names}. The primary does not have these commits.`,
  );
  await output.line("To save them first, see: kvsctl standby export --help");
  return output.line("\nNothing was changed. To proceed, run the same command with --accept-loss");
}

/** Reports the nodes that catch up on standard error, and repeats a request whose time runs out meanwhile. */
async function promoteWithProgress(
  invocation: Invocation,
  force: boolean,
): Promise<PromotionResult> {
  const reported = new Map<string, string>();
  for (;;) {
    const ended = new AbortController();
    const watching = reportCatchUps(invocation, reported, ended.signal);
    try {
      return await ask(invocation, (cluster) => cluster.promote({ force }));
    } catch (error) {
      ended.abort();
      if (!isKvsError(error, "DEADLINE_EXCEEDED") || !(await watching)) throw error;
    } finally {
      ended.abort();
      await watching;
    }
  }
}

/**
 * @param reported The last line of each node, which is not printed again.
 * @returns Whether a node has been catching up before the signal.
 */
async function reportCatchUps(
  invocation: Invocation,
  reported: Map<string, string>,
  signal: AbortSignal,
): Promise<boolean> {
  const impatient = at(invocation, invocation.options.url, NODE_MS);
  let hasSeen = false;
  while (await sleep(PROGRESS_MS, true, { signal }).catch(() => false)) {
    const { nodes = [] } = (await statusOfNodes(impatient).catch(ignoreFailure)) ?? {};
    for (const { name, found } of nodes) {
      // The nodes that copy may be out of reach, as behind a forwarded port. The node that waits for them tells their progress.
      if (found?.state !== "promoting" || found.cause === undefined) continue;
      hasSeen = true;
      if (reported.size === 0) process.stderr.write(CATCH_UP_ADVICE);
      const line = `${name}: ${found.cause}\n`;
      if (reported.get(name) !== line) process.stderr.write(line);
      reported.set(name, line);
    }
  }
  return hasSeen;
}

/** @returns The version of the fence. */
async function fencePrimary(
  invocation: Invocation,
  url: string,
  standby: StandbyStatus,
): Promise<number> {
  const { history: timelines, disks, state } = standby;
  const advice = "if the primary is already fenced, omit --primary";
  if (disks === undefined || state !== "following") {
    throw new CommandFailure(
      `--primary requires a standby in the state "following", but this site's state is "${state}"; ${advice}`,
    );
  }
  // The primary would refuse writes until a majority has caught up. A node that does not answer may only be out of reach.
  const { nodes } = await statusOfNodes(invocation);
  const lagging = nodes.flatMap(({ name, found }) =>
    found === undefined || found.state === "following" ? [] : `${name} is ${found.state}`,
  );
  if (2 * lagging.length >= nodes.length) {
    throw new CommandFailure(
      `--primary requires a majority of the standby's nodes to be following, but ${lagging.join(", ")}; ${advice}`,
    );
  }
  return ask(at(invocation, url), (cluster) =>
    cluster.fence({ timeline: timelines.at(-1)?.id ?? "", disks }),
  );
}

/**
 * Repeats a promotion that the standby refuses until the fence has reached it. Waiting for the fence first could take a whole
 * `standby.poll_interval`, while no site takes writes, because only a promotion makes the standby read its target at once.
 */
async function promoteAtFence(
  invocation: Invocation,
  fenceVersion: number,
  force: boolean,
): Promise<PromotionResult> {
  const endMs = performance.now() + invocation.options.timeout;
  for (;;) {
    const found = await ask(invocation, (cluster) => cluster.standbyStatus()).catch(ignoreFailure);
    const hasFence = found !== undefined && found.version >= fenceVersion;
    try {
      if (found !== undefined) return await promoteWithProgress(invocation, force && hasFence);
    } catch (error) {
      if (hasFence || !isKvsError(error, "PROMOTION_REFUSED")) throw error;
    }
    if (performance.now() > endMs)
      throw timedOut(
        "the primary has stopped accepting writes, but the standby has not received its last commit yet",
      );
    await sleep(FENCE_POLL_MS);
  }
}

async function statusOfNodes(invocation: Invocation): Promise<{
  readonly asked: StandbyStatus;
  readonly nodes: readonly { readonly name: string; readonly found: StandbyStatus | undefined }[];
}> {
  const [asked, { members }] = await ask(invocation, (cluster) =>
    Promise.all([cluster.standbyStatus(), cluster.getClusterStatus()]),
  );
  const nodes = members.map(async ({ name, address }) => {
    if (name === asked.nodeName) return { name, found: asked };
    const one = at(invocation, urlOfNode(invocation.options.url, address), NODE_MS);
    const found = await ask(one, (cluster) => cluster.standbyStatus()).catch(ignoreFailure);
    return { name, found: found?.nodeName === name ? found : undefined };
  });
  return { asked, nodes: await Promise.all(nodes) };
}

/** Connects anew each time, because the nodes close their ports when they change their role. */
async function until(
  invocation: Invocation,
  otherwise: string,
  isReached: (cluster: Cluster) => Promise<boolean>,
): Promise<void> {
  const endMs = performance.now() + invocation.options.timeout;
  while ((await ask(invocation, isReached).catch(ignoreFailure)) !== true) {
    if (performance.now() > endMs) throw timedOut(otherwise);
    await sleep(POLL_MS);
  }
}

function timedOut(what: string): CommandFailure {
  return new CommandFailure(`${what}; check kvsctl standby status, and run the command again`);
}

function ask<T>(invocation: Invocation, body: (cluster: Cluster) => Promise<T>): Promise<T> {
  return withDatabase(invocation, (database) => body(database.cluster()));
}

function at({ output, options }: Invocation, url: string, timeout = options.timeout): Invocation {
  return { output, options: { ...options, url, timeout } };
}

function lagOf({ lagMs }: StandbyStatus): string {
  return lagMs === undefined ? "" : `${lagMs} ms`;
}
