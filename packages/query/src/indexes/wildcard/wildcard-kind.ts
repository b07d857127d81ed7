import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import type { Index, IndexBase, IndexKind } from "../index-kind.ts";
import { checkWildcardDefinition, refuseProjection } from "./wildcard-definition.ts";
import { wildcardEntries } from "./wildcard-entries.ts";
import { WildcardPlanner } from "./wildcard-planner.ts";
import { wildcardLayout } from "./wildcard-rows.ts";

/**
 * The wildcard index: an entry for each value at each path of a document. The entries of one path serve a query as a sparse
 * index of that path would. wildcard-rows.ts describes them.
 */
export const WILDCARD_KIND: IndexKind = {
  name: "wildcard",
  syntax: INDEX_SYNTAX.wildcard,
  inheritsCollation: true,
  isOnePerCollection: false,
  isPattern: INDEX_SYNTAX.wildcard.hasField,
  check: checkWildcardDefinition,
  refuseOwnOptions: refuseProjection,
  compile,
};

function compile(base: IndexBase): Index {
  const layout = wildcardLayout(base);
  const { fields, selection } = layout;
  const ordinary = fields.toSpliced(layout.pathField, 2).map(({ path }) => path.names[0]!);
  return {
    ...layout,
    members: selection.isIndexed ? "all" : new Set([...ordinary, ...selection.members.keys()]),
    sources: { paths: "each", wholeMembers: new Set(ordinary) },
    planner: new WildcardPlanner(layout),
    entries: wildcardEntries(layout),
  };
}
