export { type NodeEnvironmentOptions, createNodeEnvironment } from "./node-environment.ts";
export { createThreadedCompressors } from "./threads/threaded-compressors.ts";
export { createThreadedNetwork } from "./threads/threaded-network.ts";
export { fileKeyProvider } from "./keys/file-key-provider.ts";
export { renameFile } from "./disk/windows-files.ts";
export { type KeySource, keyProvider } from "./keys/key-source.ts";
