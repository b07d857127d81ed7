import { type Environment, isKvsError, sleep } from "@kvs/env";
import { type VerifyReport } from "@kvs/protocol";
import { NodeSource, type SourceLogin } from "../../src/follow/node-source.ts";
import { type ClusterWorld } from "../replication/cluster-world.ts";

/** Small steps, so that each phase has several, and a short wait for dead nodes. */
export const SMALL = { thresholds: { "verify.partBytes": 40, "verify.silenceMs": 4000 } } as const;

interface RunOptions {
  readonly repair?: string;
  readonly runId?: string;
  readonly hosts?: readonly string[];
  readonly login?: SourceLogin;
}

/** Verifies over the wire, and looks for the leader as a client does. */
export async function verify(
  { environment }: { readonly environment: Environment },
  options: RunOptions = {},
): Promise<VerifyReport> {
  const { repair, login, hosts = ["n1", "n2", "n3"] } = options;
  let { runId } = options;
  for (let at = 0; at < 300; at++) {
    const source = new NodeSource(environment, {
      address: `${hosts[at % hosts.length]}:5000`,
      login,
    });
    try {
      if (repair !== undefined)
        runId ??= (await source.ask({ type: "repairNode", name: repair })).id;
      for (;;) {
        const { report } = await source.ask({ type: "verify", runId, waitMs: 1000 });
        if (report.verdict !== undefined) return report;
        runId = report.id;
      }
    } catch (error) {
      if (!isKvsError(error) || !/^NOT_LEADER|^NET_|^CONNECTION_/.test(error.code)) throw error;
      await sleep(environment.clock, 100);
    } finally {
      await source.close();
    }
  }
  throw new Error("no leader has answered");
}

/** The verdict, and the copies that do not both agree and serve. */
export function summary({ verdict, copies }: VerifyReport): string[] {
  const odd = copies.filter(({ state, isQuarantined }) => state !== "agrees" || isQuarantined);
  return [
    verdict!,
    ...odd.map(
      ({ name, state, isQuarantined }) => `${name} ${state}${isQuarantined ? " quarantined" : ""}`,
    ),
  ];
}

export async function put(world: ClusterWorld, key = "a", value = "1"): Promise<void> {
  await (await world.app(await world.leader())).kv.put(key, value);
}

export async function healthOf({ environment }: ClusterWorld, host: string): Promise<unknown> {
  const source = new NodeSource(environment, { address: `${host}:5000` });
  return source.ask({ type: "health" }).finally(() => source.close());
}
