/** What updates guarantee of `_id`: it is the first member, and it never changes. */
import { MemberWalk, compareValues, encodeDocument } from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Effort } from "./effort.ts";
import { isSame } from "./field-operators.ts";
import { Rewrite } from "./rewrite.ts";
import { Mongo, updateError } from "./update-error.ts";

const ID_NAME = encodeDocument("_id");

/** The member `_id` of an encoded document. */
interface IdMember {
  readonly value: Uint8Array;
  /** The offsets of its name, and behind its value. */
  readonly from: number;
  readonly to: number;
}

function* findId(effort: Effort, document: Uint8Array): Steps<IdMember | undefined> {
  const walk = new MemberWalk(document);
  while (effort.advance(walk) ?? (yield* effort.advanceInTurns(walk))) {
    if (walk.name() !== "_id") continue;
    return { value: document.subarray(walk.from, walk.to), from: walk.memberFrom, to: walk.to };
  }
  return undefined;
}

/** Refuses a result of operators whose `_id` has other bytes than before. Even 1.0 for 1 is another, as in MongoDB. */
export function* refuseOtherId(effort: Effort, before: Uint8Array, after: Uint8Array): Steps {
  const old = yield* findId(effort, before);
  if (old === undefined) return;
  const id = yield* findId(effort, after);
  if (id === undefined || !(yield* isSame(effort, old.value, id.value))) throw changesId();
}

/**
 * A whole new document with its `_id` moved to the front, or with that of the old document if it has none.
 *
 * @throws {KvsError} `UPDATE_CHANGES_ID` if both have one and these are not equal.
 */
export function* withId(effort: Effort, document: Uint8Array, old: Uint8Array): Steps<Uint8Array> {
  const before = yield* findId(effort, old);
  const own = yield* findId(effort, document);
  if (before !== undefined && own !== undefined) {
    const order = compareValues(
      yield* effort.decode(before.value),
      yield* effort.decode(own.value),
    );
    if (order !== 0) throw changesId();
  }
  const id = own ?? before;
  const { count, to: first } = new MemberWalk(document);
  if (id === undefined || own?.from === first) return document;
  const rewrite = new Rewrite(effort.context, document.length);
  rewrite.write(document, 0, first);
  if (own === undefined) rewrite.recount(0, count + 1);
  rewrite.write(ID_NAME);
  yield* rewrite.copy(id.value);
  yield* rewrite.copy(document, first, own?.from);
  if (own !== undefined) yield* rewrite.copy(document, own.to);
  return rewrite.take();
}

function changesId(): Error {
  return updateError(
    "UPDATE_CHANGES_ID",
    Mongo.IMMUTABLE_FIELD,
    "the update would change or remove _id, which is immutable; leave _id out of it, or insert a new document and delete the old one",
  );
}
