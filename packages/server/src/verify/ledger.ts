import { ignoreFailure, readFile } from "@kvs/env/internal";
import { type DatabaseEngine } from "@kvs/query/engine";
import { replaceFile } from "@kvs/txn/internal";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { REPAIR_KEY } from "../replication/repair-permit.ts";
import { withoutNames } from "./run-report.ts";
import { type VerifiedNode } from "./verified-node.ts";
import {
  type Stamped,
  type VerifyRows,
  encodeJson,
  readRow,
  readRowFile,
} from "./verify-messages.ts";

const FILE = "verification";
/** The file describes one copy and names no keys, so it is far shorter. */
const FILE_BYTES_MAX: number = 64 << 10;

/** `undefined` empties a row. */
export type RowChanges = { readonly [Key in keyof VerifyRows]?: VerifyRows[Key] | undefined };

/**
 * The stored state of verifications. A cluster has it in rows of its own database. A single server has it in memory and,
 * if there is room, in a file: it then commits nothing, and can be verified on a full disk. The newer of the two counts.
 */
export class Ledger {
  readonly #node: VerifiedNode;
  #local = new Map<string, string>();
  /** Sweeps read the rows several times a second, so each text is decoded once. */
  readonly #decoded = new Map<string, { text: string; row: Stamped<unknown> | undefined }>();

  constructor(node: VerifiedNode) {
    this.#node = node;
  }

  /** Reads the file of a single server. @throws {KvsError} errors of the disk. */
  async load(): Promise<void> {
    const { environment, file } = this.#node;
    const bytes = await readFile(environment.disk, file.pathOf(FILE), FILE_BYTES_MAX);
    if (bytes !== undefined) this.#local = readRowFile(bytes);
  }

  /** The value of a row, unless it is from another cluster or timeline. The caller must not change it. */
  get<Key extends keyof VerifyRows>(key: Key): VerifyRows[Key] | undefined {
    const shared = this.#read(key, key, this.#node.accounts.clusterRows.get(key));
    const local = this.#read(key, `local ${key}`, this.#local.get(key));
    const newer = (local?.version ?? -1) > (shared?.version ?? -1) ? local : shared;
    return newer?.value as VerifyRows[Key] | undefined;
  }

  /** Whether a run, of this cluster or of an ancestor, has left a permit to take a copy. */
  get hasPermit(): boolean {
    const permit = this.#node.accounts.clusterRows.get(REPAIR_KEY) as
      | { runId?: string }
      | undefined;
    return permit?.runId !== undefined;
  }

  /** Commits rows in one batch, which is applied here when this resolves. A permit lasts as long as its step. */
  commit(engine: DatabaseEngine, changes: RowChanges): Promise<void> {
    const texts = this.#encode(changes);
    const { task, copies } = changes.verifyStep ?? {};
    return engine.database(CLUSTER_DATABASE).transaction(
      async (tx) => {
        for (const [key, text] of texts) await tx.put(key, text);
        if (task?.type === "repair" && task.secret !== undefined)
          await tx.put(REPAIR_KEY, { node: copies![0]!, secret: task.secret, runId: task.runId });
        else if ("verifyStep" in changes && this.hasPermit) await tx.delete(REPAIR_KEY);
      },
      { attempts: 1 },
    );
  }

  /** Keeps rows on this node only. The file is not encrypted, so it gets no names of collections and no keys. */
  async keep({ verifyStep: _step, ...changes }: RowChanges): Promise<void> {
    const { environment, file } = this.#node;
    const all = {
      verifyRun: this.get("verifyRun"),
      verifyLast: this.get("verifyLast"),
      verifySince: this.get("verifySince"),
      ...changes,
    };
    if ((all.verifyRun?.pass.indexFindings.length ?? 0) === 0) {
      const texts = this.#encode({
        ...all,
        verifyLast: all.verifyLast && withoutNames(all.verifyLast),
      });
      const bytes = encodeJson(Object.fromEntries(texts));
      await replaceFile(environment, file.pathOf(""), file.pathOf(FILE), bytes).catch(
        ignoreFailure,
      );
    }
    this.#local = this.#encode(all);
  }

  #encode(changes: RowChanges): Map<string, string> {
    const { file, state } = this.#node;
    const stamp = {
      clusterId: file.identity!.clusterId,
      timelineCount: this.#timelineCount,
      version: state.store.publishedTs,
    };
    return new Map(
      Object.entries(changes).map(([key, value]) => [key, JSON.stringify({ ...stamp, value })]),
    );
  }

  #read(key: keyof VerifyRows, slot: string, text: unknown): Stamped<unknown> | undefined {
    if (typeof text !== "string") return undefined;
    if (this.#decoded.get(slot)?.text !== text)
      this.#decoded.set(slot, { text, row: readRow(key, text) });
    const { row } = this.#decoded.get(slot)!;
    const { role } = this.#node;
    // A stream reader does not know the id of the cluster that it follows, and the same founders make the same id again.
    const isOwn =
      row?.timelineCount === this.#timelineCount &&
      (role.type !== "member" || row.clusterId === role.clusterId);
    return isOwn ? row : undefined;
  }

  /** A cluster begins its first timeline only when it needs one, and stays the same cluster. */
  get #timelineCount(): number {
    return Math.max(1, this.#node.history().length);
  }
}
