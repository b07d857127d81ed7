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
import { type DocumentValue, decodeDocument, encodeDocument, encodeUtf8, toHex } from "@kvs/codec";
import {
  type Environment,
  type HttpRequest,
  type HttpResponse,
  hashesOf,
  isKvsError,
  sleep,
} from "@kvs/env";
import { type BatchOperation } from "@kvs/protocol";
import { type Accounts } from "../accounts/account-view.ts";
import { type ReportMark, tenantKey } from "../accounts/tenant-rows.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { type Meters, type TenantCounts } from "./meters.ts";

export const USAGE_PATH = "/cluster/usage";

const REPORT_MS = 5000;
const TIMEOUT_MS = 3000;
/** How long a closing server tries to deliver its last counts, and its pause between two tries. */
const LAST_REPORT_MS = 2000;
const RETRY_MS = 50;
/** Their commit takes the leader some milliseconds. */
const REPORT_TENANTS_MAX = 500;
const SIGNATURE_BYTES = 32;

interface Report extends ReportMark {
  readonly node: string;
  readonly tenants: readonly TenantCounts[];
}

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
  #unacknowledged: Report | undefined;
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
  async answer({ body }: HttpRequest): Promise<HttpResponse> {
    const [signature, encoded] = [
      body.subarray(0, SIGNATURE_BYTES),
      body.subarray(SIGNATURE_BYTES),
    ];
    const { environment, accounts } = this.#deps;
    const isSigned =
      accounts.tokenKey !== undefined &&
      encoded.length > 0 &&
      hashesOf(environment).areEqual(signature, this.#sign(encoded));
    if (!isSigned) return { status: 403 };
    return { status: (await this.#add(decodeDocument(encoded) as unknown as Report)) ? 204 : 503 };
  }

  async #flush(): Promise<void> {
    const { meters } = this.#deps;
    // One report more than there are tenants for, since an old one may come first. Busy tenants must not keep this going.
    for (let left = 1 + Math.ceil(meters.size / REPORT_TENANTS_MAX); left > 0; left--) {
      const report = (this.#unacknowledged ??= this.#nextReport());
      if (report === undefined || !(await this.#deliver(report))) return;
      this.#unacknowledged = undefined;
    }
  }

  #nextReport(): Report | undefined {
    const { environment, meters, cluster } = this.#deps;
    const tenants = meters.takeCounts(REPORT_TENANTS_MAX);
    if (tenants.length === 0) return undefined;
    this.#process ??= toHex(environment.random.fill(new Uint8Array(8)));
    const node = cluster.status().nodeName;
    return { node, process: this.#process, sequence: ++this.#sequence, tenants };
  }

  /** @returns Whether a leader has acknowledged it. */
  async #deliver(report: Report): Promise<boolean> {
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

  async #send(report: Report, address: string): Promise<boolean> {
    const encoded = encodeDocument(report as unknown as DocumentValue);
    const body = new Uint8Array(SIGNATURE_BYTES + encoded.length);
    body.set(this.#sign(encoded));
    body.set(encoded, SIGNATURE_BYTES);
    try {
      const options = { method: "POST", body, timeoutMs: TIMEOUT_MS };
      const url = `http://${address}${USAGE_PATH}`;
      return (await this.#deps.amongNodes.network.request(url, options)).status === 204;
    } catch (error) {
      if (isKvsError(error)) return false;
      throw error;
    }
  }

  /** @returns Whether the report is committed, now or before. */
  async #add(report: Report): Promise<boolean> {
    const { accounts } = this.#deps;
    try {
      await accounts.commit(() => evaluateReport(accounts, report));
      return true;
    } catch (error) {
      if (isKvsError(error)) return false;
      throw error;
    }
  }

  #sign(encoded: Uint8Array): Uint8Array {
    const { environment, accounts } = this.#deps;
    return hashesOf(environment).hmacSha256(accounts.tokenKey!, encodeUtf8("usage "), encoded);
  }
}

function evaluateReport(
  { tenants, usage }: Accounts,
  { node, process, sequence, tenants: counted }: Report,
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
