import {
  type DocumentValue,
  type Turns,
  decodeExactAt,
  encodeDocument,
  isUtf8,
  readName,
} from "@kvs/codec/internal";
import { KvsError, type Soon, isKvsError, withoutCode } from "@kvs/env/internal";
import { type CommandBody, Refusal } from "../command.ts";
import { BsonConverter, type BsonValue } from "./bson-converter.ts";
import { Bson, conversionError, readInt32, textEnd, valueEnd } from "./bson-element.ts";
import { rewriteInstructions } from "./rewrite-instructions.ts";

/** No command of MongoDB has a tenth as many. */
const MEMBERS_MAX = 1024;
/** Among at most this many names, a search finds a duplicate sooner than a set does. */
const FEW_MEMBERS = 32;
/** Of a string that `scalar` gives. Names of collections are shorter. */
const SCALAR_BYTES_MAX = 512;
/** MongoDB's `maxWriteBatchSize`: drivers send no longer list. */
const LIST_LENGTH_MAX = 100_000;
/** In place of a type of BSON: documents that follow each other without names. */
const SEQUENCE = -1;
/** The arrays that handlers take as lists, and that may exceed one document. */
const STATEMENTS: ReadonlySet<string> = new Set([
  "documents",
  "updates",
  "deletes",
  "ops",
  "nsInfo",
]);
/** A value of at most this many bytes is converted in one step: some 0.2 ms. */
const SHORT_BYTES: number = 16 << 10;
/** The longest member that is given in another form than `prepare` has made. The 10,000 ids of an `endSessions` fit. */
const UNPREPARED_BYTES_MAX: number = 512 << 10;
/** A conversion that fails takes some 40 µs, with the rewriting or the refusal that follows it. */
const FAILURES_AT_ONCE = 64;

interface Member extends BsonValue {
  readonly member: string;
  stored: Uint8Array | undefined;
  list: readonly (Uint8Array | Refusal)[] | undefined;
  /** Why `prepare` could not convert it. */
  error: KvsError | undefined;
}

interface Element extends BsonValue {
  readonly index: number;
}

/**
 * The members of a command in one message. Its accessors throw what `BsonConverter.convert` throws, so a value that KVS
 * cannot hold fails the command that asks for it, and nothing else.
 */
export class MessageBody implements CommandBody {
  readonly names: string[] = [];
  /** The first name that was sent twice. */
  duplicate: string | undefined;
  readonly #bytes: Uint8Array;
  /** In the order of `names`. */
  readonly #members: Member[] = [];
  readonly #converter: BsonConverter;
  /** The names once more, if they are many. */
  #manyNames: Set<string> | undefined;
  #addedCount = 0;
  #failureCount = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#converter = new BsonConverter(bytes);
  }

  /** Adds the members of the document in [from, to). @throws {KvsError} `MONGODB_MESSAGE`. */
  addDocument(from: number, to: number): void {
    const bytes = this.#bytes;
    for (let at = from + 4; at < to - 1;) {
      const valueFrom = textEnd(bytes, at + 1, to - 1);
      const end = valueFrom < 0 ? -1 : valueEnd(bytes, bytes[at]!, valueFrom, to - 1);
      if (end < 0) throw messageError("its command is not valid BSON");
      this.#add(bytes[at]!, at + 1, valueFrom, end);
      at = end;
    }
  }

  /** Adds a name and the documents that follow it in [from, to). @throws {KvsError} `MONGODB_MESSAGE`. */
  addSequence(from: number, to: number): void {
    const documentsFrom = textEnd(this.#bytes, from, to);
    if (documentsFrom < 0) throw messageError("a document sequence has no name");
    this.#add(SEQUENCE, from, documentsFrom, to);
  }

  /** The extent of a member that is a document. */
  documentAt(name: string): BsonValue | undefined {
    const member = this.#find(name);
    return member?.type === Bson.DOCUMENT ? member : undefined;
  }

  /** A member that is a valid string. It never throws. */
  text(name: string): string | undefined {
    const member = this.#find(name);
    if (member?.type !== Bson.STRING) return undefined;
    return this.#textOf(member);
  }

  scalar(name: string): string | number | boolean | undefined {
    const member = this.#find(name);
    if (member === undefined) return undefined;
    const { type, from, to } = member;
    if (type === Bson.INT) return readInt32(this.#bytes, from);
    if (type === Bson.BOOLEAN) return this.#bytes[from]! > 1 ? undefined : this.#bytes[from] === 1;
    return type === Bson.STRING && to - from <= SCALAR_BYTES_MAX ? this.#textOf(member) : undefined;
  }

  value(name: string): DocumentValue | undefined {
    const scalar = this.scalar(name);
    if (scalar !== undefined) return scalar;
    const member = this.#find(name);
    if (member?.type === SEQUENCE) {
      requireShort(member);
      return this.list(name)!.map((stored) => decodeExactAt(stored, 0));
    }
    const stored = this.stored(name);
    return stored === undefined ? undefined : decodeExactAt(stored, 0);
  }

  stored(name: string): Uint8Array | undefined {
    const member = this.#member(name);
    if (member === undefined) return undefined;
    member.stored ??=
      member.type === SEQUENCE ? encodeDocument(this.value(name)!) : this.#convert(member);
    return member.stored;
  }

  /** `undefined` also if the member is no array. The elements of an array may be of any type. */
  list(name: string): readonly Uint8Array[] | undefined {
    const member = this.#listMember(name);
    if (member === undefined) return undefined;
    const list = (member.list ??= this.#listAtOnce(member));
    if (list === undefined) {
      const problem = `has more than ${FAILURES_AT_ONCE} elements that cannot be stored as they are`;
      throw conversionError("CODEC_TOO_LARGE", [name], problem);
    }
    const refusal = list.find((each) => each instanceof Refusal);
    if (refusal === undefined) return list as readonly Uint8Array[];
    const { code, details } = refusal;
    throw new KvsError(code, withoutCode(refusal), { outcome: "none", details });
  }

  statements(name: string, turns: Turns): Soon<readonly (Uint8Array | Refusal)[]> | undefined {
    const member = this.#listMember(name);
    if (member === undefined) return undefined;
    return (member.list ??= this.#listAtOnce(member)) ?? this.#listSlowly(member, turns);
  }

  #listMember(name: string): Member | undefined {
    const member = this.#member(name);
    return member?.type === SEQUENCE || member?.type === Bson.ARRAY ? member : undefined;
  }

  /** Returns `undefined` if too many conversions fail for one turn. */
  #listAtOnce(member: Member): (Uint8Array | Refusal)[] | undefined {
    requireShort(member);
    const failuresMax = this.#failureCount + FAILURES_AT_ONCE;
    const list: (Uint8Array | Refusal)[] = [];
    for (let each = this.#after(member); each !== undefined; each = this.#after(member, each)) {
      list.push(this.#convertOrRefuse(each));
      if (this.#failureCount > failuresMax) return undefined;
    }
    return list;
  }

  /** Pauses only between elements, because `currentOp` may use the converter during a pause. */
  async #listSlowly(member: Member, turns: Turns): Promise<(Uint8Array | Refusal)[]> {
    const list: (Uint8Array | Refusal)[] = [];
    for (let each = this.#after(member); each !== undefined; each = this.#after(member, each)) {
      list.push(this.#convertOrRefuse(each));
      await turns.wait();
    }
    return list;
  }

  /** Converts the long members over as many turns as it takes, so that asking for them takes no time. */
  async prepare(turns: Turns): Promise<void> {
    for (const member of this.#members) {
      const isList =
        member.type === SEQUENCE || (member.type === Bson.ARRAY && STATEMENTS.has(member.member));
      await turns.wait();
      try {
        if (isList) member.list = await this.#listInTurns(member, turns);
        else member.stored = await this.#convertInTurns(member, turns);
      } catch (error) {
        if (!isKvsError(error)) throw error;
        member.error = error;
      }
    }
  }

  async #listInTurns(member: Member, turns: Turns): Promise<(Uint8Array | Refusal)[]> {
    const list: (Uint8Array | Refusal)[] = [];
    let sliceFrom = member.from;
    for (let each = this.#after(member); each !== undefined; each = this.#after(member, each)) {
      const failureCount = this.#failureCount;
      if (each.to - sliceFrom <= SHORT_BYTES) list.push(this.#convertOrRefuse(each));
      else {
        await turns.wait();
        list.push(await this.#convertInTurns(each, turns).catch(refusalOf));
        sliceFrom = each.to;
      }
      if (this.#failureCount > failureCount) await turns.wait();
    }
    return list;
  }

  #convertOrRefuse(element: Element): Uint8Array | Refusal {
    try {
      return this.#convert(element);
    } catch (error) {
      return refusalOf(error);
    }
  }

  #convert(value: Member | Element): Uint8Array {
    try {
      return this.#converter.convert(value);
    } catch (error) {
      const bson = this.#rewrite(value, error);
      return new BsonConverter(bson).convert({ ...value, from: 0, to: bson.length });
    }
  }

  async #convertInTurns(value: Member | Element, turns: Turns): Promise<Uint8Array> {
    try {
      return await this.#converter.convertInTurns(value, turns);
    } catch (error) {
      await turns.wait();
      const bson = this.#rewrite(value, error);
      return new BsonConverter(bson).convertInTurns({ ...value, from: 0, to: bson.length }, turns);
    }
  }

  /** Returns other BSON for a value whose conversion has failed, or throws the error of that conversion. */
  #rewrite(value: Member | Element, error: unknown): Uint8Array {
    this.#failureCount++;
    if (!isKvsError(error, "CODEC_DUPLICATE_NAME", "CODEC_OUT_OF_RANGE")) throw error;
    const bson = rewriteInstructions(this.#bytes, value);
    if (bson === undefined) throw error;
    return bson;
  }

  /** The element of a list that follows another, or its first. */
  #after(list: Member, before?: Element): Element | undefined {
    const bytes = this.#bytes;
    const { member } = list;
    const isArray = list.type === Bson.ARRAY;
    const last = isArray ? list.to - 1 : list.to;
    const at = before?.to ?? (isArray ? list.from + 4 : list.from);
    if (at >= last) return undefined;
    const index = before === undefined ? 0 : before.index + 1;
    if (index === LIST_LENGTH_MAX) {
      const problem = `has more than ${LIST_LENGTH_MAX} elements; send several commands`;
      throw conversionError("CODEC_TOO_LARGE", [member], problem);
    }
    const type = isArray ? bytes[at]! : Bson.DOCUMENT;
    const from = isArray ? textEnd(bytes, at + 1, last) : at;
    const to = from < 0 ? -1 : valueEnd(bytes, type, from, last);
    if (to < 0) {
      throw conversionError("CODEC_MALFORMED", [member, String(index)], "is not valid BSON");
    }
    return { type, from, to, member, index };
  }

  /** Most are names of databases and collections, which repeat as those of members do. */
  #textOf(member: Member): string | undefined {
    const from = member.from + 4;
    const to = member.to - 1;
    return isUtf8(this.#bytes, from, to) ? readName(this.#bytes, from, to) : undefined;
  }

  #find(name: string): Member | undefined {
    const at = this.names.indexOf(name);
    return at < 0 ? undefined : this.#members[at];
  }

  #member(name: string): Member | undefined {
    const member = this.#find(name);
    if (member?.error !== undefined) throw member.error;
    return member;
  }

  #add(type: number, nameFrom: number, from: number, to: number): void {
    if (++this.#addedCount > MEMBERS_MAX) {
      throw messageError(`its command has more than ${MEMBERS_MAX} fields`);
    }
    if (!isUtf8(this.#bytes, nameFrom, from)) {
      throw messageError("a field name in its command is not valid UTF-8");
    }
    const member = readName(this.#bytes, nameFrom, from - 1);
    if (this.names.length === FEW_MEMBERS) this.#manyNames ??= new Set(this.names);
    if (this.#manyNames?.has(member) ?? this.names.includes(member)) {
      this.duplicate ??= member;
      return;
    }
    this.#manyNames?.add(member);
    this.names.push(member);
    this.#members.push({
      type,
      from,
      to,
      member,
      stored: undefined,
      list: undefined,
      error: undefined,
    });
  }
}

/** Invalid BSON fails the whole command, as in MongoDB. */
function refusalOf(error: unknown): Refusal {
  if (!isKvsError(error) || error.code === "CODEC_MALFORMED") throw error;
  return new Refusal(error);
}

function requireShort({ from, to, member }: Member): void {
  if (to - from <= UNPREPARED_BYTES_MAX) return;
  const problem = `has more than the ${UNPREPARED_BYTES_MAX} bytes allowed; send several commands`;
  throw conversionError("CODEC_TOO_LARGE", [member], problem);
}

/**
 * The error after which a connection cannot go on.
 *
 * - `MONGODB_MESSAGE`: a message violates MongoDB's wire protocol, or is too large. The gateway closes the connection.
 */
export function messageError(problem: string): KvsError<"MONGODB_MESSAGE"> {
  const message = `invalid message: ${problem}; check that the client speaks MongoDB's protocol to this port`;
  return new KvsError("MONGODB_MESSAGE", message, { outcome: "none" });
}
