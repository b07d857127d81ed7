/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { canonicalPath, followLinks, withoutLinks } from "./disk/folder-links.ts";
export { IS_WINDOWS } from "./disk/windows-files.ts";
export { FileWatch } from "./file-watch.ts";
export { readKeyFile } from "./keys/file-key-provider.ts";
export { parseKeySource } from "./keys/key-source.ts";
export { newMasterKeyLine } from "./keys/master-key-provider.ts";
export { processStatusBytes } from "./node-environment.ts";
export { createStderrTrace } from "./stderr-trace.ts";
export { ClientTlsFiles, type ClientTlsTexts } from "./tls/client-tls-files.ts";
export { TlsFiles } from "./tls/tls-files.ts";
