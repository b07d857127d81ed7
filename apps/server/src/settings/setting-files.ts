/**
 * The files with secrets, or with the zone, that settings name. Each is read at the start, where a fault stops the server, and again when it changes.
 * A later content that is missing, empty or malformed is logged, and the earlier one stays in use.
 */
import { readFile } from "node:fs/promises";
import { type Trace, isKvsError, withoutCode } from "@kvs/env";
import { ClientTlsFiles, FileWatch } from "@kvs/node";
import { invalid } from "./load-config.ts";
import { SETTINGS, type ServerConfig, type SettingName } from "./settings.ts";

const COMPONENT = "server.files";

type AuthoritySetting = "standbyAuthorityFile" | "acrossAuthorityFile";
type TextSetting =
  | "standbySecretFile"
  | "acrossPeersFile"
  | "joinSecretFile"
  | "jwtKeysFile"
  | "auditKeyFile"
  | "zoneFile";
type Paths = Pick<ServerConfig, AuthoritySetting | TextSetting>;

/** A file's first content, and how to read the later ones. */
interface Reading<T> {
  readonly text: string;
  /** Its messages must not quote the text. @throws {Error} if the text is unusable. */
  readonly parse: (text: string) => T;
  /** A further check, of later contents only. @throws {Error} */
  readonly check?: (text: string) => void | Promise<void>;
  /** Whether the file may be missing or empty, without a warning, until its first content. */
  readonly mayComeLater?: boolean;
}

export class SettingFiles {
  readonly #trace: Trace;
  readonly #paths: Paths;
  readonly #watches: (FileWatch<"file"> | ClientTlsFiles)[] = [];

  constructor(trace: Trace, paths: Paths) {
    this.#trace = trace;
    this.#paths = paths;
  }

  /** The text of a file; `undefined` if the setting names none. @throws {KvsError} `CONFIG_INVALID`. */
  async read(name: keyof Paths): Promise<string | undefined> {
    const path = this.#paths[name] ?? "";
    if (path === "") return undefined;
    try {
      return await readFile(path, "utf8");
    } catch (error) {
      throw mistake(name, `cannot read ${path} (${(error as NodeJS.ErrnoException).code})`);
    }
  }

  /**
   * Follows the file of a setting until `close`.
   *
   * @returns A function that gives the value of the last good content.
   * @throws What `parse` throws for the first content.
   */
  follow<T>(name: TextSetting, { text, parse, check, mayComeLater }: Reading<T>): () => T {
    let value = parse(text);
    let taken = text;
    let isRefused = false;
    const take = async (next: string | Error, isNew: boolean): Promise<void> => {
      isRefused = false;
      if (next === taken) return;
      const hasContent = typeof next === "string" && next.trim() !== "";
      if (mayComeLater === true && taken.trim() === "" && !hasContent) return;
      try {
        if (typeof next !== "string") throw next;
        if (next.trim() === "") throw new Error("the file is empty");
        await check?.(next);
        value = parse(next);
        taken = next;
        this.#trace.event("info", COMPONENT, "reloaded a changed file", fieldsOf(name));
      } catch (error) {
        isRefused = true;
        if (isNew)
          this.#refused(name, isKvsError(error) ? withoutCode(error) : (error as Error).message);
      }
    };
    const watch = new FileWatch<"file">({
      paths: { file: this.#paths[name] },
      texts: new Map([["file", text]]),
      isUtf8: true, // as at the start, or the same bytes would stand for another secret
      take: (texts, isNew) => take(texts.get("file")!, isNew),
      wantsAgain: () => isRefused, // the mode of a file can be mended without a change of its content
    });
    this.#watches.push(watch);
    watch.start();
    return () => value;
  }

  /** Reads and follows a file of authorities; `undefined` if the setting names none. @throws {KvsError} `CONFIG_INVALID`. */
  async followAuthority(name: AuthoritySetting): Promise<(() => string) | undefined> {
    const authority = await this.read(name);
    if (authority === undefined) return undefined;
    const refused = (reason: string): void => this.#refused(name, reason);
    const files = new ClientTlsFiles({ authority: this.#paths[name] }, { authority }, refused);
    this.#watches.push(files);
    return () => files.texts.authority!;
  }

  /** Reads all followed files now. */
  async reload(): Promise<void> {
    await Promise.all(this.#watches.map((watch) => watch.reload()));
  }

  close(): void {
    for (const watch of this.#watches) watch.close();
  }

  #refused(name: keyof Paths, reason: string): void {
    const message = "could not reload a changed file; still using its previous content";
    this.#trace.event("warn", COMPONENT, message, { ...fieldsOf(name), reason });
  }
}

function fieldsOf(name: SettingName): { readonly setting: string } {
  return { setting: SETTINGS[name].path };
}

export function mistake(name: SettingName, why: string): Error {
  return invalid([`${SETTINGS[name].path}: ${why}`]);
}
