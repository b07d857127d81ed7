import { type Collection } from "@kvs/protocol";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

/** Documents that are written to at a time; then others take their place. */
const DOCUMENTS = 3;
const STEPS_PER_DOCUMENT = 40;

interface Held {
  readonly value: number;
}

/** Documents that are inserted, read and replaced on a condition; none is removed. */
export class Documents implements Workload {
  readonly weight = 4;
  readonly #versions = new Map<string, number>();
  /** The version of a new document, if it is known. */
  readonly #firstVersion: number | undefined;
  #steps = 0;

  /** @param wasDropped Whether the database may have been dropped before. Versions then continue from the old documents'. */
  constructor(wasDropped: boolean) {
    this.#firstVersion = wasDropped ? undefined : 1;
  }

  async step(client: ClusterClient): Promise<void> {
    const { random } = client;
    const group = Math.floor(this.#steps++ / (DOCUMENTS * STEPS_PER_DOCUMENT));
    const id = `${group}-${random.below(DOCUMENTS)}`;
    const version = this.#versions.get(id);
    if (version === undefined) await this.#insert(client, id);
    else if (random.chance(0.4)) await this.#read(client, id);
    else await this.#replace(client, id, random.chance(0.7) ? version : undefined);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const ids = [...this.#versions.keys()];
    for (const id of ids) await this.#read(client, id);
    const count = await collectionOf(client).count({});
    return count >= ids.length ? [] : [`${count} documents, not ${ids.length} or more`];
  }

  async #insert(client: ClusterClient, id: string): Promise<void> {
    const value = client.history.newValue();
    const asked = { type: "put", key: `document-${id}`, value, ifVersion: 0 } as const;
    await client.change(asked, async () => {
      await collectionOf(client).insert({ _id: id, value });
      return { ...asked, version: this.#firstVersion };
    });
    this.#versions.set(id, 1);
  }

  async #read(client: ClusterClient, id: string): Promise<void> {
    const asked = { type: "get", key: `document-${id}`, value: undefined } as const;
    await client.askKey(asked, async () => {
      const found = await collectionOf(client).getDocument(id);
      if (found !== undefined) this.#versions.set(id, found._version);
      const answer = { ...asked, value: found?.data.value, version: found?._version };
      return { result: undefined, answer };
    });
  }

  async #replace(client: ClusterClient, id: string, ifVersion: number | undefined): Promise<void> {
    const value = client.history.newValue();
    const asked = { type: "put", key: `document-${id}`, value, ifVersion } as const;
    await client.change(asked, async () => {
      const options = ifVersion === undefined ? {} : { ifVersion };
      const isThere = await collectionOf(client).update(id, { value }, options);
      if (!isThere) client.notes.broke("documents stay", `${id} is gone`);
      return ifVersion === undefined ? asked : { ...asked, version: ifVersion + 1 };
    });
  }
}

function collectionOf({ database }: ClusterClient): Collection<Held & { readonly _id?: string }> {
  return database.collection("documents");
}
