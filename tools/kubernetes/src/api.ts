import { type IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";
import { json, text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import type { KubernetesObject } from "@kubernetes/client-node";

/** Between two rounds of a loop. A round that has nothing to do reads only memory. */
export const PAUSE_MS = 200;

/** The API server, by its paths. Objects are as it sends them, so their times are strings. */
export class Api {
  readonly authority: string;
  readonly #url: string;
  readonly #token: string;
  readonly #agent: Agent;

  constructor(url: string, authority: string, token: string) {
    this.authority = authority;
    this.#url = url;
    this.#token = token;
    this.#agent = new Agent({ ca: authority, keepAlive: true });
  }

  async get<T>(path: string): Promise<T> {
    return (await json(await this.#send("GET", path))) as T;
  }

  async create<T>(path: string, object: object): Promise<T> {
    return (await json(await this.#send("POST", path, object))) as T;
  }

  /** A strategic merge: conditions of other types stay. */
  async patch(path: string, changes: object): Promise<void> {
    await text(await this.#send("PATCH", path, changes));
  }

  /** Deletes the object at once, and never its successor of the same name. */
  async remove(path: string, { metadata }: KubernetesObject): Promise<void> {
    const options = { gracePeriodSeconds: 0, preconditions: { uid: metadata!.uid } };
    await text(await this.#send("DELETE", path, options));
  }

  async waitFor(path: string): Promise<void> {
    for (; ; await setTimeout(PAUSE_MS)) {
      const answer = await this.#send("GET", path).catch(() => undefined);
      if (answer !== undefined) return void answer.resume();
    }
  }

  /** All objects of a kind, by `namespace/name` or `name`. The map stays up to date. */
  async watch<T extends KubernetesObject>(path: string): Promise<ReadonlyMap<string, T>> {
    const objects = new Map<string, T>();
    const list = async (): Promise<string> => {
      const { items, metadata } = await this.get<KubernetesObject & { items: T[] }>(path);
      objects.clear();
      for (const object of items) objects.set(keyOf(object), object);
      return metadata!.resourceVersion!;
    };
    await list();
    repeat(async () => {
      const input = await this.#send("GET", `${path}?watch=true&resourceVersion=${await list()}`);
      for await (const line of createInterface({ input })) {
        const { type, object } = JSON.parse(line) as { type: string; object: T };
        if (type === "DELETED") objects.delete(keyOf(object));
        else if (type !== "ERROR") objects.set(keyOf(object), object);
      }
    });
    return objects;
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const content = body === undefined ? "" : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": `application/${method === "PATCH" ? "strategic-merge-patch+json" : "json"}`,
      "content-length": Buffer.byteLength(content),
    };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.#url + path, { method, headers, agent: this.#agent }, resolve)
        .on("error", reject)
        .end(content);
    });
    if (answer.statusCode! < 300) return answer;
    throw new Error(`${method} ${path}: ${await text(answer)}`);
  }
}

/** Runs a round again and again. A failure is logged, and the next round repairs it. */
export function repeat(round: () => Promise<void>, pauseMs: number = PAUSE_MS): void {
  void (async () => {
    for (; ; await setTimeout(pauseMs)) await round().catch(report);
  })();
}

export function report(failure: unknown): void {
  console.error(new Date().toISOString(), String(failure));
}

function keyOf({ metadata }: KubernetesObject): string {
  const { namespace, name = "" } = metadata!;
  return namespace === undefined ? name : `${namespace}/${name}`;
}
