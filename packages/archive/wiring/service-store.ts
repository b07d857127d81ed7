import {
  AssertionFailure,
  type CancelSignal,
  type KvsError,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  archivedObject,
  assertObjectName,
  isObjectName,
  lockedObject,
  objectExists,
  objectMissing,
  targetError,
} from "../src/object-store.ts";
import { type Failure, NEEDS_CONDITIONS, type ObjectFailure, type Service } from "./service.ts";
import { type Target } from "./target-url.ts";

/** An upload gets more time for its length, as if the link carried 100 kB a second. */
const UPLOAD_BYTES_PER_MS = 100;
/** This object stays in the target, so that later processes need one request for the check. Listings leave it out. */
const PROBE_NAME = ".create-only";

/** One call of a store. */
interface Call {
  /** The object, or the prefix of a listing. */
  readonly name: string;
  readonly isChange: boolean;
  readonly isDelete?: true;
  /** For each step: an answer, a chunk or a page. The time that the caller takes between two steps does not count. */
  readonly timeoutMs: number;
  readonly signal: CancelSignal | undefined;
  /** Ends the service's request. */
  readonly request: AbortController;
}

/** Makes an `ObjectStore` of a service: adds time limits, cancellation, typed errors and the check that nothing is overwritten. */
export class ServiceStore implements ObjectStore {
  readonly url: string;
  readonly isLocal: boolean;
  readonly #service: Service;
  readonly #timeoutMs: number;
  /** The check of the service while it runs, and after it has succeeded. */
  #probe: Promise<void> | undefined;
  /** Ends the check when the store is closed. No caller's signal may end it, because several callers wait for it. */
  readonly #closing = new AbortController();

  constructor(service: Service, { url, timeoutMs }: Pick<Target, "url" | "timeoutMs">) {
    this.url = url;
    this.isLocal = service.isLocal ?? false;
    this.#service = service;
    this.#timeoutMs = timeoutMs;
  }

  async create(name: string, bytes: Uint8Array, { signal }: TargetCallOptions = {}): Promise<void> {
    assertObjectName(name);
    throwIfCanceled(signal);
    if (this.#service.mayOverwrite) {
      this.#probe ??= this.#checkCondition().catch((error: unknown) => {
        this.#probe = undefined;
        throw error;
      });
      await untilCanceled(this.#probe, signal);
    }
    const timeoutMs = this.#timeoutMs + Math.floor(bytes.length / UPLOAD_BYTES_PER_MS);
    const call = { ...this.#callOf(name, signal), isChange: true, timeoutMs };
    await this.#step(call, () => this.#service.put(name, bytes, call.request.signal));
  }

  async *read(name: string, { signal }: TargetCallOptions = {}): AsyncGenerator<Uint8Array> {
    assertObjectName(name);
    const call = this.#callOf(name, signal);
    yield* this.#steps(call, this.#service.get(name, call.request.signal));
  }

  async *list(
    prefix: string,
    { signal, after = "" }: ListOptions = {},
  ): AsyncGenerator<ListedObject> {
    const call = this.#callOf(prefix, signal);
    let previous = "";
    for await (const page of this.#steps(
      call,
      this.#service.pages(prefix, after, call.request.signal),
    )) {
      for (const object of page.filter(({ name }) => isObjectName(name))) {
        if (object.name <= previous) {
          const what =
            "does not list objects in the order of their names; use another kind of bucket";
          throw targetError("TARGET_UNSUPPORTED", this.url, what, "none");
        }
        previous = object.name;
        if (object.name > after) yield object;
      }
    }
  }

  async delete(name: string, { signal }: TargetCallOptions = {}): Promise<void> {
    assertObjectName(name);
    const call = { ...this.#callOf(name, signal), isChange: true, isDelete: true } as const;
    try {
      await this.#step(call, () => this.#service.remove(name, call.request.signal));
    } catch (error) {
      if (!isKvsError(error, "TARGET_OBJECT_MISSING")) throw error;
    }
  }

  assumeUsed(): void {
    this.#service.assumeUsed?.();
  }

  close(): void {
    this.#closing.abort(targetError("TARGET_UNREACHABLE", this.url, "was closed", "none"));
    this.#service.close();
  }

  /**
   * Some services that imitate S3 accept `If-None-Match` and ignore it. Two leaders would then overwrite each other's log
   * segments without noticing. A service is trusted only after it has refused to create one object a second time.
   */
  async #checkCondition(): Promise<void> {
    for (let attempt = 0; attempt < 2; attempt++) {
      const call = this.#callOf(PROBE_NAME, this.#closing.signal);
      try {
        await this.#step(call, () =>
          this.#service.put(PROBE_NAME, Uint8Array.of(10), call.request.signal),
        );
      } catch (error) {
        if (isKvsError(error, "TARGET_OBJECT_EXISTS")) return;
        throw error;
      }
    }
    const what =
      "ignores conditional writes (If-None-Match) and overwrites objects, so two writers could damage the backups; " +
      NEEDS_CONDITIONS;
    throw targetError("TARGET_UNSUPPORTED", this.url, what, "none");
  }

  #callOf(name: string, signal: CancelSignal | undefined): Call {
    return {
      name,
      isChange: false,
      timeoutMs: this.#timeoutMs,
      signal,
      request: new AbortController(),
    };
  }

  async *#steps<T>(call: Call, source: AsyncGenerator<T, void, undefined>): AsyncGenerator<T> {
    try {
      for (;;) {
        const step = await this.#step(call, () => source.next());
        if (step.done === true) return;
        yield step.value;
      }
    } finally {
      // Not awaited: a source that hangs must not hold its caller.
      source.return().catch(() => {});
    }
  }

  /** Waits for `work`, but does not rely on it to end: an SDK's search for credentials and a hung mount ignore signals. */
  async #step<T>(call: Call, work: () => Promise<T>): Promise<T> {
    throwIfCanceled(call.signal);
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(() => {
      const what = `did not respond within ${call.timeoutMs} ms; check the service and the network`;
      late.reject(this.#errorOf(call, { code: "TARGET_UNREACHABLE", what, outcome: "unknown" }));
    }, call.timeoutMs);
    try {
      return await untilCanceled(Promise.race([work(), late.promise]), call.signal);
    } catch (error) {
      call.request.abort();
      throwIfCanceled(call.signal);
      if (isKvsError(error) || error instanceof AssertionFailure) throw error;
      throw this.#errorOf(call, this.#service.explain(error as Error));
    } finally {
      clearTimeout(timer);
    }
  }

  #errorOf({ name, isChange, isDelete }: Call, failure: Failure | ObjectFailure): KvsError {
    if ("state" in failure) {
      if (isDelete) return lockedObject(this.url, name, failure.reason);
      // An upload is refused as immutable only if its name is taken.
      if (failure.state === "locked") return objectExists(this.url, name);
      return archivedObject(this.url, name, failure.reason);
    }
    const { code, what, outcome } = failure;
    if (code === "TARGET_OBJECT_EXISTS") return objectExists(this.url, name);
    if (code === "TARGET_OBJECT_MISSING") return objectMissing(this.url, name);
    return targetError(code, this.url, what, isChange ? outcome : "none");
  }
}

async function untilCanceled<T>(work: Promise<T>, signal: CancelSignal | undefined): Promise<T> {
  if (signal === undefined) return await work;
  const canceled = Promise.withResolvers<never>();
  const onAbort = (): void => canceled.reject(signal.reason);
  signal.addEventListener("abort", onAbort);
  try {
    return await Promise.race([work, canceled.promise]);
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}
