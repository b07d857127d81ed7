/** The lengths that encoded values have in BSON. Nothing is converted. */
import {
  MemberWalk,
  type Turns,
  bsonTypeOf,
  decodeExactAt,
  isEncodedArray,
  isEncodedObject,
  utf8Length,
} from "@kvs/codec/internal";
import type { StoredDocument } from "./sort/sorted-runs.ts";

/** An empty object or array; a member besides its name and value. */
export const EMPTY_BYTES = 5;
export const MEMBER_BYTES = 2;
/** A member `_id` that is an empty text. */
const TEXT_ID_BYTES = 10;

type Member = readonly [name: string, value: Uint8Array];

/** The length of a document with its `_id`. */
export async function documentBsonBytes(
  { id, data }: StoredDocument,
  turns: Turns,
): Promise<number> {
  return (await bsonBytes(data, turns)) + (id === undefined ? 0 : TEXT_ID_BYTES + utf8Length(id));
}

/** Each call gives the name and the value of the next member or element. */
export function membersOf(bytes: Uint8Array, turns: Turns): () => Promise<Member | undefined> {
  const walk = new MemberWalk(bytes);
  let at = 0;
  return async () => {
    await turns.wait();
    if (!(await walk.findInTurns(turns))) return undefined;
    return [isEncodedArray(bytes) ? String(at++) : walk.name(), bytes.subarray(walk.from, walk.to)];
  };
}

/** The length of a value in BSON, or some number above `enough` if it is longer than that. */
export async function bsonBytes(
  value: Uint8Array,
  turns: Turns,
  enough: number = Infinity,
): Promise<number> {
  if (!isEncodedObject(value) && !isEncodedArray(value)) return scalarBytes(value);
  const next = membersOf(value, turns);
  let bytes = EMPTY_BYTES;
  for (let member = await next(); member !== undefined && bytes <= enough; member = await next()) {
    bytes += MEMBER_BYTES + utf8Length(member[0]);
    bytes += await bsonBytes(member[1], turns, enough - bytes);
  }
  return bytes;
}

/** The bytes before the content of a long text or of binary data, by the first of them: docs/formats/document.md. */
const HEAD_BYTES: ReadonlyMap<number, number> = new Map([
  [0xc4, 2],
  [0xc5, 3],
  [0xc6, 5],
  [0xd9, 2],
  [0xda, 3],
  [0xdb, 5],
]);
/** The other types that are neither texts nor extensions have eight bytes. */
const FIXED_BYTES: ReadonlyMap<string, number> = new Map([
  ["null", 0],
  ["bool", 1],
  ["int", 4],
]);
const EXTENSION_BINARY = 3;
const EXTENSION_REGEX = 4;
const EXTENSION_DATE = 0xff;

function scalarBytes(value: Uint8Array): number {
  const token = value[0]!;
  const head = token >= 0xa0 && token <= 0xbf ? 1 : HEAD_BYTES.get(token);
  if (head !== undefined) return 5 + value.length - head;
  if (token === 0xc7) return extensionBytes(value.subarray(2));
  if (token === 0xc9) return extensionBytes(value.subarray(5));
  return FIXED_BYTES.get(bsonTypeOf(decodeExactAt(value, 0))) ?? 8;
}

/** @param typed The type, and the payload. */
function extensionBytes(typed: Uint8Array): number {
  const [type, payload] = [typed[0], typed.length - 1];
  if (type === EXTENSION_DATE) return 8;
  if (type === EXTENSION_BINARY) return payload + 4;
  return type === EXTENSION_REGEX ? payload + 1 : payload;
}
