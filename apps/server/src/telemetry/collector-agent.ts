import { ClientTlsFiles, type ClientTlsTexts } from "@kvs/node/internal";
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { type Destination } from "./variables.ts";

/**
 * The connections to a collector whose certificates are in files. The SDK would read these files only once, and the export would
 * end with the client's certificate.
 */
export class CollectorAgent {
  readonly agent: Agent = new Agent({ keepAlive: true });
  readonly #files: ClientTlsFiles;

  constructor(paths: NonNullable<Destination["tlsFiles"]>, report: (problem: string) => void) {
    const entries = Object.entries(paths).map(([name, path]) => [name, textOf(path)]);
    const files = new ClientTlsFiles(paths, Object.fromEntries(entries) as ClientTlsTexts, report);
    this.#files = files;
    // An agent reads its options for each request, and shares a socket only among requests with the same certificates.
    Object.defineProperties(this.agent.options, {
      ca: { enumerable: true, get: () => files.texts.authority },
      cert: { enumerable: true, get: () => files.texts.certificate },
      key: { enumerable: true, get: () => files.texts.key },
    });
  }

  close(): void {
    this.#files.close();
    this.agent.destroy();
  }
}

/** The SDK reports a file that cannot be read at the start. */
function textOf(path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
