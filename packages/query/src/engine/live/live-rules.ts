/** What the rules of a collection mean for the live queries of one caller. group-poll.ts has the invariants. */
import {
  type DocumentValue,
  type Turns,
  encodeDocument,
  memberOf,
  toHex,
} from "@kvs/codec/internal";
import { type Clock } from "@kvs/env";
import {
  type Claims,
  QUERY_LIMITS,
  type QueryFields,
  type RequestContext,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { sha256 } from "@noble/hashes/sha2.js";
import { type CollectionResolver } from "../../execution/collection-resolver.ts";
import { type RuledCollection } from "../../execution/ruled-collection.ts";
import { RuleReader } from "../../execution/ruling.ts";
import { catalogKey } from "../../indexes/catalog.ts";
import { listKey } from "../../indexes/space-list.ts";
import { type FilterNode } from "../../language/filter/filter-node.ts";
import { type RowView, sharedView } from "../../rows/row-access.ts";
import { queryPlan } from "../rules/request-filters.ts";
import { textOfBytes } from "./query-dispatch.ts";

/**
 * For live queries, `$$NOW` advances in steps of this length. Callers with equal rules then still
 * share a query, which runs once in each step.
 */
export const TIME_STEP_MS = 10_000;

/** What a caller may read of a collection at one version, and what that depends on. */
export interface Admission {
  /** Two admissions of one caller with the same key are equal. */
  readonly key: string;
  readonly rule: LiveRule;
  /** The last commit that has changed the collection's name or catalog, and so perhaps its rules. */
  readonly rulesTs: Timestamp;
  /** The value of `$$NOW`, or `undefined` if the rule does not depend on the time. */
  readonly nowMs: number | undefined;
  /** The result of such a query changes whenever the values of its lookup do. */
  readonly lookups: readonly (QueryFields & { readonly rule: LiveRule })[];
}

/** A filter that narrows a live query. */
export interface LiveRule {
  readonly filter: FilterNode;
  /** Equal filters have the same key, and no key begins with another. */
  readonly key: string;
}

/** Finds the admissions of one caller's queries at one snapshot. */
export class Admissions {
  readonly #database: string;
  readonly #view: RowView;
  readonly #claims: Claims;
  readonly #nowMs: number;
  readonly #turns: Turns;
  readonly #reader: RuleReader;
  readonly #collections = new Map<string, RuledCollection>();
  /** All queries of a collection have the same admission, unless a lookup is long. */
  readonly #known = new Map<RuledCollection, Admission>();

  /** @param context It has claims. @param nowMs As `liveTimeMs` gives it. */
  constructor(resolver: CollectionResolver, view: RowView, context: RequestContext, nowMs: number) {
    this.#database = resolver.database;
    this.#view = view;
    this.#claims = context.claims!;
    this.#nowMs = nowMs;
    this.#turns = resolver.rows.budget;
    this.#reader = new RuleReader(resolver, sharedView(view), context, nowMs);
  }

  /** @throws {KvsError} as `RuleReader.resolve` and `RuleReader.forQueries`. */
  async of({ collection, query }: QueryFields): Promise<Admission> {
    const resolved =
      this.#collections.get(collection) ??
      (await this.#reader.resolve(collection, this.#claims, "read"));
    this.#collections.set(collection, resolved);
    const ruled = await this.#reader.forQueries(resolved, async () => [
      { filter: (await queryPlan(query, this.#turns)).filter },
    ]);
    const admission = this.#known.get(ruled) ?? (await this.#admissionTo(ruled));
    this.#known.set(ruled, admission);
    return admission;
  }

  async #admissionTo(ruled: RuledCollection): Promise<Admission> {
    const name = await this.#view.read(listKey(this.#database, "collection", ruled.name));
    const catalog = await this.#view.read(catalogKey(ruled.space));
    const rulesTs = Math.max(name!.version, catalog!.version);
    const lookups = ruled.dependencies.map(({ from, filter, field }) => ({
      collection: from,
      // With this sort, the query can place each document without another run.
      query: { sort: { _id: 1 }, projection: { [field.names[0]!]: 1 } } as const,
      rule: ruleOf(filter),
    }));
    const rule = ruleOf(ruled.plan.filter);
    const key = `${rulesTs}${rule.key}${lookups.map((lookup) => lookup.rule.key).join("")}`;
    return { key, rule, rulesTs, nowMs: ruled.rules.readsTime ? this.#nowMs : undefined, lookups };
  }
}

/** The value of `$$NOW` for live queries. It is never ahead of the clock. */
export function liveTimeMs(clock: Clock): number {
  return Math.floor(clock.wallMs() / TIME_STEP_MS) * TIME_STEP_MS;
}

/**
 * The token of a ruled caller's position, which fits no other version, subject or queries. The queries stand for all that the
 * rules read of the claims, so a position outlasts the renewal of a JWT.
 *
 * @param secrets The tokens of a query that has a rule, and of its lookups. No caller is told them.
 */
export function sealedToken(secrets: string[], version: Timestamp, claims: Claims): string {
  const sealed = encodeDocument([secrets, version, memberOf(claims, "sub") ?? null]);
  // Half of a digest cannot be extended to that of a longer text.
  return toHex(sha256(sealed).subarray(0, 16));
}

function ruleOf(filter: FilterNode): LiveRule {
  const bytes = encodeDocument(filter as DocumentValue, QUERY_LIMITS);
  return { filter, key: `(${bytes.length})${textOfBytes(bytes)}` };
}
