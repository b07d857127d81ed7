/** What the main thread and the network thread say to each other, and the measures that both must agree on. */
import type {
  Arrival,
  ByteStream,
  CloseReason,
  Connection,
  HttpRequest,
  HttpResponse,
  KvsError,
  ListenOptions,
  ServerTls,
  Trace,
} from "@kvs/env";
import type { Answer, Refusal, Verdict } from "../network/port-gate.ts";
import type { Progress } from "./thread-channel.ts";

/** What the network thread does. `listener` and `id` are the numbers of a listener and of a connection. */
export interface WorkerCalls {
  /** Gives the port. */
  listen(listener: number, settings: PortSettings): Promise<number | Failure>;
  renewTls(listener: number, tls: ServerTls): void;
  cutHttpOf(listener: number, owner: string): void;
  closeListener(listener: number): Promise<void>;
  /** Frames of this weight have left the inbox. */
  delivered(id: number, weight: number): void;
  /** The long frame that was announced first may be read. */
  reserved(id: number): void;
  close(id: number, mode: "discard" | undefined): void;
}

/** What the main thread does. */
export interface MainCalls {
  started(): void;
  trace: Trace["event"];
  admit(listener: number, socket: number, host: string): boolean;
  release(socket: number): void;
  refusalOf(listener: number, arrival: Arrival): Answer<Refusal | undefined>;
  handshake(
    listener: number,
    arrival: Arrival,
    headers: ReadonlyMap<string, string>,
  ): Answer<Verdict>;
  /** The request comes without its signal. `cancelHttp` fires that, by the request's `id`. */
  http(listener: number, id: number, request: HttpRequest): Promise<RelayedResponse>;
  cancelHttp(id: number): void;
  /** As `HttpBodyStream.next`; `failed` if that has thrown. */
  nextPart(stream: number): Promise<Uint8Array | undefined | "failed">;
  closeStream(stream: number): void;
  silent(listener: number, count: number): void;
  opened(listener: number, id: number, peer: Peer): void;
  announced(id: number, frameBytes: number): void;
  progress(id: number, progress: Progress): void;
  closed(id: number, reason: CloseReason): void;
}

/** An answer with the number of its stream, which stays on the main thread. */
export type RelayedResponse = Omit<HttpResponse, "stream" | "onSent"> & {
  readonly streamNumber?: number;
};

/** The options of a listener that are plain data. */
export type PortSettings = {
  readonly [Name in (typeof SETTING_NAMES)[number]]: ListenOptions[Name];
} & {
  readonly type: "connections" | "streams";
  readonly hasHttp: boolean;
  readonly checksRequests: boolean;
};

export const SETTING_NAMES = [
  "host",
  "port",
  "tls",
  "maxFrameBytes",
  "maxFirstFrameBytes",
  "connectionsMax",
  "handshakeTimeoutMs",
  "idleTimeoutMs",
  "asksAboutBodies",
] as const;

export type Peer = Pick<Connection, "remote" | "path" | "identity" | "isProxied"> &
  Pick<ByteStream, "isEncrypted" | "certificateProblem">;

/** A clone of a `KvsError` would lose all but its message. */
export type Failure =
  | Error
  | Pick<KvsError, "code" | "message" | "retryable" | "outcome" | "details">;

/** The weight that each connection may have on its way to the receiver, whatever the others have. */
export const OWN_WEIGHT: number = 64 << 10;

/** The memory that a waiting frame takes: its bytes, and the objects that hold them. */
export function weightOf(frame: Uint8Array): number {
  return frame.length + 256;
}
