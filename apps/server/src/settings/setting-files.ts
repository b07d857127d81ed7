/**
 * The files with secrets, or with the zone, that settings name. Each is read at the start, where a fault stops the server, and again when it changes.
 * A later content that is missing, empty or malformed is logged, and the earlier one stays in use. The exception is a
 * file that grants access: it grants nothing once it has stayed missing or empty.
 */
import { readFile } from "node:fs/promises";
import { type Trace, isKvsError, withoutCode } from "@kvs/env/internal";
import { ClientTlsFiles, FileWatch } from "@kvs/node/internal";
import { invalid } from "./load-config.ts";
import { SETTINGS, type ServerConfig, type SettingName } from "./settings.ts";

const COMPONENT = "server.files";
/** A file is checked every second. One that is blank for this many checks in a row is not merely being replaced. */
const BLANK_CHECKS = 5;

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
  /** For a file that grants access: the content that grants nothing. It is used while the file stays missing or empty. */
  readonly withdrawn?: string;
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
  follow<T>(name: TextSetting, reading: Reading<T>): () => T {
    const { text, parse, check, mayComeLater, withdrawn } = reading;
    let value = parse(text);
    let taken = text;
    let isRefused = false;
    let blankChecks = 0;
    const isWithdrawn = (next: string | Error): boolean => {
      blankChecks = isBlank(next) ? blankChecks + 1 : 0;
      if (withdrawn === undefined || blankChecks < BLANK_CHECKS) return false;
      isRefused = false;
      value = parse(withdrawn);
      taken = withdrawn;
      const message = "a file stays missing or empty, so its previous content is not used any more";
      this.#trace.event("warn", COMPONENT, message, fieldsOf(name));
      return true;
    };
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
      take: (texts, isNew) => {
        const next = texts.get("file")!;
        return isWithdrawn(next) ? undefined : take(next, isNew);
      },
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

/** Whether a file is empty or does not exist. Other errors, such as those of a failing disk, are nobody's decision. */
function isBlank(content: string | Error): boolean {
  return typeof content === "string" ? content.trim() === "" : content.message.includes("ENOENT");
}

function fieldsOf(name: SettingName): { readonly setting: string } {
  return { setting: SETTINGS[name].path };
}

export function mistake(name: SettingName, why: string): Error {
  return invalid([`${SETTINGS[name].path}: ${why}`]);
}
