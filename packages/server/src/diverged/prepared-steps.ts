/**
 * The steps of two-phase commit in an export. A prepared transaction changes no key until it is committed, but its coordinator
 * may have committed in other stores on the strength of it. And if this store was the home of a transaction across stores, other
 * stores may wait in doubt for a decision that only these data have.
 */
import { decodeUtf8 } from "@kvs/codec/internal";
import { type AcrossDecision, acrossGlobalId, acrossPartOf } from "@kvs/protocol/internal";
import { type ChangeDescriber, type DescribedChange } from "@kvs/query/engine/internal";
import {
  BatchReader,
  MUTATION_DELETE,
  type PreparedRow,
  type Store,
  type Timestamp,
  decodePreparedRow,
} from "@kvs/txn/internal";

export type PreparedStep =
  | {
      readonly op: "prepare";
      readonly globalId: string;
      /** As given to `prepare`. That of a transaction across stores lacks its secret. */
      readonly coordinator?: string;
      /** What became of it in these data. The writes of a committed one also follow its `commitPrepared`. */
      readonly outcome: "in-doubt" | Decision;
      readonly writes: readonly DescribedChange[];
    }
  | { readonly op: "commitPrepared" | "rollbackPrepared"; readonly globalId: string }
  /** The home's decision. The ids are those of the transactions that the other stores have prepared. */
  | { readonly op: "commitAcross"; readonly globalIds: readonly string[] };

type Decision = "committed" | "rolled-back";

/** Give it the commits twice in their order, as a `ChangeDescriber`: first to `preview`, then to `describe`. */
export class PreparedSteps {
  readonly #store: Store;
  readonly #tree: number;
  /** The versions at which the transactions were prepared that `preview` has seen no decision of, by global id. */
  readonly #undecided = new Map<string, Timestamp>();
  /** By the version at which the transaction was prepared, because an id may be used again once it is forgotten. The log bounds it. */
  readonly #decisions = new Map<Timestamp, Decision>();

  /** @param tree The store's tree for prepared transactions. */
  constructor(store: Store, tree: number) {
    this.#store = store;
    this.#tree = tree;
  }

  /** Takes the transactions that wait in the store. Call it first: the commits may decide them, and may be ahead of the store. */
  async previewStore(): Promise<void> {
    for await (const [version, globalId, row] of this.#stored())
      if (row.state === "prepared") this.#undecided.set(globalId, version);
  }

  preview(version: Timestamp, batch: Uint8Array): void {
    for (const [globalId, { state }] of this.#rowsIn(batch)) {
      const preparedAt = this.#undecided.get(globalId);
      if (state === "prepared") this.#undecided.set(globalId, version);
      else if (state !== "barred" && preparedAt !== undefined && preparedAt < version) {
        this.#decisions.set(preparedAt, state);
        this.#undecided.delete(globalId);
      }
    }
  }

  describe(version: Timestamp, batch: Uint8Array, describer: ChangeDescriber): PreparedStep[] {
    const steps = this.#rowsIn(batch).flatMap(
      ([globalId, row]) => this.#stepOf({ version, globalId, row }, describer) ?? [],
    );
    return [...steps, ...describer.decisionsIn(batch).map(commitAcross)];
  }

  /** As `ChangeDescriber.rowsBetween`. A decision has replaced the row of its transaction, so the writes of that are unknown. */
  async *rowsBetween(
    afterTs: Timestamp,
    toTs: Timestamp,
    describer: ChangeDescriber,
  ): AsyncGenerator<readonly [Timestamp, PreparedStep], void, undefined> {
    for await (const [version, globalId, row] of this.#stored()) {
      if (version <= afterTs || version > toTs) continue;
      const step = this.#stepOf({ version, globalId, row }, describer);
      if (step !== undefined) yield [version, step];
    }
    for await (const [version, decision] of describer.storedDecisions())
      if (version > afterTs && version <= toTs) yield [version, commitAcross(decision)];
  }

  #stepOf(
    { version, globalId, row }: { version: Timestamp; globalId: string; row: PreparedRow },
    describer: ChangeDescriber,
  ): PreparedStep | undefined {
    if (row.state === "barred") return undefined;
    if (row.state !== "prepared")
      return { op: row.state === "committed" ? "commitPrepared" : "rollbackPrepared", globalId };
    const part = acrossPartOf({ globalId, coordinator: row.coordinator });
    const coordinator = part ? `home=${part.home} timeline=${part.timeline}` : row.coordinator;
    return {
      op: "prepare",
      globalId,
      ...(coordinator !== "" && { coordinator }),
      outcome: this.#decisions.get(version) ?? "in-doubt",
      writes: [...describer.describePrepared(row.batch)],
    };
  }

  async *#stored(): AsyncGenerator<readonly [Timestamp, string, PreparedRow], void, undefined> {
    for await (const rows of this.#store.scanBatches({ tree: this.#tree })) {
      for (let at = 0; at < rows.count; at++)
        yield [rows.version(at), decodeUtf8(rows.key(at)), decodePreparedRow(rows.value(at))];
    }
  }

  #rowsIn(batch: Uint8Array): (readonly [globalId: string, PreparedRow])[] {
    const rows: [string, PreparedRow][] = [];
    for (const reader = new BatchReader().reset(batch); reader.next();) {
      if (reader.tree !== this.#tree || reader.type === MUTATION_DELETE) continue;
      const globalId = decodeUtf8(batch.subarray(reader.keyFrom, reader.keyTo));
      rows.push([globalId, decodePreparedRow(batch.subarray(reader.valueFrom, reader.valueTo))]);
    }
    return rows;
  }
}

/** The secret stays out, because it lets anybody decide the transaction. */
function commitAcross({ id, participants }: AcrossDecision): PreparedStep {
  return { op: "commitAcross", globalIds: participants.map((_, at) => acrossGlobalId(id, at)) };
}
