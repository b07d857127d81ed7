/**
 * Notices when files with secrets and certificates change.
 *
 * 1. Files are compared by content, at intervals. Events of the file system miss a link that is swapped further up the
 *    path, as Kubernetes does, and files on other machines.
 * 2. A change is passed on once two readings agree, so that a file is not taken while it is written, nor a certificate
 *    before its key. A writer may pause for longer, so the receiver still checks what it gets. The rest then comes as a
 *    further change.
 * 3. A file that cannot be read is passed on as an error. The receiver keeps the earlier content.
 */
import { readFile, stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

const LOOK_MS = 1000;
/** The time between the two readings of rule 2. */
const SETTLE_MS = 100;
/** A list of this length revokes 20,000 certificates. */
const FILE_MAX_BYTES: number = 1 << 20;

/** The paths of files, by names of the caller's choice. A name without a path is left out. */
export type WatchedPaths<Name extends string> = { readonly [Each in Name]?: string | undefined };

/** The text of each file, or why it cannot be read. */
export type FileTexts<Name extends string> = ReadonlyMap<Name, string | Error>;

export interface FileWatchOptions<Name extends string> {
  readonly paths: WatchedPaths<Name>;
  /** What the caller has read. The first look compares with it. */
  readonly texts: FileTexts<Name>;
  /** Gets new texts, one call at a time. `isNew` is false if it gets them again only because of `wantsAgain`. It must not fail. */
  readonly take: (texts: FileTexts<Name>, isNew: boolean) => void | Promise<void>;
  /** Whether every file is read as UTF-8. Default: one that begins with the mark of UTF-16 is decoded as that. */
  readonly isUtf8?: boolean;
  /** Whether texts that were unusable may be good by now, although they have not changed. Default: no. */
  readonly wantsAgain?: () => boolean;
}

/** Watches a group of files that belong together. It does not keep the process alive. */
export class FileWatch<Name extends string> {
  readonly #options: FileWatchOptions<Name>;
  #texts: FileTexts<Name>;
  #timer: NodeJS.Timeout | undefined;
  #looking: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(options: FileWatchOptions<Name>) {
    this.#options = options;
    this.#texts = options.texts;
  }

  /** Looks every second, until `close`. */
  start(): void {
    if (this.#timer !== undefined) return;
    this.#isClosed = false;
    this.#timer = setTimeout(() => {
      void this.#enqueue(false).then(() => this.#timer?.refresh());
    }, LOOK_MS).unref();
  }

  /** Reads the files now, and passes them on even if nothing has changed. */
  reload(): Promise<void> {
    return this.#enqueue(true);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #enqueue(isAsked: boolean): Promise<void> {
    this.#looking = this.#looking.then(() => this.#look(isAsked));
    return this.#looking;
  }

  async #look(isAsked: boolean): Promise<void> {
    const { paths, take, wantsAgain, isUtf8 } = this.#options;
    const texts = await readTexts(paths, isUtf8);
    const isChanged = !areSame(texts, this.#texts);
    if (isChanged && !isAsked) {
      await sleep(SETTLE_MS, undefined, { ref: false });
      if (!areSame(texts, await readTexts(paths, isUtf8))) return;
    }
    const isNew = isChanged || isAsked;
    if (this.#isClosed || !(isNew || wantsAgain?.() === true)) return;
    this.#texts = texts;
    await take(texts, isNew);
  }
}

export async function readTexts<Name extends string>(
  paths: WatchedPaths<Name>,
  isUtf8 = false,
): Promise<FileTexts<Name>> {
  const texts = new Map<Name, string | Error>();
  for (const [name, path] of Object.entries(paths) as [Name, string | undefined][]) {
    if (path !== undefined) texts.set(name, await readText(path, isUtf8));
  }
  return texts;
}

async function readText(path: string, isUtf8: boolean): Promise<string | Error> {
  try {
    const found = await stat(path);
    if (!found.isFile()) return new Error("it is not a regular file"); // a pipe would never end
    if (found.size > FILE_MAX_BYTES) return new Error("it is larger than 1 MiB");
    const bytes = await readFile(path);
    const isUtf16 = !isUtf8 && bytes[0] === 0xff && bytes[1] === 0xfe; // as PowerShell writes
    return bytes.toString(isUtf16 ? "utf16le" : "utf8");
  } catch (error) {
    return new Error(`it cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
}

function areSame<Name extends string>(one: FileTexts<Name>, other: FileTexts<Name>): boolean {
  return [...one].every(([name, text]) => String(text) === String(other.get(name)));
}
