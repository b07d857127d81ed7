export {
  type NodeEnvironmentOptions,
  createNodeEnvironment,
  processStatusBytes,
} from "./node-environment.ts";
export { createStderrTrace } from "./stderr-trace.ts";
export { createThreadedCompressors } from "./threads/threaded-compressors.ts";
export { createThreadedNetwork } from "./threads/threaded-network.ts";
export { fileKeyProvider, readKeyFile } from "./keys/file-key-provider.ts";
export { newMasterKeyLine } from "./keys/master-key-provider.ts";
export { type TlsFileHandlers, TlsFiles, type TlsPaths } from "./tls/tls-files.ts";
export { ClientTlsFiles, type ClientTlsTexts } from "./tls/client-tls-files.ts";
export {
  type FileTexts,
  FileWatch,
  type FileWatchOptions,
  type WatchedPaths,
} from "./file-watch.ts";
export { IS_WINDOWS, renameFile } from "./disk/windows-files.ts";
export { variableKeyProvider } from "./keys/variable-key-provider.ts";
export { type KeySource, keyProvider, parseKeySource } from "./keys/key-source.ts";
export { canonicalPath, followLinks, withoutLinks } from "./disk/folder-links.ts";
