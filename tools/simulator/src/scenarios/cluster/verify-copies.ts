/** The product's own comparison of all copies, as a check of simulations. */
import { connectWith } from "@kvs/client/internal";
import { type Environment } from "@kvs/env";
import { type VerifyReport } from "@kvs/protocol";
import { type ReplicatedNode } from "@kvs/server";
import { type ClusterNotes } from "./cluster-notes.ts";

export const COPIES_AGREE = "a verification finds that all copies agree";
export const NO_FALSE_ALARM = "a verification raises no false alarm";
/** A healed cluster has its verdict within this time. */
export const VERDICT_MS = 120_000;

export interface Copies {
  /** Where the cluster is asked. A standby refuses the request. */
  readonly addresses: readonly string[];
  /** Every node with data. */
  readonly names: readonly string[];
}

/** Verifies a healed cluster. The verdict must be `ok`, and exactly the named copies must agree and serve. */
export async function verifyCopies(
  environment: Environment,
  notes: Pick<ClusterNotes, "broke">,
  { addresses, names }: Copies,
): Promise<void> {
  await using database = await connectWith(environment, `kvs://${addresses.join()}/app`);
  let report = await database.verify();
  // The call has joined a run that may have begun while a node was down.
  if (report.isScheduled && report.verdict === "incomplete") report = await database.verify();
  const agreeing = report.copies
    .filter(
      ({ state, isQuarantined, rowsRead }) => state === "agrees" && !isQuarantined && rowsRead > 0,
    )
    .map(({ name }) => name);
  if (report.verdict === "ok" && agreeing.toSorted().join() === names.toSorted().join())
    environment.hooks.probe("verify.all-agree");
  else notes.broke(COPIES_AGREE, `expected ${names.join()}; ${describeReport(report)}`);
}

export function describeReport({ verdict, copies, indexFindings }: VerifyReport): string {
  const states = copies.map(({ name, state, isQuarantined, reason, difference }) =>
    [name, state, isQuarantined && "quarantined", reason, difference?.description]
      .filter(Boolean)
      .join(", "),
  );
  return [verdict, ...states, ...indexFindings.map(({ problem }) => problem)].join("; ");
}

/** What the simulations read of the rows in which a leader keeps its verifications. */
interface VerifyRows {
  readonly verifyRun: {
    readonly pass: {
      readonly narrowBytes?: number;
      readonly indexFindings: readonly unknown[];
      readonly copies: readonly { readonly state?: string }[];
    };
  };
  readonly verifyStep: { readonly task: { readonly type: string } };
  readonly verifyLast: VerifyReport;
}

export function verifyRow<Key extends keyof VerifyRows>(
  node: ReplicatedNode,
  key: Key,
): VerifyRows[Key] | undefined {
  const text = node.clusterRows.get(key);
  return typeof text === "string"
    ? (JSON.parse(text) as { value?: VerifyRows[Key] }).value
    : undefined;
}

export const ALARMS = [
  "digests differ",
  "a step has a finding",
  "a quarantine is ordered",
  "the verdict fails",
] as const;

interface RunListener {
  onAlarm(alarm: (typeof ALARMS)[number], facts: string): void;
  onVerdict(verdict: string): void;
}

/**
 * Watches the runs whose rows a node applies. Digests that differ in a single step are an alarm too, although no verdict
 * shows them: the product would compare again, and so hide a snapshot that was taken at the wrong version.
 */
export function watchRuns(node: ReplicatedNode, listener: RunListener): void {
  let seen: unknown;
  node.clusterRows.onChange(() => {
    checkRun(node, listener);
    if (node.clusterRows.get("verifyLast") === seen) return;
    seen = node.clusterRows.get("verifyLast");
    const last = verifyRow(node, "verifyLast");
    if (last?.verdict === "failed") listener.onAlarm("the verdict fails", describeReport(last));
    if (last !== undefined && node.isLeading) listener.onVerdict(last.verdict!);
  });
}

function checkRun(node: ReplicatedNode, listener: RunListener): void {
  const run = verifyRow(node, "verifyRun");
  if (run?.pass.narrowBytes !== undefined) listener.onAlarm("digests differ", JSON.stringify(run));
  const { copies = [], indexFindings = [] } = run?.pass ?? {};
  if (
    indexFindings.length > 0 ||
    copies.some(({ state }) => state !== undefined && state !== "not-compared")
  )
    listener.onAlarm("a step has a finding", JSON.stringify(run));
  if (verifyRow(node, "verifyStep")?.task.type === "quarantine")
    listener.onAlarm("a quarantine is ordered", JSON.stringify(run));
}
