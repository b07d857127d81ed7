import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type HttpResponse, KvsError, type Outcome, isKvsError, pick } from "@kvs/env/internal";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const BURST_MAX = 6;
const PREFIX = "http-";

/** The values that a key may have after one increment with each outcome. */
const POSSIBLE_VALUES: Readonly<Record<Outcome, readonly number[]>> = {
  none: [0],
  applied: [1],
  unknown: [0, 1],
};

/**
 * Increments over HTTP through any node, so that followers forward most of them. Each has its own
 * key and is never retried. The key's value therefore shows whether the reported outcome is true.
 */
export class HttpWrites implements Workload {
  readonly weight = 12;
  readonly #databaseUrls: () => readonly string[];
  readonly #outcomes = new Map<string, Outcome>();

  /** @param databaseUrls Returns the URL of the clients' database on each node. */
  constructor(databaseUrls: () => readonly string[]) {
    this.#databaseUrls = databaseUrls;
  }

  async step(client: ClusterClient): Promise<void> {
    const length = 1 + client.random.below(BURST_MAX);
    await Promise.all(Array.from({ length }, () => this.#increment(client)));
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const values = new Map<string, number>();
    for await (const { key, value } of database.kv.scan<number>({ prefix: PREFIX }))
      values.set(key, value);
    return [...this.#outcomes]
      .filter(([key, outcome]) => !POSSIBLE_VALUES[outcome].includes(values.get(key) ?? 0))
      .map(([key, outcome]) => `${key} is ${values.get(key)}, but its outcome was ${outcome}`);
  }

  async #increment({ environment, knobs, notes, random }: ClusterClient): Promise<void> {
    const key = `${PREFIX}${this.#outcomes.size}`;
    this.#outcomes.set(key, "unknown"); // also if the client dies now
    const url = `${pick(random, this.#databaseUrls())}/keys/${key}`;
    const body = encodeUtf8(JSON.stringify({ increment: 1 }));
    let response: HttpResponse;
    try {
      const { timeoutMs } = knobs;
      response = await environment.network.request(url, { method: "POST", body, timeoutMs });
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#outcomes.set(key, error.outcome);
      return;
    }
    const error = response.status === 200 ? undefined : errorOf(response);
    this.#outcomes.set(key, error?.outcome ?? "applied");
    notes.probe(`http-${error?.outcome ?? "applied"}`);
    if (error !== undefined) notes.refused(error);
  }
}

function errorOf({ body }: HttpResponse): KvsError {
  const { error } = JSON.parse(decodeUtf8(body!)) as { readonly error: KvsError };
  return new KvsError(error.code, error.message, { outcome: error.outcome });
}
