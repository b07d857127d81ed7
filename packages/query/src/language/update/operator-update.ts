import { checkDocumentSoon } from "@kvs/codec/internal";
import { type Steps, closestName, isKvsError, quote } from "@kvs/env/internal";
import { type GivenMember, givenMembers } from "@kvs/protocol/internal";
import { type Collation } from "../collation/collation.ts";
import { type FilterNode } from "../filter/filter-node.ts";
import { parseAddToSet, parsePop, parsePull, parsePullAll, parsePush } from "./array-operators.ts";
import { parseArrayFilters } from "./conditions.ts";
import { refuseOtherId } from "./document-id.ts";
import { type UpdateContext } from "./effort.ts";
import { type ElementTest } from "./element-test.ts";
import {
  parseArithmetic,
  parseBit,
  parseCurrentDate,
  parseExtreme,
  parseSet,
  parseUnset,
  parseSetOnInsert,
  set,
} from "./field-operators.ts";
import {
  Operand,
  type OperandScope,
  type Operation,
  type Place,
  describeGiven,
  pathOf,
  tooDeep,
} from "./operation.ts";
import { Rewrite } from "./rewrite.ts";
import { StoredPositions } from "./stored-positions.ts";
import { TreeWalk } from "./tree-walk.ts";
import { Mongo, malformed, updateError } from "./update-error.ts";
import {
  type MembersNode,
  addOperation,
  conflict,
  identifierOf,
  isDynamic,
  membersNode,
  parseUpdatePath,
} from "./update-tree.ts";

/** Names in all paths of one update: compiling cannot pause, and takes up to a microsecond for each. */
const UPDATE_NAMES_MAX = 20_000;

export interface UpdateOptions {
  /** The filter that selects the documents. It gives `$` its position, and an upsert its first fields. */
  readonly filter: FilterNode;
  /** An upsert may insert top-level fields that begin with `$`, as in MongoDB. */
  readonly isUpsert?: boolean | undefined;
  readonly arrayFilters?: unknown;
  readonly collation?: Collation | undefined;
  /** Names of those that a pipeline finds in its context. */
  readonly variables?: readonly string[] | undefined;
}

const PARSERS: ReadonlyMap<string, (operand: Operand) => Operation> = new Map([
  ["$addToSet", parseAddToSet],
  ["$bit", parseBit],
  ["$currentDate", parseCurrentDate],
  ["$inc", parseArithmetic],
  ["$max", parseExtreme],
  ["$min", parseExtreme],
  ["$mul", parseArithmetic],
  ["$pop", parsePop],
  ["$pull", parsePull],
  ["$pullAll", parsePullAll],
  ["$push", parsePush],
  ["$rename", parseUnset],
  ["$set", parseSet],
  ["$setOnInsert", parseSetOnInsert],
  ["$unset", parseUnset],
]);

/** A `$rename`: it removes `source`, and writes the old value of that at `target`. */
interface Rename {
  readonly source: Operand;
  readonly target: readonly string[];
}

/** An update of operators, such as `{$set: {a: 1}, $inc: {n: 1}}`. */
export class OperatorUpdate {
  readonly #options: UpdateOptions;
  readonly #arrayFilters: ReadonlyMap<string, ElementTest> | undefined;
  readonly #tree: MembersNode = membersNode();
  readonly #renames: Rename[] = [];
  /** The paths before a `$`. */
  readonly #positionalPaths: string[] = [];
  readonly #usedFilters: string[] = [];
  /** Writes a top-level field that begins with `$`. */
  #onlyForInsert: Operation | undefined;
  #names = 0;
  #finder: StoredPositions | undefined;

  constructor(operators: readonly GivenMember[], options: UpdateOptions) {
    const { arrayFilters, collation } = options;
    this.#options = options;
    this.#arrayFilters =
      arrayFilters === undefined ? undefined : parseArrayFilters(arrayFilters, collation);
    const scope: OperandScope = { collation, bytes: 0 };
    for (const [operator, fields] of operators) {
      const parse = PARSERS.get(operator);
      if (parse === undefined) throw unknownOperator(operator);
      for (const [path, value] of fieldsOfOperator(operator, fields)) {
        const names = this.#parsePath(path, operator);
        const operand = new Operand({ operator, path, names, value, scope });
        if (operator === "$rename") this.#addRename(operand);
        this.#add(names, parse(operand));
      }
    }
    if (this.#arrayFilters !== undefined)
      refuseUnused(this.#arrayFilters, new Set(this.#usedFilters));
  }

  #parsePath(path: string, operator: string): readonly string[] {
    const names = parseUpdatePath(path, operator);
    this.#names += names.length;
    if (this.#names > UPDATE_NAMES_MAX) {
      const message =
        `the update exceeds the limit of ${UPDATE_NAMES_MAX} field names across all its paths; ` +
        "split it into several updates";
      throw updateError("QUERY_TOO_LARGE", Mongo.BAD_VALUE, message);
    }
    if (path.includes("$")) this.#checkDynamicNames(names, `update.${operator}.${path}`);
    return names;
  }

  #checkDynamicNames(names: readonly string[], at: string): void {
    if (isDynamic(names[0]!))
      throw badPath(
        at,
        `a path cannot begin with ${names[0]}; put the name of the array field first`,
      );
    const positional = names.indexOf("$");
    if (positional !== names.lastIndexOf("$")) {
      throw badPath(
        at,
        "a path can have only one positional $; use $[name] with arrayFilters for nested arrays",
      );
    }
    if (positional > 0) this.#positionalPaths.push(names.slice(0, positional).join("."));
    for (const name of names.map(identifierOf)) {
      if (name === undefined || name === "") continue;
      if (this.#arrayFilters?.has(name) !== true) {
        throw badPath(
          at,
          `no array filter found for the identifier "${name}"; pass the option arrayFilters: [{${name}: …}]`,
        );
      }
      this.#usedFilters.push(name);
    }
  }

  #add(names: readonly string[], operation: Operation): void {
    // Such a field is mostly a misplaced operator, as in `{$set: {$inc: {n: 1}}}`.
    if (operation.effect === "write" && names[0]!.startsWith("$")) {
      if (this.#options.isUpsert !== true) throw dollarField(operation);
      if (operation.operator !== "$setOnInsert") this.#onlyForInsert ??= operation;
    }
    const other = addOperation(this.#tree, names, operation);
    if (other !== undefined) throw conflict(other, operation);
  }

  #addRename(source: Operand): void {
    const { operator, path, value } = source;
    if (typeof value !== "string") {
      throw source.malformed(
        `the new path for $rename must be a string, but got ${describeGiven(value)}`,
      );
    }
    if (value.includes("\0"))
      throw source.malformed("the new path must not contain a null character (U+0000)", 9_867_600);
    const target = this.#parsePath(value, operator);
    if (source.names.some(isDynamic) || target.some(isDynamic)) {
      throw source.malformed(
        "$rename does not work on fields inside arrays; use a pipeline with $map",
      );
    }
    if (`${path}.`.startsWith(`${value}.`) || `${value}.`.startsWith(`${path}.`)) {
      throw source.malformed(
        "the old and the new path overlap; rename in two steps, or use a pipeline",
      );
    }
    const rename = { source, target };
    this.#renames.push(rename);
    const write: Operation["write"] = (rewrite, _, place) => {
      refuseElement(rename, place);
      return set(rewrite, undefined, rewrite.moved!.get(path)!);
    };
    const applies = (rewrite: Rewrite): boolean => rewrite.moved!.has(path);
    this.#add(target, { operator, path: value, effect: "write", applies, write });
  }

  /** The document after the update, or `undefined` if nothing changes. */
  *apply(
    document: Uint8Array,
    context: UpdateContext,
    isInsert: boolean,
  ): Steps<Uint8Array | undefined> {
    const moved =
      this.#renames.length === 0 ? undefined : yield* this.#readSources(document, context);
    const rewrite = new Rewrite(context, document.length);
    rewrite.moved = moved;
    rewrite.isInsert = isInsert;
    rewrite.isCollated = this.#options.collation !== undefined;
    const positions =
      this.#positionalPaths.length === 0 || isInsert
        ? undefined
        : yield* this.#positions().find(rewrite, document, new Set(this.#positionalPaths));
    const walk = new TreeWalk(
      rewrite,
      { arrayFilters: this.#arrayFilters, positions },
      context.trace,
    );
    yield* walk.write(this.#tree, document);
    if (!rewrite.isModified) return rewrite.discard();
    const result = rewrite.take();
    if (this.#onlyForInsert !== undefined && !isInsert) throw dollarField(this.#onlyForInsert);
    if (this.#tree.children.has("_id")) yield* refuseOtherId(rewrite, document, result);
    if (this.#renames.some(({ source, target }) => target.length > source.names.length)) {
      yield* checkDepth(result, context);
    }
    return result;
  }

  #positions(): StoredPositions {
    return (this.#finder ??= new StoredPositions(this.#options.filter, this.#options.collation));
  }

  /** The values that are renamed, by their old paths. One walk finds them all; what it writes is not used. */
  *#readSources(
    document: Uint8Array,
    context: UpdateContext,
  ): Steps<ReadonlyMap<string, Uint8Array>> {
    const moved = new Map<string, Uint8Array>();
    const tree = membersNode();
    for (const rename of this.#renames) {
      const { operator, path, names } = rename.source;
      const write: Operation["write"] = (rewrite, old, place) => {
        refuseElement(rename, place);
        moved.set(path, old!);
        return rewrite.copy(old!, 0, 0);
      };
      addOperation(tree, names, { operator, path, effect: "edit", write });
    }
    const rewrite = new Rewrite(context, document.length);
    yield* new TreeWalk(rewrite).write(tree, document);
    rewrite.discard();
    return moved;
  }
}

function fieldsOfOperator(operator: string, fields: unknown): readonly GivenMember[] {
  const members = givenMembers(fields);
  if (members !== undefined) return members;
  const problem = `${operator} must be an object, as in {${operator}: {field: …}}, but got ${describeGiven(fields)}`;
  throw malformed(`update.${operator}`, problem, Mongo.FAILED_TO_PARSE);
}

function refuseUnused(filters: ReadonlyMap<string, ElementTest>, used: ReadonlySet<string>): void {
  for (const name of filters.keys()) {
    if (used.has(name)) continue;
    const problem = `the array filter for "${name}" is not used; use $[${name}] in a path, or remove the filter`;
    throw malformed("arrayFilters", problem, Mongo.FAILED_TO_PARSE);
  }
}

function refuseElement({ source }: Rename, place: Place): void {
  for (let step: Place | undefined = place; step !== undefined; step = step.parent) {
    if (typeof step.name !== "number") continue;
    throw updateError(
      "UPDATE_WRONG_TYPE",
      Mongo.BAD_VALUE,
      `$rename of ${JSON.stringify(source.path)} does not work inside arrays, but the document has an array at ` +
        `${JSON.stringify(pathOf(step.parent!))}; use a pipeline with $map`,
    );
  }
}

/** Operands are checked when they are encoded. A renamed value comes from the document. */
function* checkDepth(document: Uint8Array, { turns }: UpdateContext): Steps {
  try {
    yield checkDocumentSoon(document, turns)?.catch(refuseRename);
  } catch (error) {
    refuseRename(error);
  }
}

function refuseRename(error: unknown): never {
  throw isKvsError(error, "CODEC_TOO_DEEP") ? tooDeep("update.$rename") : error;
}

function unknownOperator(name: string): Error {
  const known = [...PARSERS.keys()];
  const nearest = closestName(name, known);
  let advice =
    nearest === undefined ? `expected one of ${known.join(", ")}` : `did you mean ${nearest}?`;
  if (!name.startsWith("$"))
    advice = "use {$set: {…}} to set fields, or replaceOne to replace the whole document";
  const message = `at update: unknown update operator ${quote(name)}; ${advice}`;
  return updateError("QUERY_UNKNOWN_OPERATOR", Mongo.FAILED_TO_PARSE, message);
}

function dollarField({ operator, path }: Operation): Error {
  const message =
    `${operator} cannot write ${quote(path)}, a top-level field that begins with $; ` +
    "update operators cannot be nested; if this is really a field name, use a pipeline with $setField";
  return updateError("QUERY_BAD_PATH", Mongo.DOLLAR_PREFIXED_FIELD_NAME, message);
}

function badPath(at: string, problem: string): Error {
  return updateError("QUERY_BAD_PATH", Mongo.BAD_VALUE, `at ${at}: ${problem}`);
}
