/**
 * `bulkWrite`: one list of inserts, updates and deletes, for any collections and databases.
 *
 * 1. All statements are read before the first is executed.
 * 2. Neighbours in the list that write the same collection are committed together, as the lists of `insert` are. An
 *    answer has only totals, so an update or a delete whose own result is wanted is committed alone.
 * 3. The cuts depend on the command alone, so each copy of a retryable write finds the same ones.
 *
 * Source: bulk-write.md of mongodb/specifications.
 */
import { type DocumentObject, Double, type Turns, encodeDocument } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import {
  type FoundDocument,
  type Modification,
  type ModifyAnswer,
  type OperationError,
  afterParts,
  checkDatabaseName,
} from "@kvs/protocol/internal";
import { type Command, Refusal, type Reply, type Scope } from "../command.ts";
import { commit, errorOf, toldError } from "./commit.ts";
import type { Cursors } from "./cursors.ts";
import { errorMembers, mongoError } from "./errors.ts";
import { Members, membersOf, batchSizeOf } from "./members.ts";
import { type Writes, onErrorOf } from "./writes.ts";

const MEMBERS: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ["insert", new Set(["insert", "document"])],
  [
    "update",
    new Set("update filter updateMods multi upsert arrayFilters collation hint sort".split(" ")),
  ],
  ["delete", new Set("delete filter multi collation hint".split(" "))],
]);
const OF_NAMESPACE: ReadonlySet<string> = new Set(["ns"]);
/** The longest names of a database and a collection, and a dot. Each error repeats its namespace. */
const NAMESPACE_CHARACTERS_MAX = 320;
const [OK, FAILED] = [new Double(1), new Double(0)];

export interface BulkWriteDependencies {
  readonly writes: Writes;
  readonly cursors: Cursors;
  readonly turns: Turns;
}

interface Namespace {
  readonly database: string;
  readonly collection: string;
}

/** One element of `ops`. */
interface Entry {
  /** `insert`, `update` or `delete`. */
  readonly kind: string;
  readonly statement: Members;
  readonly namespace: Namespace;
}

/** Statements that are committed together. */
interface Run {
  readonly namespace: Namespace;
  /** The place of the first in the list. */
  readonly from: number;
  readonly operations: Modification[];
}

export async function bulkWrite(
  command: Command,
  scope: Scope,
  { writes, cursors, turns }: BulkWriteDependencies,
): Promise<Reply> {
  if (command.database !== "admin")
    throw mongoError("Unauthorized", "bulkWrite may only be run against the admin database");
  const members = membersOf(command);
  const isVerbose = members.flag("errorsOnly") !== true;
  const bypassValidation = members.flag("bypassDocumentValidation");
  const onError = onErrorOf(members, scope);
  const options = {
    namespace: "admin.$cmd.bulkWrite",
    batchSize: batchSizeOf(members) ?? Infinity,
  };
  const runs = await runsOf(command, writes, isVerbose);
  const results = new Results(isVerbose);
  try {
    for (const run of runs) {
      if (!("operations" in run)) {
        results.addError(run, run.index);
        if (onError === "stop") break;
        await turns.wait();
        continue;
      }
      const { namespace, operations, from } = run;
      if (command.signal.aborted) throw mongoError("Interrupted", "bulkWrite was cancelled");
      const { database, collection } = namespace;
      const request = {
        type: "modify",
        collection,
        operations,
        onError,
        bypassValidation,
      } as const;
      const answer = await scope.within!(database, (executor) =>
        commit({ ...scope, executor }, request, from),
      );
      await results.add(run, answer, onError === "stop", turns);
      if (answer.errors !== undefined && onError === "stop") break;
    }
    // In one step, so that the cursor counts them as read ahead.
    const step = { items: results.documents, isEnd: true };
    const batches = { next: async () => step, close: async () => undefined };
    return { ...(await cursors.start(command, scope, options, () => batches)), ...results.totals };
  } catch (error) {
    const { nInserted, nModified, nUpserted, nDeleted } = results.totals;
    const written = nInserted + nModified + nUpserted + nDeleted;
    throw scope.isInTransaction ? error : afterParts(error, written);
  }
}

/** A statement that could not be converted stands between the runs, as its error. */
async function runsOf(
  command: Command,
  writes: Writes,
  isVerbose: boolean,
): Promise<(Run | OperationError)[]> {
  const members = membersOf(command);
  const namespaces = await writes.readList(command, "nsInfo", namespaceOf);
  const runs: (Run | OperationError)[] = [];
  let last: Run | undefined;
  await writes.readStatements(command, "ops", (bytes, at) => {
    if (bytes instanceof Refusal) {
      runs.push(errorOf(bytes, at));
      last = undefined;
      return;
    }
    const { kind, statement, namespace } = entryOf(bytes, at, namespaces);
    const operation = operationOf(kind, statement, members, writes);
    const mayJoin = !isVerbose || (kind === "insert" && last?.operations[0]!.type === "insert");
    if (mayJoin && last?.namespace === namespace) last.operations.push(operation);
    else runs.push((last = { namespace, from: at, operations: [operation] }));
  });
  return runs;
}

/** Reads the one entry of a `bulkWrite` within an `explain`, whose lists are no lists of the message. */
export async function explainedEntry(
  bytes: Uint8Array,
  command: Members,
  turns: Turns,
): Promise<Entry> {
  const listed = command.array("nsInfo") && command.value("nsInfo");
  const namespaces: Namespace[] = [];
  for (const each of [listed ?? command.missing("nsInfo")].flat()) {
    namespaces.push(namespaceOf(encodeDocument(each)));
    await turns.wait();
  }
  return entryOf(bytes, 0, namespaces);
}

function entryOf(bytes: Uint8Array, at: number, namespaces: readonly Namespace[]): Entry {
  const statement = Members.within(bytes, "bulkWrite.ops");
  const [kind = ""] = statement.names;
  const known = MEMBERS.get(kind);
  if (known === undefined)
    throw mongoError(
      "FailedToParse",
      "each entry in bulkWrite.ops must be an insert, update or delete",
    );
  const namespace = namespaces[statement.only(known).integer(kind) ?? statement.missing(kind)];
  if (namespace === undefined)
    throw mongoError(
      "BadValue",
      `bulkWrite.ops.${at} refers to an nsInfo entry that does not exist`,
    );
  return { kind, statement, namespace };
}

function operationOf(
  kind: string,
  statement: Members,
  command: Members,
  writes: Writes,
): Modification {
  if (kind === "update") return writes.updating(command, statement, "filter", "updateMods");
  if (kind === "delete")
    return writes.deletion(command, statement, "filter", statement.flag("multi") === true);
  return writes.insertion(statement.document("document") ?? statement.missing("document"));
}

function namespaceOf(bytes: Uint8Array): Namespace {
  const entry = Members.within(bytes, "bulkWrite.nsInfo").only(OF_NAMESPACE);
  const name = entry.text("ns") ?? entry.missing("ns");
  const dot = name.indexOf(".");
  if (dot < 0 || dot === name.length - 1 || name.length > NAMESPACE_CHARACTERS_MAX)
    throw mongoError(
      "InvalidNamespace",
      `invalid namespace ${quote(name)}: expected "database.collection"`,
    );
  const database = name.slice(0, dot);
  checkDatabaseName(database);
  return { database, collection: name.slice(dot + 1) };
}

/** The documents of the answer's cursor, and its totals. */
class Results {
  readonly documents: FoundDocument[] = [];
  readonly totals: Record<
    "nErrors" | "nInserted" | "nMatched" | "nModified" | "nUpserted" | "nDeleted",
    number
  > = { nErrors: 0, nInserted: 0, nMatched: 0, nModified: 0, nUpserted: 0, nDeleted: 0 };
  readonly #isVerbose: boolean;

  constructor(isVerbose: boolean) {
    this.#isVerbose = isVerbose;
  }

  async add(run: Run, answer: ModifyAnswer, stops: boolean, turns: Turns): Promise<void> {
    const { database, collection } = run.namespace;
    this.#count(answer);
    const errors = new Map(answer.errors?.map((error) => [error.index, error]));
    for (const [at, { type }] of run.operations.entries()) {
      const [error, idx] = [errors.get(at), run.from + at];
      if (error !== undefined) {
        this.addError(error, idx, `${database}.${collection}`);
        if (stops) return;
      } else if (this.#isVerbose) this.#push({ ok: OK, idx, ...resultOf(type, answer) });
      if (at % 256 === 0) await turns.wait();
    }
  }

  addError(error: OperationError, idx: number, namespace?: string): void {
    const told = errorMembers(toldError(error, this.totals.nErrors++), namespace);
    this.#push({ ok: FAILED, idx, ...storable(told), n: 0 });
  }

  #count({ matched = 0, modified = 0, deleted = 0, inserted, upserted }: ModifyAnswer): void {
    const { totals } = this;
    totals.nInserted += inserted?.length ?? 0;
    totals.nMatched += matched - deleted;
    totals.nModified += modified;
    totals.nUpserted += upserted?.length ?? 0;
    totals.nDeleted += deleted;
  }

  #push(result: Reply): void {
    this.documents.push({ data: encodeDocument(result as DocumentObject) });
  }
}

/** @param answer Of this statement alone, unless it is an insert. */
function resultOf(type: Modification["type"], answer: ModifyAnswer): Reply {
  const { matched = 0, modified = 0, deleted = 0, upserted: [made] = [] } = answer;
  if (type === "insert" || type === "delete") return { n: type === "insert" ? 1 : deleted };
  return made
    ? { n: 1, nModified: 0, upserted: { _id: made[1] } }
    : { n: matched, nModified: modified };
}

/** No document holds BSON's `undefined`, which stands for an empty array in the key of a duplicate. */
function storable(error: Reply): Reply {
  const { keyValue } = error;
  if (!(keyValue instanceof Map)) return error;
  const entries = [...(keyValue as Map<string, unknown>)];
  const plain = entries.map(([path, value]) => [path, typeof value === "symbol" ? [] : value]);
  return { ...error, keyValue: new Map(plain as [string, unknown][]) };
}
