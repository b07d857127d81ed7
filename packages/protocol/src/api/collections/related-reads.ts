/**
 * The option `with` of `find` and `findOne`. The query and its relations go to the database as one
 * pipeline, which query's relation-stages.ts describes. The joins return arrays, from which the
 * client takes the document of a relation to one.
 */
import { closestName, quote } from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import type { FoundDocument } from "../../data/encoded.ts";
import { type FindQuery, givenMembers, plainLimit, sortPairs } from "../../data/query-spelling.ts";
import {
  type Batches,
  type CallerContext,
  type Executor,
  OpenBatches,
} from "../../executors/executor.ts";
import { FIND_STAGE, PROJECT_RELATED_STAGE, aggregateRequest } from "../../requests/aggregate.ts";
import { checkMember, queryDocument } from "../../requests/query-document.ts";
import type { DataRequest } from "../../requests/requests.ts";
import type { DatabaseDefinition, RelationDefinition } from "../typed/definition.ts";
import { type RestoreLongs, changedBatches } from "./declared-longs.ts";

/** What a typed handle knows about its collections. */
export interface RelationSource {
  readonly collections: DatabaseDefinition["collections"];
  readonly longsOf: (collection: string) => RestoreLongs | undefined;
}

interface NamedRelation extends RelationDefinition {
  readonly name: string;
  /** Its place in the query, for messages. */
  readonly at: string;
}

interface RelatedOptions extends Pick<
  FindQuery,
  "filter" | "projection" | "sort" | "skip" | "limit"
> {
  readonly with?: unknown;
}

const RELATED_OPTIONS: KnownOptions<RelatedOptions> = new KnownOptions('a relation in "with"', {
  filter: true,
  projection: true,
  sort: true,
  skip: true,
  limit: true,
  with: true,
});

/** A value of `with`, resolved against the definition. A typed handle passes it on in place of that value. */
export class RelatedReads {
  readonly #longs: RestoreLongs | undefined;
  readonly #relations: (NamedRelation & { isOne: boolean; nested: RelatedReads })[] = [];
  readonly #lookups: object[] = [];

  /** @param at The place of `given` in the query, for messages. @throws {KvsError} `BAD_OPTION`, `QUERY_…`. */
  constructor(source: RelationSource, collection: string, given: unknown = {}, at = "with") {
    if (given === null || typeof given !== "object" || Array.isArray(given)) {
      const message = `"${at}" must be an object such as {customer: true}, but got ${describeGiven(given)}`;
      throw badArgument("with", message);
    }
    const { relations = {} } = source.collections[collection]!;
    this.#longs = source.longsOf(collection);
    for (const [name, value] of Object.entries(given)) {
      if (!Object.hasOwn(relations, name)) throw unknownRelation(collection, name, relations);
      if (value === false || value === undefined) continue;
      const options = RELATED_OPTIONS.read(value === true ? {} : (value as RelatedOptions));
      this.#add(source, { name, at: `${at}.${name}`, ...relations[name] }, options);
    }
  }

  #add(source: RelationSource, relation: NamedRelation, options: RelatedOptions): void {
    const { name, at, one, many, localField = "_id", foreignField = "_id" } = relation;
    const from = (one ?? many)!;
    const isOne = one !== undefined;
    const nested = new RelatedReads(source, from, options.with, `${at}.with`);
    const pipeline = [
      ...selectionOf(isOne ? { ...options, limit: 1 } : options, at),
      ...nested.#lookups,
      ...projectionOf(options.projection, nested.isEmpty),
    ];
    nested.#refusePathsInto(options);
    this.#lookups.push({ $lookup: { from, localField, foreignField, as: name, pipeline } });
    this.#relations.push({ ...relation, isOne, nested });
  }

  /**
   * A filter and a sort see only the stored document, and a projection keeps related documents
   * whole. Each would ignore a path into a relation.
   */
  #refusePathsInto({ filter, sort, projection }: RelatedOptions): void {
    if (this.isEmpty) return;
    const selecting = [...pathsOfFilter(filter), ...sortPairs(sort ?? {}).map(([path]) => path)];
    const projected = Array.isArray(projection)
      ? projection.map((path) => [String(path), true] as const)
      : (givenMembers(projection) ?? []);
    for (const { name, at, localField = "_id" } of this.#relations) {
      const isInside = (path: string): boolean => `${path}.`.startsWith(`${name}.`);
      // A relation may replace the stored field that has its key.
      const selected = isInside(localField) ? undefined : selecting.find(isInside);
      if (selected !== undefined) {
        const message =
          `a filter or sort must not use ${quote(selected)}, because ${quote(name)} is a relation; ` +
          `select the related documents in "${at}", or use a pipeline with $lookup`;
        throw badArgument("with", message);
      }
      const [shaped] =
        projected.find(
          ([path, value]) => isInside(path) && !(path === name && isIncluded(value)),
        ) ?? [];
      if (shaped !== undefined) {
        const message =
          `a projection must not change ${quote(shaped)}, because ${quote(name)} is a relation; ` +
          `pass a projection in "${at}", as in {with: {${name}: {projection: {…}}}}`;
        throw badArgument("with", message);
      }
    }
  }

  get isEmpty(): boolean {
    return this.#relations.length === 0;
  }

  /** Returns an executor that adds the related documents to the results of `find` and `page`. */
  over(inner: Executor): Executor {
    const execute = (request: DataRequest, context: CallerContext): unknown => {
      if (request.type !== "find" && request.type !== "page")
        return inner.execute(request, context);
      const query = request.query as FindQuery;
      const members = Object.entries(queryDocument(query)).filter(([, each]) => each !== undefined);
      this.#refusePathsInto(query);
      const isPage = request.type === "page";
      const operand = { ...Object.fromEntries(members), isPage, pipeline: this.#lookups };
      const { maxTimeMS = 0 } = query;
      const pipeline = [{ [FIND_STAGE]: operand }];
      const sent = aggregateRequest(request.collection, { pipeline, maxTimeMS });
      const found = new OpenBatches(inner.execute(sent, context) as Batches<FoundDocument>);
      return changedBatches(found, (whole) => this.#finish(whole, context.decodes === true));
    };
    return { execute } as Executor;
  }

  /** @param document A `Map` only in an exact read, which needs no conversion of longs. */
  #finish(document: object, restoresLongs: boolean): void {
    const members = document as Record<string, unknown>;
    if (restoresLongs) this.#longs?.(document);
    for (const { name, isOne, nested } of this.#relations) {
      const related: unknown = document instanceof Map ? document.get(name) : members[name];
      if (!Array.isArray(related)) continue; // the token of a page has no relations
      for (const each of related) nested.#finish(each, restoresLongs);
      if (!isOne) continue;
      if (document instanceof Map) document.set(name, related[0]);
      else members[name] = related[0];
    }
  }
}

/** The stages that select the related documents of one document. */
function selectionOf(options: RelatedOptions, at: string): object[] {
  const { filter, sort, skip = 0 } = options;
  for (const name of ["filter", "sort", "projection"] as const)
    checkMember(`${at}.${name}`, options[name]);
  const order = sortPairs(sort ?? {});
  const limit = plainLimit(options.limit);
  const stages: object[] = [];
  if (filter !== undefined) stages.push({ $match: filter });
  if (order.length > 0) stages.push({ $sort: new Map(order) });
  if (skip !== 0) stages.push({ $skip: skip });
  if (limit !== undefined) stages.push({ $limit: limit });
  return stages;
}

/** @param isLeaf Whether the documents have no related documents, which the projection must keep. */
function projectionOf(projection: RelatedOptions["projection"], isLeaf: boolean): object[] {
  if (projection === undefined || projection === null) return [];
  // Flags mean the same in `$project`, with which a join can read many keys at once.
  const values = Object.values(projection);
  const hasOnlyFlags = values.length > 0 && values.every(isFlag);
  return [{ [hasOnlyFlags && isLeaf ? "$project" : PROJECT_RELATED_STAGE]: projection }];
}

/** The paths that a filter tests. The filter must have passed the check of its depth. */
function pathsOfFilter(filter: unknown): string[] {
  return (givenMembers(filter) ?? []).flatMap(([name, value]) => {
    if (name === "$expr") return pathsOfExpression(value);
    if (!name.startsWith("$")) return [name];
    return Array.isArray(value) ? value.flatMap(pathsOfFilter) : [];
  });
}

function pathsOfExpression(expression: unknown): string[] {
  if (typeof expression === "string")
    return expression.startsWith("$") ? [expression.slice(1)] : [];
  if (Array.isArray(expression)) return expression.flatMap(pathsOfExpression);
  return (givenMembers(expression) ?? []).flatMap(([name, operand]) =>
    name === "$literal" ? [] : pathsOfExpression(operand),
  );
}

function isIncluded(value: unknown): boolean {
  return isFlag(value) && Boolean(value);
}

function isFlag(value: unknown): boolean {
  return typeof value === "number" || typeof value === "boolean";
}

function unknownRelation(collection: string, name: string, relations: object): Error {
  const names = Object.keys(relations);
  const nearest = closestName(name, names);
  const advice =
    nearest === undefined ? "declare it in the definition" : `did you mean ${nearest}?`;
  const message = `collection ${quote(collection)} has no relation ${quote(name)}; ${advice}`;
  return badArgument("with", message);
}
