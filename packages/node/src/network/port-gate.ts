import { type Arrival, type ListenOptions, type ProxiedClient } from "@kvs/env";

/** What a port asks of its owner before it serves a peer. An owner in another thread answers with promises. */
export interface PortGate {
  /** As `ListenOptions.admitSocket`. */
  readonly admit: ((host: string) => Answer<(() => void) | undefined>) | undefined;
  /** Whether `refusalOf` may refuse a plain request. If not, the question would only cost a trip to the other thread. */
  readonly checksRequests: boolean;
  readonly refusalOf: (arrival: Arrival) => Answer<Refusal | undefined>;
  /** Decides about a request for a connection. `undefined` accepts a peer that asks for itself. */
  readonly handshake: (arrival: Arrival, headers: Headers) => Answer<Verdict>;
}

export interface Refusal {
  readonly status: "403 Forbidden" | "404 Not Found";
  readonly reason?: string;
}

export type Verdict = Refusal | ProxiedClient | undefined;

export type Answer<T> = T | Promise<T>;

type Headers = ReadonlyMap<string, string>;
type GateOptions = Pick<
  ListenOptions,
  "admitSocket" | "refusalOf" | "acceptsHeaders" | "acceptsPath" | "clientOf"
>;

/** The gate of an owner in this thread. */
export function gateOf(options: GateOptions): PortGate {
  const refusalOf = (arrival: Arrival): Refusal | undefined => {
    const reason = options.refusalOf?.(arrival);
    return reason === undefined ? undefined : { status: "403 Forbidden", reason };
  };
  return {
    admit: options.admitSocket,
    checksRequests: options.refusalOf !== undefined,
    refusalOf,
    handshake: (arrival, headers) => {
      const refusal = refusalOf(arrival);
      if (refusal !== undefined) return refusal;
      if (options.acceptsHeaders?.(headers, arrival.path) === false)
        return { status: "403 Forbidden" };
      if (options.acceptsPath?.(arrival.path) === false) return { status: "404 Not Found" };
      const client = options.clientOf?.(arrival, headers);
      return client === false ? { status: "403 Forbidden" } : client;
    },
  };
}

/** Uses an answer at once if it is there. */
export function whenAnswered<T>(answer: Answer<T>, use: (value: T) => void): void {
  if (answer instanceof Promise) void answer.then(use);
  else use(answer);
}
