import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import { parsePath } from "../../language/document-path.ts";
import { plannedIndex } from "../../plans/index-plan.ts";
import type { Index, IndexBase, IndexField, IndexKind } from "../index-kind.ts";
import { encodedFields } from "./encoded-fields.ts";
import { orderedEntries, orderedSources } from "./ordered-entries.ts";
import { OrderedPlanner } from "./ordered-planner.ts";

/** The ordinary index: the values of its fields in their order, or the hash of one. It serves filters, sorts and groups. */
export const ORDERED_KIND: IndexKind = {
  name: "ordered",
  syntax: INDEX_SYNTAX.ordered,
  inheritsCollation: true,
  isOnePerCollection: false,
  isPattern: () => false,
  check: (key) => ({ key }),
  compile,
};

function compile(base: IndexBase): Index {
  const { key, sparse = false } = base.definition;
  const fields = key.map(([path, order]) => ({ path: parsePath(path), order }) as IndexField);
  const layout = { ...base, fields, isSparse: sparse };
  return {
    ...layout,
    members: new Set(fields.map(({ path }) => path.names[0]!)),
    sources: orderedSources(layout),
    planner: new OrderedPlanner(key, plannedIndex(layout)),
    entries: orderedEntries(layout),
    writeFields: encodedFields(layout),
  };
}
