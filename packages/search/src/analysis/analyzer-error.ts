import { KvsError } from "@kvs/env";

/**
 * What can be wrong with an analyzer.
 *
 * - `SEARCH_BAD_ANALYZER`: an analyzer's name is unknown, or its definition is invalid; the message lists what is available.
 */
export type AnalyzerErrorCode = "SEARCH_BAD_ANALYZER";

export function badAnalyzer(message: string): KvsError<AnalyzerErrorCode> {
  return new KvsError("SEARCH_BAD_ANALYZER", message, { outcome: "none" });
}

/** A name from a definition, for a message. */
export function quoted(name: string): string {
  return JSON.stringify(name.length > 60 ? `${name.slice(0, 60)}…` : name);
}
