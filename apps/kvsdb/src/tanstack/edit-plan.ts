/**
 * A plan for building a document from literal values and from parts of the stored one, and the pipeline that executes it.
 *
 * The plan travels as data, and one fixed expression interprets it. An expression for each value would exceed the database's
 * limits on size and depth as soon as somebody sorts a long list. Expressions cannot recurse, so the tree is evaluated level
 * by level, from its leaves up.
 */

import { isFields } from "./draft-values.ts";

/** Names, positions and ranges of arrays, from the root of the stored document. */
export type Path = readonly (string | number | { readonly from: number; readonly count: number })[];

export type Plan =
  | { readonly type: "literal"; readonly row: unknown }
  /** The stored value if it equals `row` or one of the other `forms`, and otherwise `row`. */
  | {
      readonly type: "kept";
      readonly path: Path;
      readonly row: unknown;
      readonly forms?: readonly unknown[];
    }
  | { readonly type: "array"; readonly parts: readonly Plan[] }
  /** The arrays of its parts, one after the other. */
  | { readonly type: "joined"; readonly parts: readonly Plan[] }
  | { readonly type: "object"; readonly names: readonly string[]; readonly parts: readonly Plan[] }
  /** The stored object with these fields set and removed. Any other stored value counts as an empty object. */
  | {
      readonly type: "merged";
      readonly path: Path;
      readonly names: readonly string[];
      readonly parts: readonly Plan[];
      readonly removed: readonly string[];
    };

/** An expression has at most 20,000 values. So the plan is collected in a temporary field, by stages of about this many. */
export const STAGE_VALUES = 5000;
const PLAN_FIELD = "_kvsEditPlan";

export function pipelineOf(root: Plan & { readonly type: "merged" }): object[] {
  const nodes: object[] = [];
  const levels: { readonly from: number; readonly count: number }[] = [];
  let plans: Plan[] = [{ ...root, removed: [...root.removed, PLAN_FIELD] }];
  while (plans.length > 0) {
    levels.unshift({ from: nodes.length, count: plans.length });
    const below: Plan[] = [];
    for (const plan of plans) {
      const { parts = [], ...node } = plan as Plan & { readonly parts?: readonly Plan[] };
      nodes.push(parts.length === 0 ? node : { ...node, from: below.length, count: parts.length });
      for (const part of parts) below.push(part);
    }
    plans = below;
  }
  const stages = chunksOf(nodes).map((chunk, at) => ({
    $set: {
      [PLAN_FIELD]: { $concatArrays: [at === 0 ? [] : `$${PLAN_FIELD}`, { $literal: chunk }] },
    },
  }));
  const input = { $slice: [`$${PLAN_FIELD}`, "$$this.from", "$$this.count"] };
  const level = { $map: { input, as: "node", in: NODE_VALUE } };
  const values = { $reduce: { input: { $literal: levels }, initialValue: [], in: level } };
  return [...stages, { $replaceWith: { $first: values } }];
}

function chunksOf(nodes: readonly object[]): object[][] {
  const chunks: object[][] = [];
  let values = Infinity;
  for (const node of nodes) {
    if (values > STAGE_VALUES) {
      chunks.push([]);
      values = 0;
    }
    chunks.at(-1)!.push(node);
    values += countValues(node);
  }
  return chunks;
}

export function countValues(value: unknown): number {
  if (!Array.isArray(value) && !isFields(value)) return 1;
  return Object.values(value).reduce((sum: number, item) => sum + countValues(item), 1);
}

const isObject = (value: string): object => ({ $eq: [{ $type: value }, "object"] });
const hasType = (type: Plan["type"]): object => ({ $eq: ["$$node.type", type] });

/** One step along a path. It gives null where somebody else has stored another kind of value. */
const STEP = {
  $switch: {
    branches: [
      branch(
        { $and: [isObject("$$value"), { $eq: [{ $type: "$$this" }, "string"] }] },
        { $getField: { field: "$$this", input: "$$value" } },
      ),
      branch({ $not: [{ $isArray: "$$value" }] }, null),
      branch({ $isNumber: "$$this" }, { $arrayElemAt: ["$$value", "$$this"] }),
      branch(isObject("$$this"), { $slice: ["$$value", "$$this.from", "$$this.count"] }),
    ],
    default: null,
  },
};

/** `$$value` holds the values of the level below. */
const PARTS = {
  $cond: [{ $gt: ["$$node.count", 0] }, { $slice: ["$$value", "$$node.from", "$$node.count"] }, []],
};
const FIELDS = { $arrayToObject: { $zip: { inputs: ["$$node.names", PARTS] } } };
const IS_KEPT = {
  $or: [
    { $eq: ["$$stored", "$$node.row"] },
    { $in: ["$$stored", { $ifNull: ["$$node.forms", []] }] },
  ],
};
const REMAINING = {
  $arrayToObject: {
    $filter: {
      input: { $cond: [isObject("$$stored"), { $objectToArray: "$$stored" }, []] },
      cond: { $not: [{ $in: ["$$this.k", "$$node.removed"] }] },
    },
  },
};

const NODE_VALUE = {
  $let: {
    vars: { stored: { $reduce: { input: "$$node.path", initialValue: "$$ROOT", in: STEP } } },
    in: {
      $switch: {
        branches: [
          branch(hasType("array"), PARTS),
          branch(hasType("joined"), {
            $reduce: {
              input: PARTS,
              initialValue: [],
              in: { $concatArrays: ["$$value", "$$this"] },
            },
          }),
          branch(hasType("object"), FIELDS),
          branch(hasType("merged"), { $mergeObjects: [REMAINING, FIELDS] }),
          branch({ $and: [hasType("kept"), IS_KEPT] }, "$$stored"),
        ],
        default: "$$node.row",
      },
    },
  },
};

function branch(condition: object, value: unknown): object {
  // oxlint-disable-next-line unicorn/no-thenable -- The query language names it so.
  return { case: condition, then: value };
}
