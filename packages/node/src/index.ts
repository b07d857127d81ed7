export {
  type NodeEnvironmentOptions,
  createNodeEnvironment,
  processStatusBytes,
} from "./node-environment.ts";
export { createStderrTrace } from "./stderr-trace.ts";
export { createThreadedCompressors } from "./threaded-compressors.ts";
export { createThreadedNetwork } from "./threaded-network.ts";
export { fileKeyProvider, readKeyFile } from "./file-key-provider.ts";
export { newMasterKeyLine } from "./master-key-provider.ts";
export { type TlsFileHandlers, TlsFiles, type TlsPaths } from "./tls-files.ts";
export { ClientTlsFiles, type ClientTlsTexts } from "./client-tls-files.ts";
export {
  type FileTexts,
  FileWatch,
  type FileWatchOptions,
  type WatchedPaths,
} from "./file-watch.ts";
export { IS_WINDOWS, renameFile } from "./windows-files.ts";
export { variableKeyProvider } from "./variable-key-provider.ts";
export { type KeySource, keyProvider, parseKeySource } from "./key-source.ts";
export { canonicalPath, followLinks, withoutLinks } from "./folder-links.ts";
