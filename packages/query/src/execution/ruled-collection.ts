import {
  type AnyDocument,
  type DocumentValue,
  MemberWalk,
  compareValues,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import type { CatalogEntry } from "../indexes/catalog.ts";
import { type DocumentPath, type ValueQuestion, compilePath } from "../language/document-path.ts";
import { compileFilter } from "../language/filter/compile-filter.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import { SlicedFilter } from "../language/filter/sliced-filter.ts";
import { isArray } from "../language/filter/value-kind.ts";
import type { Clause, CompiledRules, Operation, Rule } from "../language/rules/compiled-rules.ts";
import { branchesIgnoring, branchesTesting } from "../language/rules/path-branches.ts";
import { type Binding, NOTHING, joined } from "../language/rules/rule-filter.ts";
import type { Defaults } from "../language/schema/defaults.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";
import { type QueryPlan, planOfFilter } from "../plans/query-plan.ts";
import { describeIdOf, idOf } from "../rows/document-id.ts";
import { storedDocument } from "../rows/rows.ts";
import type { DocumentChange } from "../rows/write-parts.ts";
import { hasImpliedStringIds } from "./declared-ids.ts";
import type { LookupQuery } from "./lookup-reader.ts";
import type { QueryBinding, RuleBindings } from "./rule-bindings.ts";

/** A write compares the old and the new values of these fields within one turn. */
const TESTED_BYTES_MAX: number = 128 << 10;

/** A collection that has rules. */
export interface RuledPlace {
  readonly name: string;
  readonly space: number;
  readonly rules: CompiledRules;
  readonly entry: CatalogEntry;
  /** The defaults that a write may fill in: those of the definition, and of a running migration. */
  readonly defaults: readonly Defaults[];
}

/** The rules of one collection, with the claims and lookups of one caller at one moment. */
export class RuledCollection implements RuledPlace {
  readonly name: string;
  readonly space: number;
  readonly rules: CompiledRules;
  readonly entry: CatalogEntry;
  readonly defaults: readonly Defaults[];
  readonly bindings: RuleBindings;
  /** Matches the documents that the caller may read. */
  readonly plan: QueryPlan;
  /** The plan stays the same as long as the rules, the time and the results of these queries do. */
  readonly dependencies: readonly LookupQuery[];
  readonly #means: Decoding;
  #tests: Tests | undefined;
  #hasImpliedStringIds: boolean | undefined;

  constructor(
    { name, space, rules, entry, defaults }: RuledPlace,
    bindings: RuleBindings,
    means: Decoding,
    { binding, dependencies }: QueryBinding = bindings.forAnyQuery,
  ) {
    this.name = name;
    this.space = space;
    this.rules = rules;
    this.entry = entry;
    this.defaults = defaults;
    this.bindings = bindings;
    this.plan = planOfFilter(rules.readFilter(binding));
    this.dependencies = dependencies;
    this.#means = means;
  }

  async shows(document: StoredDocument): Promise<boolean> {
    return (await this.whyNot("read", document)) === undefined;
  }

  /** Says why the rules refuse an action on a document; `undefined` if they allow it. */
  async whyNot(action: "read" | Operation, document: StoredDocument): Promise<string | undefined> {
    if (action === "insert") return this.#whyNotChanged(undefined, document);
    if (action === "update") return this.#whyNotChanged(document, document);
    if (action === "delete") return this.#whyNotChanged(document, undefined);
    const tests = await this.#testsFor([document]);
    const rule = this.rules.ruleFor(action);
    return this.#withMembers(document, (members) => failureOf(rule, tests, members));
  }

  /** @throws {KvsError} `FORBIDDEN` unless the caller may make each of these changes. */
  async requireAllowed(changes: readonly DocumentChange[]): Promise<void> {
    for (const change of changes) {
      await this.#means.turns.wait();
      const before = change.before && storedDocument(change.key, change.before);
      const after = change.type === "put" ? storedDocument(change.key, change.value) : undefined;
      const reason = await this.#whyNotChanged(before, after);
      if (reason === undefined) continue;
      const action =
        before === undefined
          ? "the insert"
          : `the ${after ? "update" : "deletion"} of ${describeIdOf(before)}`;
      const message = `the rules of ${quote(this.name)} do not allow ${action}: ${reason}`;
      throw protocolError("FORBIDDEN", message, { details: { collection: this.name } });
    }
  }

  async #whyNotChanged(
    before: StoredDocument | undefined,
    after: StoredDocument | undefined,
  ): Promise<string | undefined> {
    if ((await this.#isTooLong(before)) || (await this.#isTooLong(after)))
      return `the fields that the rules check exceed ${TESTED_BYTES_MAX} bytes`;
    if (before === undefined && this.#hasUndeclaredId(after!))
      return '"_id" must not be an object unless the schema declares it';
    const rule = this.rules.ruleFor(before ? (after ? "update" : "delete") : "insert");
    const tests = await this.#testsFor([before, after]);
    const old = before && (await this.#withMembers(before, async (members) => members));
    const failure = old && (await failureOf(rule, tests, old));
    if (failure !== undefined) return failure;
    if (after === undefined) return this.#whyNotRemoved(tests.binding, old!);
    return this.#withMembers(after, async (members) => {
      const changed =
        old &&
        this.rules.fixed.find(
          (path) => compareValues(reached(old, path), reached(members, path)) !== 0,
        );
      if (changed !== undefined) return `the field ${quote(changed.text)} is fixed`;
      const reason =
        (await failureOf(rule, tests, members)) ??
        (await this.#foreignValue(rule, tests.binding, old, members));
      if (old !== undefined) return reason && `after the update, ${reason}`;
      return reason ?? this.#whyNotSet(tests, members);
    });
  }

  /** An insert may set a fixed field only through a branch of its rule that tests the field. */
  async #whyNotSet({ binding, sliced }: Tests, members: AnyDocument): Promise<string | undefined> {
    const bounded = { ...binding, refuses: foreignValueTest(undefined, members) };
    for (const path of this.#fixedPathsIn(members)) {
      const filters = this.rules
        .ruleFor("insert")
        .clauses!.map(({ filter }) => filter.bind(bounded, branchesTesting(filter.template, path)));
      if (!(await sliced.matches(joined("or", filters), members)))
        return `the field ${quote(path)} is fixed, so the rule for inserts must test it; omit the field, or ${adviceToTest(path)}`;
    }
    return undefined;
  }

  /** A caller could remove a fixed field by deleting its document, and inserting it without the field. */
  #whyNotRemoved(binding: Binding, members: AnyDocument): string | undefined {
    const { clauses } = this.rules.ruleFor("insert");
    // A long lookup is bound only for this document's values, but an insert could have others.
    const isPartial = (name: string): boolean =>
      binding.valueFor(name) !== undefined && this.bindings.common.valueFor(name) === undefined;
    const path = this.#fixedPathsIn(members).find((fixed) =>
      clauses?.every(({ filter }) => {
        const open = branchesIgnoring(filter.template, fixed);
        return (filter.variables.some(isPartial) ? open : filter.bind(binding, open)) !== NOTHING;
      }),
    );
    if (path === undefined) return undefined;
    return (
      `the field ${quote(path)} is fixed, and the caller could insert the document again without it; ` +
      `set the "insert" rule to false, or ${adviceToTest(path)}`
    );
  }

  /**
   * The fixed paths that a document has. `_id` is left out, because another `_id` makes another
   * document. So is a path that has its default, because a caller gets that value by omitting it.
   */
  #fixedPathsIn(members: AnyDocument): string[] {
    const exists = ({ text }: DocumentPath): boolean =>
      compileFilter({ type: "field", path: text, test: { type: "exists" } })(members);
    const isDefault = (path: DocumentPath): boolean =>
      this.defaults
        .flatMap((defaults) => defaults.documentsOmitting(path.names))
        .some((filled) => compareValues(reached(filled, path), reached(members, path)) === 0);
    return this.rules.fixed
      .filter((path) => path.names[0] !== "_id" && exists(path) && !isDefault(path))
      .map(({ text }) => text);
  }

  /** Such an id would break the pages of all readers. Programs do use numbers and `ObjectId`s under the type `string`. */
  #hasUndeclaredId(document: StoredDocument): boolean {
    if (!isDocument(idOf(document))) return false;
    return (this.#hasImpliedStringIds ??= hasImpliedStringIds(this.entry));
  }

  async #isTooLong(document: StoredDocument | undefined): Promise<boolean> {
    if (document === undefined || document.data.length <= TESTED_BYTES_MAX) return false;
    const walk = new MemberWalk(document.data, this.rules.names);
    let bytes = 0;
    while (await walk.findInTurns(this.#means.turns)) bytes += walk.to - walk.from;
    return bytes > TESTED_BYTES_MAX;
  }

  /** Reads long lookups, so it must not be called within `withMembers`. */
  async #testsFor(documents: readonly (StoredDocument | undefined)[]): Promise<Tests> {
    const binding = await this.bindings.forDocuments(documents);
    if (this.#tests?.binding !== binding)
      this.#tests = { binding, sliced: new SlicedFilter(this.#means.turns), bound: new Map() };
    return this.#tests;
  }

  /**
   * `{ team: { $in: "$$teams" } }` also matches `team: [own, foreign]`. A caller could thereby put a document before another
   * team, or make itself a member there. So each value that a write adds must fit the condition by itself.
   */
  async #foreignValue(
    { name, clauses }: Rule,
    binding: Binding,
    old: AnyDocument | undefined,
    members: AnyDocument,
  ): Promise<string | undefined> {
    const refuses = foreignValueTest(old, members);
    for (const { text, filter } of clauses!) {
      if (filter.boundedPaths.every((path) => valuesAt(members, path).length < 2)) continue;
      if (
        !(await new SlicedFilter(this.#means.turns).matches(
          filter.bind({ ...binding, refuses }),
          members,
        ))
      )
        return (
          `the condition ${text} of the "${name}" rule is not met by every new array element; ` +
          "if one matching element is enough, use $elemMatch in the rule"
        );
    }
    return undefined;
  }

  async #withMembers<T>(
    document: StoredDocument,
    use: (members: AnyDocument) => Promise<T>,
  ): Promise<T> {
    return withMembers(document, this.rules.names, this.#means, use);
  }
}

/** What the tests of single documents share. A query needs none of it. */
interface Tests {
  readonly binding: Binding;
  readonly sliced: SlicedFilter;
  readonly bound: Map<Clause, FilterNode>;
}

/** Names the first clause of a rule that a document fails; `undefined` if there is none. */
async function failureOf(
  { name, clauses, isFalse }: Rule,
  { binding, sliced, bound }: Tests,
  members: AnyDocument,
): Promise<string | undefined> {
  if (isFalse) return `the "${name}" rule is false`;
  if (clauses === undefined) return `there is no "${name}" rule`;
  for (const clause of clauses) {
    if (!bound.has(clause)) bound.set(clause, clause.filter.bind(binding));
    if (!(await sliced.matches(bound.get(clause)!, members)))
      return `the condition ${clause.text} of the "${name}" rule is not met`;
  }
  return undefined;
}

/** Makes a `Binding.refuses` that fails a condition unless each value that a write adds meets it. */
function foreignValueTest(
  old: AnyDocument | undefined,
  members: AnyDocument,
): NonNullable<Binding["refuses"]> {
  return (path, test) => {
    const added = valuesAt(members, path);
    if (added.length < 2) return false;
    // Equality with a whole array allows the elements of that array.
    const listed = test.type === "compare" && isArray(test.value) ? test.value : [];
    const values = [...valuesAt(old, path), ...listed].filter((value) => value !== undefined);
    const known = { type: "in", values, expressions: [] } as const;
    const filters = [test, known].map((each) => ({ type: "element", test: each }) as const);
    const isAllowed = compileFilter({ type: "or", filters }) as ValueQuestion;
    return !added.every((value) => value === undefined || isAllowed(value));
  };
}

function adviceToTest(path: string): string {
  return `add a condition such as {${quote(path)}:{"$exists":true}} to the "insert" rule`;
}

/** The elements that a filter finds at a path. `undefined` stands for a missing field or an empty array, which can match too. */
function valuesAt(members: AnyDocument | undefined, path: string): (DocumentValue | undefined)[] {
  const found: (DocumentValue | undefined)[] = [];
  const collect: ValueQuestion = (value) => {
    if (!isArray(value)) found.push(value);
    else if (value.length === 0) found.push(undefined);
    else for (const element of value) found.push(element);
    return false;
  };
  if (members !== undefined)
    compilePath({ text: path, names: path.split(".") }, collect, "whole")(members);
  return found;
}

/** The value at a path, or the first array on the way there, with its depth. It is empty if there is neither. */
function reached(members: AnyDocument, { names }: DocumentPath): DocumentValue {
  let value: DocumentValue | undefined = members;
  for (const [depth, name] of names.entries()) {
    if (Array.isArray(value)) return [depth, value];
    value = isDocument(value) ? memberOf(value, name) : undefined;
  }
  return value === undefined ? [] : [names.length, value];
}
