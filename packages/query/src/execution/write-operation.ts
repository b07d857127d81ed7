import {
  ByteWriter,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  type Turns,
  decodeExact,
  decodeExactSoon,
  isDocument,
  isEncodedObject,
  isShortDocument,
  memberOf,
  prependMember,
} from "@kvs/codec/internal";
import { type Shortcuts, andThen } from "@kvs/env/internal";
import {
  CHANGE_LIMITS,
  Encoded,
  type FindQuery,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  QUERY_VALUES_MAX,
  decodeQuerySoon,
  protocolError,
} from "@kvs/protocol/internal";
import { type Variables } from "../language/expression/variables.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import { isRegion } from "../language/filter/geo-test.ts";
import { queryError } from "../language/query-error.ts";
import {
  type CompiledUpdate,
  type UpdateContext,
  type UpdateOptions,
  compileEncodedReplacement,
  compileUpdate,
} from "../language/update/compile-update.ts";
import { type Projection, parseProjection } from "../language/projection/parse-projection.ts";
import { FlatUpdate } from "../language/update/flat-update.ts";
import { versionMismatch } from "../rows/document-id.ts";
import { splitReplacementSoon } from "../rows/document-input.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { type QueryPlan, planOf } from "../plans/query-plan.ts";
import { soleId } from "./short-queries.ts";

const COUNTED_LIMITS = { ...CHANGE_LIMITS, valuesMax: QUERY_VALUES_MAX };
const CHANGE = new MemberNames(new Set(["change"]));
const REMOVING = new MemberNames(new Set(["$unset", "$rename"]));

/** An update, replacement or removal of the documents that a query finds, checked and compiled. */
export class WriteOperation {
  readonly given: Modification;
  /** The only `_id` that can match, if the filter names one. */
  readonly id: DocumentValue | undefined;
  /** Whether the document with that `_id` matches whatever it holds. */
  readonly isById: boolean;
  /** The form of a returned document; `undefined`: it is returned whole. */
  readonly projection: Projection | undefined;
  /** The query that applies `projection`, if that computes something. */
  readonly projecting: QueryPlan | undefined;
  /** Whether any one document that matches will do, whatever its version and its place in an order. */
  readonly isOfAny: boolean;
  readonly #turns: Turns;
  readonly #shortcuts: Shortcuts;
  readonly #selection: UpdateOptions;
  /** Compiles the operation again under a collation. Absent if the operation names a collation itself. */
  readonly #remake: ((collation: object) => WriteOperation) | undefined;
  #plan: QueryPlan | undefined;
  #update: CompiledUpdate | Promise<CompiledUpdate> | undefined;

  /** @throws {KvsError} `QUERY_…`, `BAD_OPTION`. */
  private constructor(
    given: Modification,
    query: FindQuery,
    means: Means,
    returns: ModifyRequest["returns"],
  ) {
    this.given = given;
    this.#turns = means.budget;
    this.#shortcuts = means.shortcuts;
    this.#remake =
      query.collation === undefined
        ? (collation) =>
            new WriteOperation(given, { ...query, collation } as FindQuery, means, returns)
        : undefined;
    this.isOfAny = isOfAny(given, query);
    this.id = soleId(query, means.shortcuts["write-by-id"]);
    this.isById = this.id !== undefined;
    if (this.id !== undefined) {
      const filter = idFilter(this.id);
      this.#selection = { filter };
      if (query.projection === undefined || query.projection === null) return;
      this.projection = parseProjection(query.projection, { filter });
      if (this.projection.computed === undefined) return;
    }
    const { projection, skip: _skip, limit: _limit, ...finding } = query;
    const plan = planOf(given.isMany === true ? finding : { ...finding, limit: 1 });
    this.#plan = plan;
    this.#selection = {
      filter: plan.filter,
      collation: plan.collation,
      variables: plan.variables?.names,
    };
    // A hinted index may lack the document.
    this.id = plan.hint === undefined ? plan.id : undefined;
    this.isById = this.id !== undefined && plan.filter.type === "field";
    if (projection === undefined) return;
    this.projecting = projectingPlan({ ...finding, projection }, plan, returns);
    this.projection = this.projecting.projection;
  }

  /** The operation as it applies to a collection with this default collation. A collation in the query takes precedence. */
  under(collation: object | undefined): WriteOperation {
    return (collation && this.#remake?.(collation)) ?? this;
  }

  /** The query that finds the documents to write. It has no projection, and a limit of one unless the operation writes many. */
  get plan(): QueryPlan {
    return (this.#plan ??= planOf({ filter: { _id: this.id } }));
  }

  /** Whether the operation is a pipeline, or has `$unset` or `$rename`. Ask only after `update` has succeeded. */
  get mayRemoveFields(): boolean {
    const { type, content } = this.given;
    if (type !== "update") return false;
    const walk = new MemberWalk(content!, CHANGE);
    walk.find();
    if (!isEncodedObject(content!, walk.from)) return true;
    return new MemberWalk(content!, REMOVING, walk.from).find() === "found";
  }

  /** What the answer calls the documents that it changes. */
  get counted(): "deleted" | "modified" {
    return this.given.type === "delete" ? "deleted" : "modified";
  }

  /** Compiles the query of an operation. Returns a promise only for a long query, or for one with a large shape. */
  static of(
    given: Modification,
    means: Means,
    returns?: ModifyRequest["returns"],
  ): WriteOperation | Promise<WriteOperation> {
    const { query = {} } = given;
    const make = (decoded: FindQuery): WriteOperation | Promise<WriteOperation> => {
      const operation = new WriteOperation(given, decoded, means, returns);
      return operation.#plan?.lists.some(isRegion) === true
        ? operation.#withRegions(means)
        : operation;
    };
    if (!(query instanceof Encoded)) return make(query);
    return andThen(decodeQuerySoon(query.bytes, means.budget), make);
  }

  /** An invalid shape is an error also where the write tests no document. */
  async #withRegions({ budget, sortSpace }: Means): Promise<this> {
    const { lists, sizeBytes } = this.plan;
    const held = sortSpace.filters?.hold(sizeBytes, sortSpace.quota);
    try {
      for (const region of lists.filter(isRegion)) await region.indexInTurns(budget);
    } finally {
      held?.release();
    }
    return this;
  }

  /**
   * What becomes of each document; `undefined`: it is removed. A long update is compiled over several turns. So the first
   * call of this method compiles it, when the write has its place in the order of writes.
   *
   * @throws {KvsError} `QUERY_…`, `UPDATE_…`, `CODEC_…`.
   */
  update(): CompiledUpdate | undefined | Promise<CompiledUpdate> {
    const { type, content } = this.given;
    if (content === undefined) return undefined;
    this.#update ??= type === "replace" ? this.#replacement(content) : this.#operators(content);
    return this.#update;
  }

  /** The answer if no document matches. A malformed update is an error even then. @throws {KvsError} `VERSION_MISMATCH`; as `update`. */
  async nothingFound(): Promise<ModifyAnswer> {
    await this.update();
    const { ifVersion = 0 } = this.given;
    if (ifVersion !== 0) throw versionMismatch(this.id, ifVersion, 0);
    return { matched: 0 };
  }

  /**
   * Gives the document of an upsert the `upsertId` of the operation, unless the document has an `_id`.
   *
   * @param made Its `_id`, if it has one, is its first member.
   */
  withUpsertId(made: Uint8Array): Uint8Array {
    const { upsertId } = this.given;
    const walk = new MemberWalk(made);
    if (upsertId === undefined || (walk.find() === "found" && walk.name() === "_id")) return made;
    const writer = new ByteWriter({ initialBytes: made.length + 32 });
    prependMember(writer, "_id", upsertId, made);
    return writer.view();
  }

  #replacement(bytes: Uint8Array): CompiledUpdate | Promise<CompiledUpdate> {
    return andThen(splitReplacementSoon(bytes, this.#turns), () =>
      compileEncodedReplacement(bytes, this.#selection),
    );
  }

  #operators(bytes: Uint8Array): CompiledUpdate | Promise<CompiledUpdate> {
    const compile = (content: DocumentValue | undefined): CompiledUpdate => {
      if (content === undefined) throw tooManyValues();
      if (!isDocument(content))
        throw protocolError("PROTOCOL_BAD_REQUEST", "an update must be an object");
      const arrayFilters = memberOf(content, "arrayFilters");
      const update = compileUpdate(memberOf(content, "change"), {
        ...this.#selection,
        isUpsert: this.given.upsert,
        arrayFilters,
      });
      const variables = this.#plan?.variables;
      return variables === undefined ? update : withVariables(update, variables);
    };
    const shortcut = this.#shortcuts["flat-update"];
    const flat =
      shortcut.isOn && isShortDocument(bytes.length, this.#turns)
        ? FlatUpdate.of(bytes, () => compile(decodeExact(bytes, CHANGE_LIMITS)))
        : undefined;
    if (flat !== undefined) shortcut.noteTaken();
    return flat ?? andThen(decodeExactSoon(bytes, COUNTED_LIMITS, this.#turns), compile);
  }
}

/** @param plan The one that finds the document. */
function projectingPlan(
  query: FindQuery,
  plan: QueryPlan,
  returns: ModifyRequest["returns"],
): QueryPlan {
  const { sort: _sort, hint: _hint, ...rest } = query;
  const shared = { ...rest, ...(plan.variables && { let: plan.variables }) };
  // The positional `$` needs the filter, which only the document before the write is known to match.
  const projecting =
    returns === "before"
      ? planOf(shared, plan)
      : planOf({ ...shared, filter: plan.indexSearch?.filter ?? {} });
  // The document has matched by the rules of its collection. A second test without those rules could refuse it.
  return { ...projecting, filter: { type: "and", filters: [] }, matches: () => true };
}

function isOfAny({ isMany, ifVersion }: Modification, { sort }: FindQuery): boolean {
  return isMany !== true && ifVersion === undefined && sort === undefined;
}

type Means = Pick<RowAccess, "budget" | "shortcuts" | "sortSpace">;

function withVariables(update: CompiledUpdate, variables: Variables): CompiledUpdate {
  const within = (context: UpdateContext): UpdateContext => ({
    ...context,
    variables: variables.valuesIn(context),
  });
  return {
    apply: (document, context) => update.apply(document, within(context)),
    upsert: (context) => update.upsert(within(context)),
  };
}

function idFilter(value: DocumentValue): FilterNode {
  return { type: "field", path: "_id", test: { type: "compare", operator: "$eq", value } };
}

function tooManyValues(): Error {
  const message = `the update exceeds the limit of ${QUERY_VALUES_MAX} values; split it, or replace the document`;
  return queryError("QUERY_TOO_LARGE", message, { valuesMax: QUERY_VALUES_MAX });
}
