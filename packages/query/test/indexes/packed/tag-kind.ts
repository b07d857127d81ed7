/**
 * The smallest packed kind, whose steps a test can count, hold up and fail. It takes the index `{tag: 1}`, and answers
 * `{$text: {$search: tag}}` with the documents that have this tag.
 *
 *   01 tag 00 id key → nothing      02 id key → tag      03 → nothing, from a packing until `maintain` has run
 */
import { compareBytes, decodeUtf8, encodeUtf8, memberOf } from "@kvs/codec/internal";
import { afterAll, beforeAll, beforeEach } from "vitest";
import { refused } from "../../../src/indexes/index-keys.ts";
import type { IndexKind, IndexSearch } from "../../../src/indexes/index-kind.ts";
import { INDEX_KINDS } from "../../../src/indexes/index-kinds.ts";
import {
  type PackedIndex,
  type PackedQuery,
  type PackedView,
  openPacked,
} from "../../../src/indexes/packed/packed-view.ts";
import type { PackContext, PackedWrite, Packing } from "../../../src/indexes/packed/packing.ts";
import type { StoredDocument } from "../../../src/language/sort/sorted-runs.ts";
import { collect } from "../../fixture.ts";

/** The documents of one packing. */
export const SLICE = 10;

interface Probe {
  derived: number;
  maintained: number;
  /** The number of documents in each call of `pack`. */
  packed: number[];
  beforePack: ((context: PackContext) => Promise<void>) | undefined;
  /** What searches add to their query. */
  query: Partial<PackedQuery>;
  /** The index as the latest search saw it. */
  opened: PackedView<string> | undefined;
}

/** Lists the kind for the tests of one file. */
export function useTagKind(): Probe {
  const fresh = (): Probe => ({
    derived: 0,
    maintained: 0,
    packed: [],
    beforePack: undefined,
    query: {},
    opened: undefined,
  });
  const probe = fresh();
  const kinds = INDEX_KINDS as IndexKind[];
  beforeAll(() => void kinds.unshift(tagKind(probe)));
  beforeEach(() => void Object.assign(probe, fresh()));
  afterAll(() => void kinds.shift());
  return probe;
}

function tagKind(probe: Probe): IndexKind {
  const kind: IndexKind = {
    name: "tag",
    syntax: { hasField: (path) => path === "tag", orders: [], options: {}, operators: ["$text"] },
    inheritsCollation: false,
    isOnePerCollection: false,
    isPacked: true,
    isPattern: () => false,
    check: (key) => ({ key }),
    compile: (base) => {
      const layout = { ...base, fields: [], isSparse: false };
      const validate: NonNullable<Packing["validate"]> = (members) => {
        if (typeof memberOf(members, "tag") === "number")
          throw refused(layout, members, "a number is no tag", 2);
      };
      const packed = { ...packing(probe), validate };
      return {
        ...layout,
        members: new Set(["tag"]),
        planner: undefined,
        entries: () => [],
        packed,
      };
    },
    parseOperator: (_operator, operand) =>
      search(kind, probe, memberOf(operand as never, "$search") as string),
  };
  return kind;
}

/** The memory that some tags claim to take while they are pending. */
const SIZES = new Map([
  ["large", 50 << 20],
  ["medium", 2 << 20],
]);
const DIRTY = Uint8Array.of(3);
const NOTHING = new Uint8Array(0);
const entryKey = (tag: Uint8Array, idKey: Uint8Array) => Uint8Array.of(1, ...tag, 0, ...idKey);
const tagKey = (idKey: Uint8Array) => Uint8Array.of(2, ...idKey);

function packing(probe: Probe): Packing<string> {
  return {
    slice: { documents: SLICE, bytes: 1 << 20 },
    derive: ({ members }) => {
      probe.derived++;
      return memberOf(members, "tag") as string | undefined;
    },
    sizeOf: (tag) => SIZES.get(tag) ?? tag.length,
    async pack(context, documents) {
      await probe.beforePack?.(context);
      probe.packed.push(documents.length);
      const writes: PackedWrite[] = [{ type: "put", key: DIRTY, value: NOTHING }];
      for (const { idKey, members } of documents) {
        const old = await context.rows.read(tagKey(idKey));
        if (old !== undefined)
          writes.push(
            { type: "delete", key: entryKey(old.value, idKey) },
            { type: "delete", key: tagKey(idKey) },
          );
        const tag = members && memberOf(members, "tag");
        if (typeof tag !== "string") continue;
        const value = encodeUtf8(tag);
        writes.push(
          { type: "put", key: entryKey(value, idKey), value: NOTHING },
          { type: "put", key: tagKey(idKey), value },
        );
      }
      return writes;
    },
    async maintain({ rows }) {
      probe.maintained++;
      return (await rows.read(DIRTY)) && [{ type: "delete", key: DIRTY }];
    },
    async check(context) {
      const stored = (
        await collect(context.rows.scan({ gte: Uint8Array.of(2), lt: DIRTY }))
      ).flat();
      const held = stored.filter(({ key }) => !context.isPending(key.subarray(1)));
      const wanted = (await collect(context.documents()))
        .flat()
        .flatMap(({ members }) => memberOf(members, "tag") ?? []);
      const isSame =
        JSON.stringify(wanted) === JSON.stringify(held.map(({ value }) => decodeUtf8(value)));
      return { entryCount: stored.length, problem: isSame ? undefined : "has other tags" };
    },
  };
}

function search(kind: IndexKind, probe: Probe, tag: string): IndexSearch {
  const missingIndex = () => new Error("there is no index of tags");
  return {
    kind,
    operator: "$text",
    filter: { $text: tag },
    lastMeta: {},
    prepareMeta: () => undefined,
    missingIndex,
    matching: async (documents) => [...documents],
    async accessPath(view, _query, turns) {
      const index = (await view.catalog()).visible.find((each) => each.kind === kind);
      if (index === undefined) throw missingIndex();
      const opened = await openPacked(view, index as PackedIndex<string>, {
        turns,
        matches: (members) => memberOf(members, "tag") === tag,
        ...probe.query,
      });
      probe.opened = opened;
      const gte = entryKey(encodeUtf8(tag), NOTHING);
      const rows = (
        await collect(opened.rows.scan({ gte, lt: Uint8Array.of(...gte, 0xff) }))
      ).flat();
      const idKeys = [
        ...rows
          .map(({ key }) => key.subarray(gte.length))
          .filter((idKey) => !opened.pending.has(idKey)),
        ...opened.pending.documents
          .filter(({ derived }) => derived === tag)
          .map(({ idKey }) => idKey),
      ];
      const documents: StoredDocument[] = [];
      for (const idKey of idKeys.toSorted(compareBytes))
        documents.push((await opened.documentOf(idKey))!);
      const steps = [{ documents, isDecided: false }];
      const reader = {
        counted: 0,
        heldBytes: 0,
        isAtEnd: false,
        isScanning: false,
        close: () => undefined,
        next: () => steps.pop(),
      };
      return { isSorted: false, isScan: false, plans: [], open: () => reader } as never;
    },
  };
}
