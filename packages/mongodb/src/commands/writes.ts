/** The commands that write documents. Each statement becomes an operation of the request `modify`. */
import {
  ByteWriter,
  MemberNames,
  MemberWalk,
  isEncodedArray,
  isEncodedObject,
  prependMember,
} from "@kvs/codec/internal";
import { type Environment, type Soon, TurnBudget } from "@kvs/env";
import { type Modification, type ModifyAnswer, type ModifyRequest } from "@kvs/protocol";
import { type Command, Refusal, type Reply, type Scope } from "../command.ts";
import { foundSoon } from "../wire/bson.ts";
import { commitStatements } from "./commit.ts";
import { errorMembers, inNamespace, mongoError } from "./errors.ts";
import { Members, collectionOf, documentFrom, firstName, membersOf } from "./members.ts";
import { ObjectIds } from "./object-ids.ts";
import { queryOf } from "./query.ts";

const ID = new MemberNames(new Set(["_id"]));
const UPDATE_MEMBERS: ReadonlySet<string> = new Set(
  "q u upsert multi arrayFilters collation hint sort".split(" "),
);
const DELETE_MEMBERS: ReadonlySet<string> = new Set(["q", "limit", "collation", "hint"]);
/** Statements that are read between two looks at the clock. */
const SLICE_STATEMENTS = 64;
/** Of the copies of `let` and `comment`, which the query of each statement has. */
const SHARED_BYTES_MAX: number = 64 << 20;

export class Writes {
  readonly #ids: ObjectIds;
  readonly #turns: TurnBudget;

  constructor(environment: Environment) {
    this.#ids = new ObjectIds(environment);
    this.#turns = TurnBudget.of(environment.clock);
  }

  async insert(command: Command, scope: Scope): Promise<Reply> {
    const answer = await this.#writeList(command, scope, "documents", (document) =>
      this.insertion(document),
    );
    return { n: answer.inserted?.length ?? 0, writeErrors: writeErrors(command, answer) };
  }

  async update(command: Command, scope: Scope): Promise<Reply> {
    const members = membersOf(command);
    const answer = await this.#writeList(command, scope, "updates", (bytes) => {
      const statement = Members.within(bytes, "update.updates").only(UPDATE_MEMBERS);
      return this.updating(members, statement, "q", "u");
    });
    const { matched = 0, modified = 0, upserted = [] } = answer;
    return {
      n: matched + upserted.length,
      upserted: upserted.length > 0 ? upserted.map(([index, _id]) => ({ index, _id })) : undefined,
      writeErrors: writeErrors(command, answer),
      nModified: modified,
    };
  }

  async delete(command: Command, scope: Scope): Promise<Reply> {
    const members = membersOf(command);
    const answer = await this.#writeList(command, scope, "deletes", (bytes) => {
      const statement = Members.within(bytes, "delete.deletes").only(DELETE_MEMBERS);
      const limit = statement.integer("limit", -Infinity) ?? statement.missing("limit");
      if (limit !== 0 && limit !== 1)
        throw mongoError(
          "FailedToParse",
          `the "limit" of a delete must be 0 or 1, but got ${limit}`,
        );
      return this.deletion(members, statement, "q", limit === 0);
    });
    return { n: answer.deleted ?? 0, writeErrors: writeErrors(command, answer) };
  }

  async findAndModify(command: Command, scope: Scope): Promise<Reply> {
    const members = membersOf(command);
    const update = members.stored("update");
    const [isRemove = false, isNew, upsert] = ["remove", "new", "upsert"].map((name) =>
      members.flag(name),
    );
    if (isRemove === (update !== undefined))
      throw mongoError(
        "FailedToParse",
        "findAndModify requires either an update or remove: true, but not both",
      );
    if (isRemove && (isNew === true || upsert === true))
      throw mongoError(
        "FailedToParse",
        "remove: true cannot be combined with new: true or upsert: true",
      );
    const parts = { filter: members.document("query"), projection: members.filled("fields") };
    const operation: Modification = {
      ...(update === undefined ? { type: "delete" } : this.#change(members, update)),
      query: queryOf(members, members, parts),
    };
    const request = requestOf(command, [operation], "undo");
    try {
      const returns = isNew === true ? "after" : "before";
      const answer = await scope.executor.execute({ ...request, returns }, scope.context);
      const { document: data } = answer;
      const value = data === undefined ? null : await foundSoon({ data }, this.#turns);
      return { lastErrorObject: lastErrorOf(answer, isRemove), value };
    } catch (error) {
      throw inNamespace(error, `${command.database}.${request.collection}`);
    }
  }

  insertion(document: Uint8Array): Modification {
    return { type: "insert", content: this.#withId(document) };
  }

  /** `bulkWrite` has other names for the filter and the change than `update`. */
  updating(command: Members, statement: Members, q: string, u: string): Modification {
    const filter = statement.document(q) ?? statement.missing(q);
    const change = this.#change(statement, statement.stored(u) ?? statement.missing(u));
    const isMany = statement.flag("multi") === true;
    if (isMany && (change.type === "replace" || statement.filled("sort") !== undefined))
      throw mongoError(
        "FailedToParse",
        "multi: true cannot be combined with a replacement document or a sort",
      );
    return { ...change, query: queryOf(command, statement, { filter }), isMany };
  }

  deletion(command: Members, statement: Members, q: string, isMany: boolean): Modification {
    const filter = statement.document(q) ?? statement.missing(q);
    return { type: "delete", query: queryOf(command, statement, { filter }), isMany };
  }

  /** Reads the entries of a command's list. A long list takes several turns, and gives a promise. */
  readList<T>(
    command: Command,
    name: string,
    read: (entry: Uint8Array, at: number) => T,
  ): Soon<T[]> {
    return this.#read(command, name, command.body.list(name), read);
  }

  /** As `readList`, where an entry that could not be converted fails alone. */
  readStatements<T>(
    command: Command,
    name: string,
    read: (entry: Uint8Array | Refusal, at: number) => T,
  ): Soon<T[]> {
    const given = command.body.statements?.(name, this.#turns);
    return given instanceof Promise
      ? given.then((entries) => this.#read(command, name, entries, read))
      : this.#read(command, name, given, read);
  }

  #read<Entry, T>(
    command: Command,
    name: string,
    given: readonly Entry[] | undefined,
    read: (entry: Entry, at: number) => T,
  ): Soon<T[]> {
    const members = membersOf(command);
    const entries = given ?? members.array(name) ?? members.missing(name);
    if (entries.length === 0)
      throw mongoError("InvalidLength", `${command.name}.${name} must have at least one entry`);
    if (name !== "documents") checkShared(members, entries.length);
    const list = entries as readonly Entry[];
    return list.length < SLICE_STATEMENTS
      ? list.map((entry, at) => read(entry, at))
      : this.#readInTurns(list, read);
  }

  async #readInTurns<Entry, T>(
    entries: readonly Entry[],
    read: (entry: Entry, at: number) => T,
  ): Promise<T[]> {
    const list: T[] = [];
    for (const entry of entries) {
      if (list.push(read(entry, list.length)) % SLICE_STATEMENTS === 0) await this.#turns.wait();
    }
    return list;
  }

  async #writeList(
    command: Command,
    scope: Scope,
    name: string,
    operationOf: (statement: Uint8Array) => Modification,
  ): Promise<ModifyAnswer> {
    const reading = this.readStatements(command, name, (entry) =>
      entry instanceof Refusal ? entry : operationOf(entry),
    );
    const statements = reading instanceof Promise ? await reading : reading;
    const request = requestOf(command, [], onErrorOf(membersOf(command), scope));
    try {
      return await commitStatements(scope, request, statements);
    } catch (error) {
      throw inNamespace(error, `${command.database}.${request.collection}`);
    }
  }

  /** An update by operators or by a pipeline, or a replacement: the first name decides. */
  #change(statement: Members, change: Uint8Array): Modification {
    if (!isEncodedArray(change) && !isEncodedObject(change))
      throw mongoError("FailedToParse", "an update must be a document or an array of stages");
    const upsert = statement.flag("upsert") === true;
    const upsertId = upsert ? this.#ids.next() : undefined;
    if (isEncodedObject(change) && firstName(change)?.startsWith("$") !== true)
      return { type: "replace", content: change, upsert, upsertId };
    const content = documentFrom({ change, arrayFilters: statement.array("arrayFilters") });
    return { type: "update", content, upsert, upsertId };
  }

  #withId(document: Uint8Array): Uint8Array {
    if (!isEncodedObject(document))
      throw mongoError("TypeMismatch", "insert.documents must contain only documents");
    if (new MemberWalk(document, ID).find() === "found") return document;
    const writer = new ByteWriter({ initialBytes: document.length + 32 });
    prependMember(writer, "_id", this.#ids.next(), document);
    return writer.view();
  }
}

/** An error ends a transaction, so what follows it there is not tried. */
export function onErrorOf(command: Members, { isInTransaction }: Scope): "stop" | "continue" {
  return command.flag("ordered") !== false || isInTransaction ? "stop" : "continue";
}

function checkShared(command: Members, statementCount: number): void {
  const bytes = (command.stored("let")?.length ?? 0) + (command.stored("comment")?.length ?? 0);
  if (bytes * statementCount <= SHARED_BYTES_MAX) return;
  const message =
    `"let" and "comment" exceed 64 MiB when counted once for each of the ${statementCount} statements; ` +
    "send fewer statements per command";
  throw mongoError("ExceededMemoryLimit", message);
}

function requestOf(
  command: Command,
  operations: readonly Modification[],
  onError: ModifyRequest["onError"],
): ModifyRequest {
  const bypassValidation = membersOf(command).flag("bypassDocumentValidation");
  return {
    type: "modify",
    collection: collectionOf(command),
    operations,
    onError,
    bypassValidation,
  };
}

function lastErrorOf(
  { matched = 0, upserted: [made] = [] }: ModifyAnswer,
  isRemove: boolean,
): Reply {
  return {
    n: made === undefined ? matched : 1,
    updatedExisting: isRemove ? undefined : matched > 0,
    upserted: made?.[1],
  };
}

function writeErrors(command: Command, { errors }: ModifyAnswer): Reply[] | undefined {
  if (errors === undefined) return undefined;
  const namespace = `${command.database}.${collectionOf(command)}`;
  return errors.map((error) => ({ index: error.index, ...errorMembers(error, namespace) }));
}
