import { place } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

/** Whom this server asks about transactions across stores. Texts are "" for none. Absent from a configuration that a program wrote before they existed. */
export interface AcrossConfig {
  readonly acrossPeersFile?: string;
  readonly acrossAuthorityFile?: string;
}

export const ACROSS_SETTINGS: {
  readonly [Name in keyof AcrossConfig]-?: Setting<string>;
} = {
  acrossPeersFile: {
    path: "across.peers_file",
    variable: "KVS_ACROSS_PEERS_FILE",
    flag: "--across-peers-file <file>",
    description: "URLs of the clusters that share transactions with this one, one per line",
    manual: "../transactions-across.md#after-a-crash",
    schema: place(0),
    fallback: "",
  },
  acrossAuthorityFile: {
    path: "across.authority_file",
    variable: "KVS_ACROSS_AUTHORITY_FILE",
    flag: "--across-authority-file <file>",
    description: "the CA of those clusters; default: this cluster's",
    schema: place(0),
    fallback: "",
  },
};
