import { isKvsError } from "@kvs/env";
import type { DatabaseEngine } from "@kvs/query/engine";
import { type Accounts } from "../accounts/account-view.ts";
import { IDLE_SERVICE, type Service, type ServiceHealth } from "../base/service.ts";

/** A report lists no more failures. The log has all of them. */
const FAILURES_MAX = 20;

type Leader = Pick<Accounts, "isLeading" | "leaderEngine">;

/** Outdated geospatial indexes in `GET /health`. */
export interface IndexHealth {
  /** How many are still to be rebuilt. */
  readonly outdated: number;
  readonly failures: ReturnType<DatabaseEngine["rebuildStatus"]>["failures"];
}

/** Shows the leader's rebuilds of indexes in health. The check never fails, because a restart corrects no document. */
export function indexService(node: Leader | undefined): Service {
  const health = (): ServiceHealth | undefined => {
    const status = node && leaderEngineOf(node)?.rebuildStatus();
    if (status === undefined || status.outdatedCount === 0) return undefined;
    const { outdatedCount: outdated, failures } = status;
    const details: IndexHealth = { outdated, failures: failures.slice(0, FAILURES_MAX) };
    return { name: "indexes", check: failures.length === 0 ? "ok" : "warn", details };
  };
  return { ...IDLE_SERVICE, health };
}

/** `undefined` on a follower, and while the leader hands its role over. */
function leaderEngineOf(node: Leader): DatabaseEngine | undefined {
  try {
    return node.isLeading ? node.leaderEngine() : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
