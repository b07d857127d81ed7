/**
 * The file `service` in a node's folder: the node's identity, and where it finds its peers.
 *
 * The member table has the addresses too, but a node must reach a majority before it can apply the log that holds them.
 */
import { type Environment, Mutex, readFile, replaceFile } from "@kvs/env/internal";

import { type NodeId } from "../core/ids.ts";
import { decodeRecord, encodeRecord } from "./values.ts";

export interface NodeFileContent {
  readonly self: NodeId;
  /** A random number that tells this folder from an emptied one with the same node id. */
  readonly folder: number;
  /** Keeps the group apart from others. It is 0 until a joining node has been admitted. */
  readonly cluster: number;
  /** That of the member table, from the time when this node first saw one. Until then it is 0. */
  readonly origin: number;
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** The option `members` at the last start, which shows the addresses that the user has changed since. */
  readonly configured: ReadonlyMap<NodeId, string>;
}

export class NodeFile {
  readonly #environment: Environment;
  readonly #folderPath: string;
  readonly #writing = new Mutex();
  #content: NodeFileContent;

  constructor(environment: Environment, folderPath: string, content: NodeFileContent) {
    this.#environment = environment;
    this.#folderPath = folderPath;
    this.#content = content;
  }

  /** @throws {KvsError} `RAFT_LOG_DAMAGED`; errors of the disk. */
  static async read(
    { disk }: Environment,
    folderPath: string,
  ): Promise<NodeFileContent | undefined> {
    const path = `${folderPath}/service`;
    const bytes = await readFile(disk, path);
    return bytes && (decodeRecord(`the file ${path}`, bytes) as NodeFileContent);
  }

  get content(): NodeFileContent {
    return this.#content;
  }

  /** The change is visible at once, and durable when this resolves. */
  update(change: Partial<NodeFileContent>): Promise<void> {
    this.#content = { ...this.#content, ...change };
    const folder = this.#folderPath;
    return this.#writing.run(() =>
      replaceFile(this.#environment, folder, `${folder}/service`, encodeRecord(this.#content)),
    );
  }

  /** Waits for the writes that have begun. */
  close(): Promise<void> {
    return this.#writing.run(() => undefined);
  }
}
