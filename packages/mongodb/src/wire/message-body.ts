import {
  type DocumentValue,
  type Turns,
  decodeExactAt,
  decodeUtf8,
  encodeDocument,
  isUtf8,
} from "@kvs/codec";
import { KvsError, isKvsError } from "@kvs/env";
import { type CommandBody } from "../command.ts";
import { BsonConverter, type BsonValue } from "./bson-converter.ts";
import { Bson, conversionError, textEnd, valueEnd } from "./bson-element.ts";

/** No command of MongoDB has a tenth as many. */
const MEMBERS_MAX = 1024;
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

interface Member extends BsonValue {
  readonly member: string;
  stored?: Uint8Array;
  list?: readonly Uint8Array[];
  /** Why `prepare` could not convert it. */
  error?: KvsError;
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
  readonly #members = new Map<string, Member>();
  readonly #converter: BsonConverter;
  #addedCount = 0;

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
    const member = this.#members.get(name);
    return member?.type === Bson.DOCUMENT ? member : undefined;
  }

  /** A member that is a valid string. It never throws. */
  text(name: string): string | undefined {
    const member = this.#members.get(name);
    if (member?.type !== Bson.STRING) return undefined;
    const [from, to] = [member.from + 4, member.to - 1];
    return isUtf8(this.#bytes, from, to) ? decodeUtf8(this.#bytes, from, to) : undefined;
  }

  value(name: string): DocumentValue | undefined {
    const member = this.#members.get(name);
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
      member.type === SEQUENCE
        ? encodeDocument(this.value(name)!)
        : this.#converter.convert(member);
    return member.stored;
  }

  /** `undefined` also if the member is no array. The elements of an array may be of any type. */
  list(name: string): readonly Uint8Array[] | undefined {
    const member = this.#member(name);
    if (member?.type !== SEQUENCE && member?.type !== Bson.ARRAY) return undefined;
    if (member.list === undefined) requireShort(member);
    member.list ??= Array.from(this.#elementsOf(member), (each) => this.#converter.convert(each));
    return member.list;
  }

  /** Converts the long members over as many turns as it takes, so that asking for them takes no time. */
  async prepare(turns: Turns): Promise<void> {
    for (const member of this.#members.values()) {
      const isList =
        member.type === SEQUENCE || (member.type === Bson.ARRAY && STATEMENTS.has(member.member));
      await turns.wait();
      try {
        if (isList) member.list = await this.#listInTurns(member, turns);
        else member.stored = await this.#converter.convertInTurns(member, turns);
      } catch (error) {
        if (!isKvsError(error)) throw error;
        member.error = error;
      }
    }
  }

  async #listInTurns(member: Member, turns: Turns): Promise<Uint8Array[]> {
    const list: Uint8Array[] = [];
    let sliceFrom = member.from;
    for (const each of this.#elementsOf(member)) {
      if (each.to - sliceFrom <= SHORT_BYTES) list.push(this.#converter.convert(each));
      else {
        await turns.wait();
        list.push(await this.#converter.convertInTurns(each, turns));
        sliceFrom = each.to;
      }
    }
    return list;
  }

  *#elementsOf({ type: listType, from, to, member }: Member): Generator<BsonValue> {
    const bytes = this.#bytes;
    const isArray = listType === Bson.ARRAY;
    const last = isArray ? to - 1 : to;
    for (let at = isArray ? from + 4 : from, index = 0; at < last; index++) {
      if (index === LIST_LENGTH_MAX) {
        const problem = `has more than ${LIST_LENGTH_MAX} elements; send several commands`;
        throw conversionError("CODEC_TOO_LARGE", [member], problem);
      }
      const type = isArray ? bytes[at]! : Bson.DOCUMENT;
      const valueFrom = isArray ? textEnd(bytes, at + 1, last) : at;
      at = valueFrom < 0 ? -1 : valueEnd(bytes, type, valueFrom, last);
      if (at < 0) {
        throw conversionError("CODEC_MALFORMED", [member, String(index)], "is not valid BSON");
      }
      yield { type, from: valueFrom, to: at, member, index };
    }
  }

  #member(name: string): Member | undefined {
    const member = this.#members.get(name);
    if (member?.error !== undefined) throw member.error;
    return member;
  }

  #add(type: number, nameFrom: number, from: number, to: number): void {
    if (++this.#addedCount > MEMBERS_MAX) {
      throw messageError(`its command has more than ${MEMBERS_MAX} members`);
    }
    if (!isUtf8(this.#bytes, nameFrom, from)) {
      throw messageError("a name in its command is not valid UTF-8");
    }
    const member = decodeUtf8(this.#bytes, nameFrom, from - 1);
    if (this.#members.has(member)) this.duplicate ??= member;
    else {
      this.names.push(member);
      this.#members.set(member, { type, from, to, member });
    }
  }
}

function requireShort({ from, to, member }: Member): void {
  if (to - from <= UNPREPARED_BYTES_MAX) return;
  const problem = `has more than the ${UNPREPARED_BYTES_MAX} bytes allowed; send several commands`;
  throw conversionError("CODEC_TOO_LARGE", [member], problem);
}

/**
 * The error after which a connection cannot go on.
 *
 * - `MONGODB_MESSAGE`: a message breaks MongoDB's wire protocol, or exceeds its limit. The gateway closes the connection.
 */
export function messageError(problem: string): KvsError<"MONGODB_MESSAGE"> {
  const message = `a message is refused: ${problem}; check that the client speaks MongoDB's protocol to this port`;
  return new KvsError("MONGODB_MESSAGE", message, { outcome: "none" });
}
