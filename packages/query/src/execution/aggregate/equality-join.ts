/**
 * The shortcut `equality-join`. A `$lookup` whose matches depend only on a key (join-shape.ts) takes
 * them from a table (join-matches.ts), without a pause. So it can pass on the offer of a later stage,
 * and no joined document is built unless it is a result.
 */
import { type AnyDocument, type DocumentValue, decodeExactAt } from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { metaOf, withMeta } from "../../language/document-meta.ts";
import { indexOfName } from "../../language/document-path.ts";
import { type Evaluation, isArray } from "../../language/expression/evaluation.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type SlotSink, feeding } from "../../language/stored/document-sink.ts";
import { EncodedKeys } from "../../language/stored/encoded-keys.ts";
import { valueEnd } from "../../language/stored/encoded-values.ts";
import { Slot, SlotFinder } from "../../language/stored/slots.ts";
import { STEP_WORK, readsStoredBytes } from "../../language/stored/work-limit.ts";
import { elementsAt } from "../distinct.ts";
import type { Offer } from "../query-execution.ts";
import { EncodedPath } from "./encoded-parts.ts";
import { JoinMatches } from "./join-matches.ts";
import { type ForeignSide, type Lookup, shapeOf } from "./join-shape.ts";
import { type MatchTable } from "./match-table.ts";
import { type DecodedStage, passingOn } from "./passing-on.ts";
import { isSelective, narrowOuterQuery } from "./selective-join.ts";
import { Output, type Stage, type Stream } from "./stage.ts";
import { countMembers, withValueAt } from "./unwind.ts";

/** @param plain The general stage. It takes each document whose matches the table cannot give. */
export function equalityJoin(lookup: Lookup, plain: Stage): Stage {
  const { call, as } = lookup;
  const isOn = call.run.shortcuts["equality-join"].isOn && readsStoredBytes(call.run);
  // A decoded document would move a name such as "7" to the front.
  const shape = isOn && !as.some((name) => /^\d/u.test(name)) ? shapeOf(lookup) : undefined;
  if (shape === undefined) return plain;
  const matches = new JoinMatches(lookup, shape);
  const apply: DecodedStage["apply"] = (documents, run) => {
    const output: AnyDocument[] = [];
    for (const document of documents) {
      run.root = document;
      run.spend(countMembers(document));
      const list = matches.decodedFor(run);
      if (list === undefined) return undefined;
      output.push(withValueAt(document, as, 0, list));
    }
    return output;
  };
  const selective = shape.foreign && isSelective(lookup, shape.foreign) ? shape.foreign : undefined;
  const stage: Stage = (input) => joined(input, { lookup, matches, plain, selective });
  const passing = passingOn(call, stage, {
    paths: shape.local.paths,
    apply,
    inPlace: (next) => joiningSlots(next, lookup, matches),
  });
  return (input) => {
    const output = passing(keepingOffer(input));
    if (selective !== undefined) output.offerTo!(droppingUnmatched(as)); // a later offer replaces it
    return output;
  };
}

/** Takes the documents without a match, which the `$unwind` after the join would drop. */
function droppingUnmatched(as: readonly string[]): Offer {
  const isUnmatched = (document: AnyDocument): boolean => elementsAt(document, as, 0).length === 0;
  return {
    documents: { paths: [], prepare: (all) => all.every(isUnmatched), commit: () => undefined },
    onlyDrops: true,
  };
}

/** The encoded matches that a table has given, by the encoded bytes of their key. */
interface KnownLists {
  readonly table: MatchTable;
  readonly keys: EncodedKeys;
  readonly lists: (Uint8Array | undefined)[];
}

/** Points the slots below `as` into the table's encoded matches, so that neither side is decoded. */
function joiningSlots(
  next: SlotSink,
  { as, localPath, inner: { joinsRelations } }: Lookup,
  matches: JoinMatches,
): Omit<SlotSink, "begin"> | undefined {
  if (localPath === undefined || as.length > 1 || joinsRelations === true) return undefined;
  if (localPath.some((name) => indexOfName(name) >= 0)) return undefined;
  const inner = next.slots.filter(({ path }) => path[0] === as[0]);
  const finder = new SlotFinder(inner, 1);
  const key = new Slot(localPath);
  let known: KnownLists | undefined;
  const listIn = (table: MatchTable, run: Evaluation): Uint8Array | undefined => {
    if (known?.table !== table)
      known = { table, keys: new EncodedKeys((bytes) => table.keeps(bytes)), lists: [] };
    const number = known.keys.numberOf(key);
    if (number >= 0 && known.lists[number] !== undefined) return known.lists[number];
    run.fields = undefined; // the stages of the sub-pipeline read decoded documents
    const list = matches.encodedOf(valuesIn(key, run), run);
    if (number >= 0) known.lists[number] = list && table.keeps(list.length) ? list : undefined;
    return list;
  };
  const prepare = (run: Evaluation): boolean => {
    const { table } = matches;
    if (table?.isClosed !== false) {
      known = undefined;
      return false;
    }
    const list = listIn(table, run);
    if (list === undefined) return false;
    run.spend(list.length / STEP_WORK);
    finder.fill(list, 0);
    return next.prepare(run);
  };
  return { slots: [key, ...next.slots.filter((slot) => !inner.includes(slot))], prepare };
}

/** As `localValues`, for the path of a slot. */
function valuesIn(slot: Slot, run: Evaluation): readonly DocumentValue[] {
  const { bytes, at, path, depth, isInArray } = slot;
  let values: readonly DocumentValue[];
  if (isInArray && depth < path.length - 1) {
    // An expression's value would not tell the arrays on the path from those at its end.
    run.spend((valueEnd(bytes, at) - at) / 2);
    values = elementsAt(decodeExactAt(bytes, at), path, depth);
  } else {
    const value = slot.value(run) ?? null;
    if (!isArray(value)) return [value];
    values = isInArray ? ((value as unknown[]).flat() as DocumentValue[]) : value;
  }
  return values.length === 0 ? [null] : values;
}

/** A stream, and the latest offer that was made to it. */
interface OfferedStream extends Stream {
  offer?: Offer;
}

/** Accepts offers for any input, because the join can serve them with the documents of a stream too. */
function keepingOffer(input: Stream): OfferedStream {
  const stream: OfferedStream = {
    [Symbol.asyncIterator]: () => input[Symbol.asyncIterator](),
    offerTo(offer) {
      stream.offer = offer;
      input.offerTo?.(offer);
    },
  };
  return stream;
}

interface Parts {
  readonly lookup: Lookup;
  readonly matches: JoinMatches;
  readonly plain: Stage;
  /** The joined side, if the join `isSelective`. */
  readonly selective: ForeignSide | undefined;
}

/** Joins the documents that were not taken in their pages. */
async function* joined(input: OfferedStream, parts: Parts): Stream {
  const { lookup, matches, plain, selective } = parts;
  if (selective !== undefined) await narrowOuterQuery(lookup, selective);
  const { run, at, within } = lookup.call;
  const field = new EncodedPath(lookup.as);
  const output = new Output();
  const { offer } = input;
  let feed: ReturnType<typeof feeding> | undefined;
  const joinAtOnce = (document: StoredDocument): Soon<StoredDocument> | "taken" | undefined => {
    if (matches.table === undefined) return undefined;
    const bytes = wholeBytes(document);
    // A sink takes documents in order, so it gets none while earlier ones wait in `output`.
    const isDue = offer?.onlyDrops === true || output.isEmpty;
    if (offer?.documents !== undefined && isDue && metaOf(document) === undefined) {
      feed ??= feeding(offer.documents, within.scope, run.budget);
      if (feed(bytes, 0, bytes.length)) return "taken";
    }
    const list = matches.encodedFor(document);
    return list && run.checked(field.setterFor(bytes)(list), at);
  };
  for await (const documents of input) {
    for (const [position, document] of documents.entries()) {
      let result = joinAtOnce(document);
      if (result === undefined) {
        await matches.load(documents, position);
        // Otherwise a sink would get none of the remaining documents of this batch.
        if (!output.isEmpty) yield output.take();
        result = joinAtOnce(document);
      }
      if (result === undefined) yield* addedTo(output, plain(streamOf(document)));
      else if (result !== "taken") {
        const checked = result instanceof Promise ? await result : result;
        if (output.add(withMeta(checked, metaOf(document)))) yield output.take();
      }
      const pause = run.wait();
      if (pause !== undefined) await pause;
    }
    if (!output.isEmpty) yield output.take();
  }
}

async function* streamOf(document: StoredDocument): Stream {
  yield [document];
}

/** Adds the documents of a stream to `output`, and yields its full batches. */
async function* addedTo(output: Output, stream: Stream): Stream {
  for await (const documents of stream)
    for (const document of documents) if (output.add(document)) yield output.take();
}
