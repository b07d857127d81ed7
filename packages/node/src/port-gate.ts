import { type Arrival, type ListenOptions } from "@kvs/env";

/** What a port asks of its owner before it serves a peer. An owner in another thread answers with promises. */
export interface PortGate {
  /** Whether the answers are promises. */
  readonly isRemote: boolean;
  /** As `ListenOptions.admitSocket`. */
  readonly admit: ((host: string) => Answer<(() => void) | undefined>) | undefined;
  /** Whether `refusalOf` may refuse a plain request. If not, the question would only cost a trip to the other thread. */
  readonly checksRequests: boolean;
  /** @param headers Of a request for a connection. */
  readonly refusalOf: (arrival: Arrival, headers?: Headers) => Answer<Refusal | undefined>;
}

export interface Refusal {
  readonly status: "403 Forbidden" | "404 Not Found";
  readonly reason?: string;
}

export type Answer<T> = T | Promise<T>;

type Headers = ReadonlyMap<string, string>;
type GateOptions = Pick<
  ListenOptions,
  "admitSocket" | "refusalOf" | "acceptsHeaders" | "acceptsPath"
>;

/** The gate of an owner in this thread. */
export function gateOf(options: GateOptions): PortGate {
  return {
    isRemote: false,
    admit: options.admitSocket,
    checksRequests: options.refusalOf !== undefined,
    refusalOf: (arrival, headers) => {
      const reason = options.refusalOf?.(arrival);
      if (reason !== undefined) return { status: "403 Forbidden", reason };
      if (headers === undefined) return undefined;
      if (options.acceptsHeaders?.(headers, arrival.path) === false)
        return { status: "403 Forbidden" };
      if (options.acceptsPath?.(arrival.path) === false) return { status: "404 Not Found" };
      return undefined;
    },
  };
}

/** Uses an answer at once if it is there. */
export function whenAnswered<T>(answer: Answer<T>, use: (value: T) => void): void {
  if (answer instanceof Promise) void answer.then(use);
  else use(answer);
}
