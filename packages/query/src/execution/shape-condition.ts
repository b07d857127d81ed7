import { MemberNames, MemberWalk, type Turns, isEncodedObject } from "@kvs/codec/internal";
import { inTurns } from "@kvs/env/internal";
import { relatesInSlices } from "@kvs/geo";
import { parsePath } from "../language/document-path.ts";
import { type FilterNode, type GeoTest } from "../language/filter/filter-node.ts";
import { regionOf } from "../language/filter/geo-test.ts";
import { type Decoding } from "../language/stored-members.ts";
import { type CollectionView } from "../plans/collection-view.ts";
import { type DocumentSearch } from "../plans/document-search.ts";
import { conditionsOf } from "../plans/field-bounds.ts";
import { type QueryPlan, namesOf } from "../plans/query-plan.ts";

/** A shape of fewer bytes, about 1,700 positions, is read again for each query. */
const LARGE_SHAPE_BYTES: number = 32 << 10;

/** Some conditions of a query, the sort whose key follows them, and the members that both read. */
export type FilterPart = Pick<QueryPlan, "filter" | "sort" | "names">;

/** A condition on an indexed shape that every match must meet. For a large shape, the `ShapeCache` answers it apart from the others. */
export class ShapeCondition {
  /** The other conditions keep their order, because one may fail on a document that an earlier one excludes. */
  readonly others: { readonly before: FilterPart; readonly after: FilterPart };
  readonly #path: readonly MemberNames[];
  readonly #test: GeoTest;
  readonly #view: CollectionView;

  private constructor(
    path: string,
    test: GeoTest,
    view: CollectionView,
    others: ShapeCondition["others"],
  ) {
    this.others = others;
    this.#path = parsePath(path).names.map((name) => new MemberNames(new Set([name])));
    this.#test = test;
    this.#view = view;
  }

  /** The first such condition of a query, if it has one and does not decode whole documents anyway. */
  static of(
    plan: QueryPlan,
    { view, validShapePaths }: DocumentSearch,
  ): ShapeCondition | undefined {
    if (view === undefined || plan.decoding === "whole" || validShapePaths.length === 0)
      return undefined;
    const conditions = conditionsOf(plan.filter);
    for (const [at, node] of conditions.entries()) {
      if (node.type !== "field" || node.test.type !== "geo" || !validShapePaths.includes(node.path))
        continue;
      const before = partOf(conditions.slice(0, at), []);
      const after = partOf(conditions.slice(at + 1), plan.sort);
      return new ShapeCondition(node.path, node.test, view, { before, after });
    }
    return undefined;
  }

  /** The encoded value at the path, if it is one large object. A path through an array may reach several values. */
  async largeShapeIn(document: Uint8Array, turns: Turns): Promise<Uint8Array | undefined> {
    let value = document;
    for (const name of this.#path) {
      const walk = new MemberWalk(value, name);
      if (!(await walk.findInTurns(turns))) return undefined;
      value = value.subarray(walk.from, walk.to);
      if (value.length < LARGE_SHAPE_BYTES || !isEncodedObject(value)) return undefined;
    }
    return value;
  }

  /** @param bytes From `largeShapeIn`. */
  holds(bytes: Uint8Array, means: Decoding): Promise<boolean> {
    const [test, { catalogs, space }] = [this.#test, this.#view];
    const stored = { bytes, shared: catalogs.sharedFor(space) };
    return catalogs.shapes.ask(stored, means, async (shape) =>
      inTurns(relatesInSlices(shape, test.relation, regionOf(test)), means.turns),
    );
  }
}

function partOf(filters: readonly FilterNode[], sort: QueryPlan["sort"]): FilterPart {
  const filter: FilterNode = { type: "and", filters };
  return { filter, sort, names: namesOf(filter, sort) };
}
