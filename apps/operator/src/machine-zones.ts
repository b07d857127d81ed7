import type { V1NodeList } from "@kubernetes/client-node";
import { ZONE_LABEL } from "./manifests.ts";

/** All clusters share one list for so long. A pod that starts on a new machine meanwhile gets its zone afterwards. */
const LIST_MS = 15_000;
/** A machine's object lists its images, and may take 50 kB. All of a large installation would not fit the operator's memory. */
const PAGE_MACHINES = 100;

type Zones = Readonly<Record<string, string>>;

/** Lists the machines that have a zone. `token` comes from the page before. */
type ReadPage = (limit: number, token: string | undefined) => Promise<V1NodeList>;

/** The zones of Kubernetes' machines. One listing at a time serves all callers, and holds one page of machines. */
export class MachineZones {
  readonly #readPage: ReadPage;
  #listing: Promise<Zones> | undefined;
  #untilMs = 0;

  constructor(readPage: ReadPage) {
    this.#readPage = readPage;
  }

  /** In the order of the machines' names. After a failure, the next call lists them anew. */
  byMachine(): Promise<Zones> {
    if (this.#listing === undefined || Date.now() >= this.#untilMs) {
      this.#untilMs = Infinity;
      this.#listing = this.#list();
      this.#listing.then(
        () => (this.#untilMs = Date.now() + LIST_MS),
        () => (this.#untilMs = 0),
      );
    }
    return this.#listing;
  }

  async #list(): Promise<Zones> {
    const zones: (readonly [string, string])[] = [];
    let token: string | undefined;
    do {
      const page = await this.#readPage(PAGE_MACHINES, token);
      for (const { metadata } of page.items)
        zones.push([metadata!.name!, metadata!.labels![ZONE_LABEL]!]);
      token = page.metadata?._continue;
    } while (token);
    return Object.fromEntries(zones);
  }
}
