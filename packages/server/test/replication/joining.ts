import { encodeDocument } from "@kvs/codec";
import { type Environment, KvsError, isKvsError, sleep } from "@kvs/env";
import {
  CLUSTER_VERSION,
  type Invitation,
  type JoinRequest,
  RequestCode,
  joinRequestDocument,
  readInvitation,
} from "@kvs/protocol/internal";
import { type JoinOptions } from "../../src/replication/membership/identify.ts";
import { Peer } from "../peer.ts";

const PORT = 5000;

/** How a node on a spare host joins. */
export interface JoinOrder {
  readonly token: string;
  /** Members to ask. */
  readonly seeds: readonly string[];
  /** Default: that of the host. */
  readonly nodeName?: string;
  /** Default: where it listens. */
  readonly address?: string;
  readonly version?: number;
}

/** What spare hosts are told to do, over all their restarts, and what came of it. */
export class Joining {
  readonly refusals = new Map<string, unknown>();
  readonly #orders = new Map<string, JoinOrder>();

  begin(host: string, order: JoinOrder): void {
    this.refusals.delete(host);
    this.#orders.set(host, order);
  }

  /** Waits until the host is told to join. */
  async optionsFor(environment: Environment, host: string): Promise<JoinOptions> {
    while (!this.#orders.has(host) || this.refusals.has(host)) await sleep(environment.clock, 10);
    const order = this.#orders.get(host)!;
    const { token, nodeName: name = host, address = `${host}:${PORT}` } = order;
    const { seeds, version = CLUSTER_VERSION } = order;
    return {
      seeds: seeds.map((seed) => `${seed}:${PORT}`),
      ask: (attempt, newestFormat) =>
        ask(environment, seeds, { token, name, address, attempt, version, newestFormat }),
    };
  }

  /** Remembers with what a node was refused. */
  async note(host: string, opening: Promise<void>): Promise<void> {
    try {
      await opening;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.refusals.set(host, error);
    }
  }
}

/** Asks one after the other, over the wire, until one answers that leads. */
async function ask(
  environment: Environment,
  seeds: readonly string[],
  request: JoinRequest,
): Promise<Invitation> {
  for (let turn = 0; ; turn++) {
    const seed = seeds[turn % seeds.length]!;
    try {
      const peer = await Peer.at(environment, `ws://${seed}:${PORT}/v1`);
      const document = encodeDocument(joinRequestDocument(request));
      const [, status, ...fields] = await peer.ask(RequestCode.CLUSTER_JOIN, document);
      peer.connection.close();
      if (status === 0) return readInvitation(fields[0] as Uint8Array);
      const [code, text] = fields as string[];
      if (code !== "NOT_LEADER") throw new KvsError(code!, text!, { outcome: "none" });
    } catch (error) {
      if (!isKvsError(error) || !error.code.startsWith("NET_")) throw error;
    }
    await sleep(environment.clock, 50);
  }
}
