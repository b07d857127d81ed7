import { decodeUtf8, encodeUtf8, isUtf8, toHex } from "@kvs/codec/internal";
import { type Environment, Mutex, readFullyAt } from "@kvs/env/internal";
import { replaceFile, timelinePath } from "@kvs/txn/internal";

/**
 * Names a run of commits of which a store has lost none. A restore or promotion begins another timeline, and no two stores
 * write the same one.
 */
export interface StoreTimeline {
  readonly isServer: boolean;
  /** The current timeline, in 32 hexadecimal digits. A store gets its first one here, durably. */
  begin(): Promise<string>;
  /** Whether the store has every commit that was ever made on this timeline. */
  isOn(timeline: string): Promise<boolean>;
}

/**
 * The timeline of an embedded store. It is in a file, because no backup holds that file. The file also names its folder, so
 * that a copy of the whole folder begins another timeline.
 */
export class FolderTimeline implements StoreTimeline {
  readonly isServer = false;
  readonly #environment: Environment;
  readonly #folder: string;
  readonly #mutex = new Mutex();
  #timeline: string | undefined;

  constructor(environment: Environment, folder: string) {
    this.#environment = environment;
    this.#folder = folder;
  }

  get #name(): string {
    return this.#environment.canonicalPath?.(this.#folder) ?? this.#folder;
  }

  async begin(): Promise<string> {
    return this.#timeline ?? this.#mutex.run(async () => (await this.#read()) ?? this.#write());
  }

  async isOn(timeline: string): Promise<boolean> {
    return timeline === (this.#timeline ?? (await this.#mutex.run(() => this.#read())));
  }

  /** A damaged file counts as absent, which leaves transactions in doubt and decides none wrongly. */
  async #read(): Promise<string | undefined> {
    const { disk } = this.#environment;
    const path = timelinePath(this.#folder);
    const stat = this.#timeline === undefined ? await disk.stat(path) : undefined;
    if (stat === undefined) return this.#timeline;
    await disk.syncDirectory(this.#folder); // a process that was killed may have replaced the file without it
    const bytes = new Uint8Array(stat.sizeBytes);
    const file = await disk.open(path, { readOnly: true });
    await readFullyAt(file, bytes, 0).finally(() => file.close());
    const [, timeline, folder] = /^([\da-f]{32}) (.*)\n$/s.exec(textOf(bytes)) ?? [];
    return (this.#timeline = folder === this.#name ? timeline : undefined);
  }

  async #write(): Promise<string> {
    const [environment, folder] = [this.#environment, this.#folder];
    const timeline = toHex(environment.random.fill(new Uint8Array(16)));
    const line = encodeUtf8(`${timeline} ${this.#name}\n`);
    await replaceFile(environment, folder, timelinePath(folder), line);
    return (this.#timeline = timeline);
  }
}

function textOf(bytes: Uint8Array): string {
  return isUtf8(bytes) ? decodeUtf8(bytes) : "";
}
