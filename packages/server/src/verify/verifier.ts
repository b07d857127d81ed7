/**
 * A node's part in verifications: it answers their requests, carries reports to the leader, and has a `Coordinator` while it leads.
 *
 * | a report in the name of | is believed from |
 * |---|---|
 * | a member or read replica | its certificate; without TLS, a node that knows the open step's id or the key of the accounts |
 * | a standby node | a user or key that may follow; a member that passes such a report on |
 *
 * The cluster id proves nothing. Where no login is needed, every caller is an administrator, and is believed.
 */
import { encodeUtf8, toHex } from "@kvs/codec/internal";
import { hashesOf, ignoreFailure } from "@kvs/env/internal";
import {
  type Answers,
  type NodeClaim,
  type Principal,
  type RequestOf,
  type VerifyReport,
  type VerifyStatus,
  notLeader,
  protocolError,
} from "@kvs/protocol/internal";
import { NodeSource } from "../follow/node-source.ts";
import { Coordinator } from "./coordinator.ts";
import { Ledger } from "./ledger.ts";
import { runningReport } from "./run-report.ts";
import { VERIFY_DEFAULTS, type VerifySettings } from "./schedule.ts";
import { type MemberRole, type StandbyRole, type VerifiedNode } from "./verified-node.ts";
import {
  type LeaderReply,
  type NodeReport,
  encodeJson,
  readLeaderReply,
  readNodeReport,
  reportedNames,
} from "./verify-messages.ts";
import { Worker } from "./worker.ts";

/** A report is sent again after this time, to another node if the leader has changed. */
const REPORT_TIMEOUT_MS = 3000;

export class Verifier {
  /** The server sets them before its first sweep. */
  settings: VerifySettings = VERIFY_DEFAULTS;
  readonly #node: VerifiedNode;
  readonly #ledger: Ledger;
  readonly #worker: Worker;
  #coordinator: Coordinator | undefined;
  #leader: NodeSource | undefined;
  /** Counts a standby node's failed reports. Each moves it on to the next address of the primary. */
  #failureCount = 0;
  #isClosed = false;

  constructor(node: VerifiedNode) {
    this.#node = node;
    this.#ledger = new Ledger(node);
    this.#worker = new Worker(node, this.#ledger, (report) => this.#send(report));
  }

  /** Reads what a single server has kept. An unreadable file costs only the last verdict. */
  async load(): Promise<void> {
    await this.#ledger.load().catch(ignoreFailure);
  }

  get isQuarantined(): boolean {
    return this.#node.integrity.isQuarantined;
  }

  /** Whether the node has met damage in its present store, by itself or in a step. */
  get isDamaged(): boolean {
    return this.#node.integrity.damage !== undefined || this.#worker.hasFoundDamage;
  }

  /** As far as this node has applied the leader's rows. */
  status(): VerifyStatus {
    const { role, state } = this.#node;
    const [run, last] = [this.#ledger.get("verifyRun"), this.#ledger.get("verifyLast")];
    const leader = role.type === "standby" ? undefined : role.leader()?.name;
    const running =
      run &&
      (this.#leading()?.running ??
        runningReport(run, { leader, dataBytes: state.store.stats().dataBytes }));
    return { ...(running && { running }), ...(last && { last }) };
  }

  /** A node of this standby that differed in the last run and still serves, because only a minority is quarantined. */
  wrongStandbyNode(): string | undefined {
    const { role } = this.#node;
    if (role.type !== "standby") return undefined;
    const names = new Set(role.site.names.flatMap((name) => reportedNames(name, role.site)));
    return this.#ledger
      .get("verifyLast")
      ?.copies.find(
        ({ name, kind, state, isQuarantined }) =>
          kind === "standby" && state === "differs" && !isQuarantined && names.has(name),
      )?.name;
  }

  /** @throws {KvsError} `NOT_LEADER`; `BAD_OPTION` on a standby; as any write. */
  async verify(request: RequestOf<"verify">): Promise<Answers["verify"]> {
    return this.#requireLeading().verify(request);
  }

  /** @throws {KvsError} as `verify`; `BAD_OPTION` for an unknown name; `CLUSTER_CHANGING` during another repair. */
  async repair(name: string): Promise<VerifyReport> {
    return this.#requireLeading().repair(name);
  }

  /** On the leader, forgets the standby that has a node of this name. @returns Whether there was one. */
  async forgetStandby(name: string): Promise<boolean> {
    return this.#leading()?.forget(name) ?? false;
  }

  /** Answers another node. The guards have checked that the caller may follow, which every caller that claims to be a node may. */
  async takeReport(
    { node: claim, message }: RequestOf<"verifyReport">,
    principal: Principal | undefined,
  ): Promise<Uint8Array> {
    const { role } = this.#node;
    if (role.type !== "member") throw this.#refusal();
    if (principal?.type === "node" && claim === undefined) throw unproven();
    const report = readNodeReport(message);
    if (report === undefined)
      throw protocolError(
        "BAD_OPTION",
        "the verification report is malformed; only cluster nodes should send this request",
      );
    // A standby contacts only its configured addresses, and the leader may not be among them.
    if (report.site !== undefined && claim === undefined)
      return encodeJson(await this.#send(report));
    const coordinator = this.#requireLeading();
    const isOwn = claim !== undefined && (report.site !== undefined || claim.name === report.name);
    if (!isOwn || !this.#isProven(role, claim, principal, coordinator.isOpenStep(report.stepId)))
      throw unproven();
    return encodeJson(await coordinator.take(report));
  }

  sweep(nowMs: number): void {
    this.#worker.sweep(nowMs);
    this.#leading()?.sweep(nowMs);
  }

  /** The node calls it before it closes its store. */
  async close(): Promise<void> {
    const { role } = this.#node;
    this.#isClosed = true;
    void this.#leader?.close();
    if (role.type === "standby") for (const source of role.sources) void source.close();
    await Promise.all([this.#worker.close(), Promise.resolve(this.#coordinator?.close())]);
  }

  #leading(): Coordinator | undefined {
    const [node, { role }] = [this.#node, this.#node];
    if (role.type !== "member" || this.#isClosed) return undefined;
    const engine = role.engine();
    if (engine !== this.#coordinator?.engine) {
      void this.#coordinator?.close();
      const parts = { node, role, ledger: this.#ledger, worker: this.#worker };
      this.#coordinator =
        engine && new Coordinator({ ...parts, engine, settings: () => this.settings });
    }
    return this.#coordinator;
  }

  #requireLeading(): Coordinator {
    const coordinator = this.#leading();
    if (coordinator === undefined) throw this.#refusal();
    return coordinator;
  }

  #refusal(): Error {
    const { role } = this.#node;
    if (role.type === "member") return role.refusal();
    if (role.type === "read-replica") return notLeader(role.leader());
    const message = role.sources.some((source) => source.ask !== undefined)
      ? "this is a standby; send the command to its primary, which verifies and repairs the standby's nodes too"
      : "this standby replicates from a backup target or has no source, so it cannot be compared with its primary; " +
        "list the primary's nodes in --standby-of, or stop a node and verify its folder";
    return protocolError("BAD_OPTION", message);
  }

  #isProven(
    role: MemberRole,
    { name, secret }: NodeClaim,
    principal: Principal | undefined,
    knowsStep: boolean,
  ): boolean {
    if (role.copies().every((copy) => copy.name !== name)) return false;
    if (principal?.type === "node" && principal.method === "certificate")
      return principal.name === name;
    if (principal?.type !== "node") return principal?.type === "anonymous";
    const expected = this.#secretOf(name);
    return (
      knowsStep ||
      (expected !== "" &&
        hashesOf(this.#node.environment).areEqual(encodeUtf8(secret), encodeUtf8(expected)))
    );
  }

  /** A stalled node sees no step, so it shows that it has the cluster's data. "" while there are no accounts. */
  #secretOf(name: string): string {
    const { environment, accounts } = this.#node;
    const key = accounts.tokenKey;
    return key ? toHex(hashesOf(environment).hmacSha256(key, encodeUtf8(`verify ${name}`))) : "";
  }

  async #send(report: NodeReport): Promise<LeaderReply> {
    const { role } = this.#node;
    const coordinator = this.#leading();
    if (coordinator !== undefined) return coordinator.take(report);
    const message = encodeJson(report);
    const answer =
      role.type === "standby"
        ? this.#askPrimary(role, message)
        : this.#askLeader(role.leader()?.address, message);
    const reply = readLeaderReply(await answer);
    if (reply === undefined)
      throw protocolError(
        "BAD_OPTION",
        "the leader's response to a verification report is malformed; upgrade this node",
      );
    return reply;
  }

  async #askLeader(address: string | undefined, message: Uint8Array): Promise<Uint8Array> {
    if (address === undefined || this.#isClosed) throw notLeader(undefined);
    const name = this.#node.name();
    if (this.#leader?.name !== address) {
      void this.#leader?.close();
      this.#leader = new NodeSource(this.#node.environment, {
        address,
        login: { node: name, secret: "" },
      });
    }
    const node = { name, secret: this.#secretOf(name) };
    return this.#leader.ask({ type: "verifyReport", node, message }, REPORT_TIMEOUT_MS);
  }

  async #askPrimary({ sources }: StandbyRole, message: Uint8Array): Promise<Uint8Array> {
    const source = sources[this.#failureCount % sources.length];
    try {
      if (source?.ask === undefined) throw this.#refusal();
      return await source.ask(
        { type: "verifyReport", node: undefined, message },
        REPORT_TIMEOUT_MS,
      );
    } catch (error) {
      this.#failureCount++;
      throw error;
    }
  }
}

function unproven(): Error {
  return protocolError(
    "FORBIDDEN",
    "the caller has not proven that it is the cluster node that it claims to be; check its certificate",
  );
}
