/** What `import … from "kvsdb/env"` gives: the errors of the layers, and environments for those who assemble a layer themselves. */
export * from "@kvs/env";
export { type NodeEnvironmentOptions, createNodeEnvironment } from "@kvs/node";
