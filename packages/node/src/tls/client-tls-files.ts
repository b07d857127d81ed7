/** The PEM files with which a program that runs for long connects to others. */
import { type X509Certificate } from "node:crypto";
import { type FileTexts, FileWatch, type WatchedPaths } from "../file-watch.ts";
import { readCertificates, readPrivateKey, reading } from "./pem.ts";
import { readRevoked } from "./revocation-list.ts";

type Part = "authority" | "certificate" | "key" | "revoked";

/** The texts of the files that there are. */
export type ClientTlsTexts = { readonly [Each in Part]?: string | undefined };

/** Keeps the texts of a client's files current, until `close`. All of them are taken together, or none is. */
export class ClientTlsFiles {
  readonly #watch: FileWatch<Part>;
  #texts: ClientTlsTexts;

  /**
   * @param texts What the caller has read of the files.
   * @param refused Is told why a change is unusable. The earlier texts stay in use.
   */
  constructor(paths: WatchedPaths<Part>, texts: ClientTlsTexts, refused: (reason: string) => void) {
    this.#texts = texts;
    const take = (next: FileTexts<Part>): void => {
      try {
        this.#texts = checked(paths, next);
      } catch (error) {
        refused((error as Error).message);
      }
    };
    const first = new Map(Object.entries(texts)) as FileTexts<Part>;
    this.#watch = new FileWatch({ paths, texts: first, take });
    this.#watch.start();
  }

  /** The last good content. */
  get texts(): ClientTlsTexts {
    return this.#texts;
  }

  /** Reads the files now. */
  reload(): Promise<void> {
    return this.#watch.reload();
  }

  close(): void {
    this.#watch.close();
  }
}

/** @throws {Error} with the file and its fault. */
function checked(paths: WatchedPaths<Part>, texts: FileTexts<Part>): ClientTlsTexts {
  const read = <T>(part: Part, parse: (text: string) => T): T | undefined => {
    const text = texts.get(part);
    if (text === undefined) return undefined;
    return reading(paths[part]!, () => {
      if (typeof text !== "string") throw text;
      return parse(text);
    });
  };
  read("authority", readCertificates);
  read("revoked", readRevoked);
  const own: X509Certificate | undefined = read("certificate", readCertificates)?.[0];
  read("key", (text) => own && readPrivateKey(text, own));
  return Object.fromEntries(texts) as ClientTlsTexts;
}
