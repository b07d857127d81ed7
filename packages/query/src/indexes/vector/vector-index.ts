/** A compiled vector index. Each of its vector fields has lists of its own. */
import { type DocumentValue, MemberNames } from "@kvs/codec";
import { VectorMemory } from "@kvs/vector";
import { fieldsOf } from "../../language/filter/filter-node.ts";
import { showValue } from "../../language/show-value.ts";
import { refused } from "../index-keys.ts";
import type { Index, IndexBase } from "../index-kind.ts";
import { indexedMembers } from "../indexed-members.ts";
import type { PackedWrite, Packing, Shared } from "../packed/packing.ts";
import { checkField } from "./check-field.ts";
import { FieldIndex, type IndexSettings } from "./field-index.ts";
import { FilterValues } from "./filter-values.ts";
import { bytesOfEntry } from "./vector-block.ts";
import { RECALL_DEFAULT, type VectorField, compileFields } from "./vector-definition.ts";
import { VectorReader } from "./vector-reader.ts";
import type { ListEntry } from "./vector-rows.ts";

/** What a search needs of a pending document: its entry in each vector field. */
export type PendingEntries = readonly (ListEntry | undefined)[];

export interface VectorIndex extends Index {
  readonly packed: Packing<PendingEntries>;
  readonly vectors: readonly VectorField[];
  readonly settings: IndexSettings;
  /** One for each of `vectors`. The first call in an engine loads the WebAssembly. */
  fieldIndexes(shared: Shared): readonly FieldIndex[];
}

/** A slice spreads over all lists, and a larger one fills their blocks with fewer writes. */
const SLICE = { documents: 8192, bytes: 16 << 20, recordBytes: 8 << 20 } as const;
/** The objects and views of an entry. */
const ENTRY_OVERHEAD_BYTES = 320;

export function compileVectorIndex(base: IndexBase): VectorIndex {
  const { vectors, filters } = compileFields(base.definition.definition as DocumentValue);
  const settings: IndexSettings = {
    space: base.space,
    recall: base.definition.recall ?? RECALL_DEFAULT,
    filterValues: new FilterValues(filters),
    admits: admissionBy(base),
  };
  let made: readonly FieldIndex[] | undefined;
  const fieldIndexes = (shared: Shared): readonly FieldIndex[] =>
    (made ??= vectors.map((field) => {
      const memory = shared.caches.of("vectors", (cacheBytes) => new VectorMemory({ cacheBytes }));
      return new FieldIndex(memory, settings, field, shared);
    }));
  const paths = [...vectors.map(({ path }) => path), ...filters];
  const layout = { ...base, fields: [], isSparse: false };
  const readers = vectors.map((field) => new VectorReader(field));
  return {
    ...layout,
    members: new Set(paths.map(({ names }) => names[0]!)),
    planner: undefined,
    entries: () => [],
    vectors,
    settings,
    fieldIndexes,
    packed: {
      ...packingOf(vectors, settings, fieldIndexes),
      validate(members, { data }) {
        for (const [at, reader] of readers.entries()) {
          const found = reader.readField(data);
          if (typeof found === "string")
            throw refused(layout, members, `${showValue(vectors[at]!.path.text)} ${found}`, 2);
        }
      },
    },
  };
}

function admissionBy({ partial }: IndexBase): IndexSettings["admits"] {
  if (partial === undefined) return () => true;
  const fields = fieldsOf(partial.filter);
  const names = fields === "all" ? fields : new MemberNames(fields);
  return (document) => partial.matches(indexedMembers(document, names));
}

function packingOf(
  vectors: readonly VectorField[],
  settings: IndexSettings,
  fieldIndexes: VectorIndex["fieldIndexes"],
): Packing<PendingEntries> {
  const dimensions = vectors.reduce((sum, field) => sum + field.dimensions, 0);
  return {
    slice: {
      documents: Math.min(SLICE.documents, Math.ceil(SLICE.recordBytes / dimensions)),
      bytes: SLICE.bytes,
    },
    readsBytes: true,
    derive({ idKey, stored }, _turns, shared) {
      const entries = fieldIndexes(shared).map((field) => field.entryOf(idKey, stored.data));
      return entries.some((entry) => entry !== undefined) ? entries : undefined;
    },
    sizeOf: (entries) =>
      entries.reduce(
        (sum, each) => sum + (each ? bytesOfEntry(each) + ENTRY_OVERHEAD_BYTES : 0),
        0,
      ),
    async pack(context, documents) {
      const writes: PackedWrite[][] = [];
      for (const field of fieldIndexes(context.shared))
        writes.push(await field.pack(context, documents));
      return writes.flat();
    },
    async maintain(context) {
      // The steps of all fields together might not fit one commit. They take turns to be the first.
      const fields = fieldIndexes(context.shared);
      const first = context.random.below(fields.length);
      for (const field of [...fields.slice(first), ...fields.slice(0, first)]) {
        const writes = await field.maintain(context);
        if (writes !== undefined) return writes;
      }
      return undefined;
    },
    async check(context) {
      const memory = new VectorMemory();
      let entryCount = 0;
      for (const field of vectors) {
        const result = await checkField(new FieldIndex(memory, settings, field), context);
        entryCount += result.entryCount;
        if (result.problem !== undefined) return { entryCount, problem: result.problem };
      }
      return { entryCount, problem: undefined };
    },
  };
}
