import type { ConnectedDatabase } from "@kvs/client";
import { type ClusterStatus, type Executor, ExecutorDatabase } from "@kvs/protocol";
import { assert } from "@kvs/env/internal";
import { type Invocation, urlOfNode, withDatabase } from "../invocation.ts";
import {
  type AllowedFields,
  CLUSTER_FIELDS,
  HEALTH_FIELDS,
  HISTORY_FIELDS,
  OPERATION_FIELDS,
  SLOW_QUERY_FIELDS,
  keepFields,
} from "./allowed-fields.ts";
import { type Report } from "./report.ts";

/**
 * Asks the hosts of the URL, and then every member and read replica that they name. Each node is asked directly, with requests
 * that need no leader.
 *
 * @returns The names of the nodes that answered.
 * @throws The error of the first host, if none answers.
 */
export async function gatherNodes(invocation: Invocation, report: Report): Promise<string[]> {
  const { url } = invocation.options;
  /** By address. */
  const failures = new Map<string, unknown>();
  const asked = new Set<string>();
  const answered = new Set<string>();
  const names = new Map<string, string>();
  const visit = async (address: string): Promise<void> => {
    if (asked.has(address)) return;
    asked.add(address);
    const ofNode = {
      ...invocation,
      options: { ...invocation.options, url: urlOfNode(url, address) },
    };
    const further: string[] = [];
    const ask = async (database: ConnectedDatabase): Promise<void> => {
      const executor = executorOf(database);
      const status = await executor.execute({ type: "clusterStatus" }, {});
      // A node may have two addresses, and a standby may use the names of its primary.
      const name = folderNameOf(status);
      if (answered.has(name)) return;
      answered.add(name);
      for (const other of [...status.members, ...(status.replicas ?? [])]) {
        if (other.name === status.nodeName || other.address === "") continue;
        names.set(other.address, other.name);
        further.push(other.address);
      }
      report.addJson(`nodes/${name}/cluster.json`, keepFields(status, CLUSTER_FIELDS));
      await gatherNode(executor, `nodes/${name}`, report);
    };
    await withDatabase(ofNode, ask, { directConnection: true }).catch((error: unknown) => {
      failures.set(address, error);
    });
    await Promise.all(further.map(visit));
  };
  await Promise.all(hostsOf(url).map(visit));
  if (answered.size === 0) throw failures.get(hostsOf(url)[0]!);
  for (const [address, error] of failures) {
    const name = names.get(address);
    report.noteMissing(
      name === undefined ? `node at ${address}` : `node ${name} at ${address}`,
      error,
    );
  }
  return [...answered].toSorted();
}

async function gatherNode(executor: Executor, folder: string, report: Report): Promise<void> {
  const add = (file: string, fields: AllowedFields, answer: unknown): Promise<void> =>
    report.attempt(`${folder}/${file}`, async () => {
      report.addJson(`${folder}/${file}`, keepFields(await answer, fields));
    });
  const addProgram = async (): Promise<void> => {
    // The server has chosen these fields, because it must not show more to an account that only monitors.
    const { versions, settings, log, metrics } = await executor.execute(
      { type: "diagnostics" },
      {},
    );
    report.files.set(`${folder}/metrics.txt`, metrics);
    if (versions !== undefined) report.addJson(`${folder}/versions.json`, versions);
    if (settings !== undefined) report.addJson(`${folder}/settings.json`, settings);
    if (log !== undefined) report.addLines(`${folder}/log.jsonl`, log);
  };
  await Promise.all([
    add("health.json", HEALTH_FIELDS, executor.execute({ type: "health" }, {})),
    add(
      "history.json",
      HISTORY_FIELDS,
      executor.execute({ type: "history", after: undefined }, {}),
    ),
    add(
      "operations.json",
      OPERATION_FIELDS,
      executor.execute({ type: "operations", of: "all" }, {}),
    ),
    add("slow-queries.json", SLOW_QUERY_FIELDS, executor.execute({ type: "slowQueries" }, {})),
    report.attempt(`${folder}/{versions.json,settings.json,metrics.txt,log.jsonl}`, addProgram),
  ]);
}

/** The requests of monitors have no methods. */
function executorOf(database: ConnectedDatabase): Executor {
  assert(database instanceof ExecutorDatabase, "a connected database has an executor");
  return database.executor;
}

function hostsOf(url: string): string[] {
  return (/^kvss?:\/\/(?:[^/]*@)?([^/@?]*)/.exec(url)?.[1] ?? "").split(",");
}

function folderNameOf({ nodeName, isStandby }: ClusterStatus): string {
  const name = encodeURIComponent(nodeName).replace(/^\./, "%2E");
  return isStandby === true ? `${name}.standby` : name;
}
