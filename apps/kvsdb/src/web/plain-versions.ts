/**
 * Each export takes the place of the class or function of the same name in web.js. The originals serve what a web client does
 * not do, such as compression, or make Node.js faster at loads that no page has.
 */
import {
  Decimal128,
  type DocumentLimits,
  type DocumentValue,
  Double,
  decodeDocument,
  decodeUtf8,
  encodeDocument,
  entriesOf,
  isDocument,
} from "@kvs/codec";
import { type Connection, type ConnectionHandlers } from "@kvs/env";

/** Of `msgpackr/pack`. The messages are documents, whose codec is there anyway. */
export class Packr {
  pack(message: object): Uint8Array {
    return encodeDocument(message as DocumentValue);
  }

  unpack(bytes: Uint8Array): unknown {
    return decodeDocument(bytes);
  }
}

export class CompressedConnection {
  readonly receivedBytes = 0;
  readonly #inner: Connection;

  constructor(_environment: unknown, inner: Connection) {
    this.#inner = inner;
  }

  get bufferedBytes(): number {
    return this.#inner.bufferedBytes;
  }

  start(handlers: ConnectionHandlers): void {
    this.#inner.start(handlers);
  }

  send(frame: Uint8Array): boolean {
    return this.#inner.send(frame);
  }

  keepProcess(): void {
    // A WebSocket keeps its process alive until it is closed.
  }

  close(mode?: "discard"): void {
    this.#inner.close(mode);
  }
}

/** Only the engine's databases need its deprecated methods. */
export class RawView {
  readonly executor: unknown;

  constructor(executor: unknown) {
    this.executor = executor;
  }
}

export const requestRanges = (): readonly never[] => [];

export class SeriesDecoder {
  readonly #limits: DocumentLimits | undefined;

  constructor(limits?: DocumentLimits) {
    this.#limits = limits;
  }

  /** The results of queries are objects. Spreading defines their members, so `__proto__` is one like any other. */
  decode(bytes: Uint8Array, first?: object): DocumentValue {
    return { ...first, ...(decodeDocument(bytes, this.#limits) as object) };
  }
}

export const readName: typeof decodeUtf8 = decodeUtf8;
export const FreshMap: MapConstructor = Map;
export const ManyFields: ObjectConstructor = Object;

/** `connectWeb` has refused the option `tls`. */
export function tlsSource(isEncrypted: boolean): () => object | undefined {
  return () => (isEncrypted ? {} : undefined);
}

/** Only servers read the members of a row that have defaults. */
export function completeRow<Row>(type: string, rows: Readonly<Record<string, Row>>): Row {
  return rows[type]!;
}

/** The advice for calls of other libraries, such as `findById`. The compiler refuses those calls anyway. */
export function adviseOnMisnamedCalls(): undefined {
  return undefined;
}

/**
 * Equal values get the same bytes, and no others, but the bytes have no order: a watch only tells ids apart by them.
 *
 * @param value An exact value.
 */
export function encodeValueKey(value: DocumentValue): Uint8Array {
  return encodeDocument(canonical(value));
}

function canonical(value: DocumentValue): DocumentValue {
  if (Array.isArray(value)) return ["list", ...value.map(canonical)];
  if (isDocument(value)) return ["object", ...entriesOf(value).map(canonical)];
  if (value instanceof Double) return canonical(value.value);
  // A double is equal to a decimal only if it has at most 34 digits, and these 100 show that.
  // oxlint-disable-next-line oxc/number-arg-out-of-range -- The limit is 100 since ES2018.
  if (typeof value === "number") return canonicalNumber(value.toPrecision(100));
  const isWide = typeof value === "bigint" || value instanceof Decimal128;
  return isWide ? canonicalNumber(String(value)) : value;
}

/** `-1.50e3` gives the digits `-15`, and the power of ten at the last of them, 2. */
function canonicalNumber(text: string): DocumentValue {
  const match = /^(-?\d+)\.?(\d*)(?:e(.+))?$/i.exec(text);
  if (match === null) return ["number", text]; // NaN or an infinity
  const [, whole, fraction = "", exponent = 0] = match;
  const digits = String(BigInt(whole + fraction));
  const short = digits.replace(/0+$/, "");
  const power = Number(exponent) - fraction.length + digits.length - short.length;
  return ["number", short, short === "" ? 0 : power];
}

export class ByteSlabs {
  take(length: number): Uint8Array {
    return new Uint8Array(length);
  }

  copy(source: Uint8Array, from: number, to: number): Uint8Array {
    return source.slice(from, to);
  }
}

export function isUtf8(bytes: Uint8Array, from?: number, to?: number): boolean {
  try {
    decodeUtf8(bytes, from, to);
    return true;
  } catch {
    return false;
  }
}

/** A web client has no tracer, so no request has a span. */
export function pathWithin<Path>(path: Path): Path {
  return path;
}

export function withTraceNote(frame: Uint8Array): Uint8Array[] {
  return [frame];
}
