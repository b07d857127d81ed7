/**
 * Brings the counts of every node into the cluster's database.
 *
 *   meters ──(every 5 s)──▶ report ──(POST /cluster/usage, unless this node leads)──▶ leader: one batch of usage and mark
 *
 * 1. A node sends one report, under its number, until a leader has acknowledged it. The leader commits the number with the
 *    counts, so a report whose answer was lost is added once, also by the next leader.
 * 2. A node that crashes loses what it has not reported. A tenant is thus never billed for more than it has used.
 * 3. A report is signed with the key of the login tokens, which only nodes with the cluster's data have. Certificates would
 *    not do, since a cluster may run without TLS.
 */
import { toHex } from "@kvs/codec/internal";
import {
  type Environment,
  type HttpRequest,
  type HttpResponse,
  assert,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import { type BatchOperation } from "@kvs/protocol";
import { type Accounts } from "../accounts/account-view.ts";
import { tenantKey } from "../accounts/tenant-rows.ts";
import { admit } from "../calls/admit.ts";
import { type UsageReport } from "../calls/call-messages.ts";
import { NODE_CALLS } from "../calls/node-calls.ts";
import { send } from "../calls/send.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { type Meters } from "./meters.ts";

const REPORT_MS = 5000;
/** How long a closing server tries to deliver its last counts, and its pause between two tries. */
const LAST_REPORT_MS = 2000;
const RETRY_MS = 50;
/** Their commit takes the leader some milliseconds. */
const REPORT_TENANTS_MAX = 500;

export interface UsageReportsDependencies {
  readonly environment: Environment;
  /** The environment in which this node dials others. */
  readonly amongNodes: Environment;
  readonly accounts: Accounts;
  readonly cluster: NodeRole;
  readonly meters: Meters;
}

export class UsageReports {
  readonly #deps: UsageReportsDependencies;
  #process: string | undefined;
  #sequence = 0;
  /** Rule 1. */
  #unacknowledged: UsageReport | undefined;
  /** The last call of `flush`. Each waits for the one before it. */
  #flushing: Promise<void> = Promise.resolve();
  #dueMs = 0;
  #isClosing = false;

  constructor(deps: UsageReportsDependencies) {
    this.#deps = deps;
  }

  /** Whether there may be something to report. */
  get hasCounts(): boolean {
    return this.#unacknowledged !== undefined || this.#deps.meters.size > 0;
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    if (nowMs < this.#dueMs || !this.hasCounts) return;
    this.#dueMs = Infinity;
    void this.flush().then(() => (this.#dueMs = nowMs + REPORT_MS));
  }

  /** Reports what was counted up to now. If no leader takes it, the counts stay for the next time. */
  flush(): Promise<void> {
    this.#flushing = this.#flushing.then(() => this.#flush());
    return this.#flushing;
  }

  /** Reports the last counts. The node's successor as the leader may need a moment until it takes them. */
  async close(): Promise<void> {
    const { clock } = this.#deps.environment;
    const { promise: late, resolve } = Promise.withResolvers<boolean>();
    const timer = clock.schedule(LAST_REPORT_MS, () => resolve(true));
    const isDelivered = (): Promise<boolean> =>
      this.flush().then(() => this.#unacknowledged === undefined);
    this.#isClosing = true;
    while (!(await Promise.race([late, isDelivered()]))) await sleep(clock, RETRY_MS);
    timer.cancel();
  }

  /** Answers the report of another node. */
  async answer(request: HttpRequest): Promise<HttpResponse> {
    const { environment, accounts } = this.#deps;
    const receiver = { proof: "signature", environment, key: accounts.tokenKey } as const;
    const admitted = admit(NODE_CALLS.usage, request, receiver);
    if (admitted.type === "refused") return { status: admitted.status };
    return { status: (await this.#add(admitted.message)) ? 204 : 503 };
  }

  async #flush(): Promise<void> {
    const { meters } = this.#deps;
    // One report more than there are tenants for, since an old one may come first. Busy tenants must not keep this going.
    for (let left = 1 + Math.ceil(meters.size / REPORT_TENANTS_MAX); left > 0; left--) {
      const report = (this.#unacknowledged ??= this.#nextReport());
      if (report === undefined || !(await this.#deliver(report))) return;
      assert(this.#unacknowledged === report, "one report is under way at a time");
      this.#unacknowledged = undefined;
    }
  }

  #nextReport(): UsageReport | undefined {
    // The leader ignores a number below the last one that it has added, so a report must not overtake another.
    assert(this.#unacknowledged === undefined, "a report is made after the last was acknowledged");
    const { environment, meters, cluster } = this.#deps;
    const tenants = meters.takeCounts(REPORT_TENANTS_MAX);
    if (tenants.length === 0) return undefined;
    this.#process ??= toHex(environment.random.fill(new Uint8Array(8)));
    const node = cluster.status().nodeName;
    return { node, process: this.#process, sequence: ++this.#sequence, tenants };
  }

  /** @returns Whether a leader has acknowledged it. */
  async #deliver(report: UsageReport): Promise<boolean> {
    const { accounts, cluster } = this.#deps;
    if (accounts.isLeading) return this.#add(report);
    const { members } = cluster.status();
    const others = members.filter(({ name, role }) => name !== report.node && role !== "witness");
    const leader = others.find(({ isLeader }) => isLeader);
    if (leader !== undefined) return this.#send(report, leader.address);
    // A node that shuts down has given up its leadership, or its link to the leader, and may not learn who leads.
    if (!this.#isClosing) return false;
    return (await Promise.all(others.map(({ address }) => this.#send(report, address)))).includes(
      true,
    );
  }

  async #send(report: UsageReport, address: string): Promise<boolean> {
    const { amongNodes, accounts } = this.#deps;
    if (accounts.tokenKey === undefined) return false;
    const outgoing = { message: report, key: accounts.tokenKey };
    try {
      return (await send(amongNodes, NODE_CALLS.usage, address, outgoing)).status === 204;
    } catch (error) {
      if (isKvsError(error)) return false;
      throw error;
    }
  }

  /** @returns Whether the report is committed, now or before. */
  async #add(report: UsageReport): Promise<boolean> {
    const { accounts } = this.#deps;
    try {
      await accounts.commit(() => evaluateReport(accounts, report));
      return true;
    } catch (error) {
      if (isKvsError(error)) return false;
      throw error;
    }
  }
}

function evaluateReport(
  { tenants, usage }: Accounts,
  { node, process, sequence, tenants: counted }: UsageReport,
): BatchOperation[] {
  const last = usage.reports.get(node);
  if (last?.process === process && last.sequence >= sequence) return [];
  const operations: BatchOperation[] = [
    { type: "put", key: tenantKey("usage-reports", node), value: { process, sequence } },
  ];
  for (const { name, id, requests, bytesIn, bytesOut } of counted) {
    const before = usage.ofTenants.get(name);
    if (before === undefined || tenants.get(name)?.id !== id) continue;
    const value = {
      ...before,
      requests: before.requests + requests,
      bytesIn: before.bytesIn + bytesIn,
      bytesOut: before.bytesOut + bytesOut,
    };
    operations.push({ type: "put", key: tenantKey("usage", name), value });
  }
  return operations;
}
