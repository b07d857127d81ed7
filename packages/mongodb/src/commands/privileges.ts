/** `showPrivileges`: what KVS's roles allow, as MongoDB's resources and actions. Tools decide by them what they offer. */
import type { GatewayRights, Operation } from "@kvs/protocol";
import type { Reply } from "../command.ts";

/** By action, the operations that its command needs. Of an inner list, one is enough. */
type Actions = Readonly<Record<string, readonly (Operation | readonly Operation[])[]>>;

const OF_COLLECTIONS: Actions = {
  bypassDocumentValidation: ["changeCollection"],
  changeStream: ["watch", "find"],
  collMod: ["changeCollection"],
  collStats: ["stats"],
  compact: ["compact", "stats"],
  createCollection: ["insert"],
  createIndex: ["createIndex", "find"],
  createSearchIndexes: ["createIndex", "find"],
  dropCollection: ["drop"],
  dropIndex: ["dropIndex"],
  dropSearchIndex: ["dropIndex"],
  find: ["find"],
  insert: [["insert", "modify"]],
  listIndexes: ["indexes"],
  listSearchIndexes: ["indexes"],
  remove: ["modify", "find"],
  update: ["modify", "find"],
  updateSearchIndex: ["createIndex", "dropIndex", "find"],
  validate: ["validate", "find"],
};
const OF_DATABASES: Actions = {
  ...OF_COLLECTIONS,
  dbStats: ["stats"],
  dropDatabase: ["dropDatabase"],
  enableProfiler: ["setSlowQueryThreshold", "slowQueries"],
  indexStats: ["indexes", "find"],
  listCollections: ["stats"],
  renameCollectionSameDB: ["renameCollection", "find"],
  viewUser: ["accounts"],
};
const OF_CLUSTER: Actions = {
  inprog: ["operations"],
  killop: ["killOperation"],
  listDatabases: ["stats"],
  serverStatus: ["stats"],
  top: ["top"],
};

/** An empty name in a resource stands for all, as in MongoDB. A resource without actions is left out. */
export function privilegesOf(rights: readonly GatewayRights[]): Reply[] {
  const privileges = [];
  for (const { database: db = "", collection = "", operations } of rights) {
    const actions = allowedOf(collection === "" ? OF_DATABASES : OF_COLLECTIONS, operations);
    privileges.push({ resource: { db, collection }, actions });
    if (db === "" && collection === "")
      privileges.push({ resource: { cluster: true }, actions: allowedOf(OF_CLUSTER, operations) });
  }
  return privileges.filter(({ actions }) => actions.length > 0);
}

function allowedOf(actions: Actions, operations: ReadonlySet<string>): string[] {
  return Object.keys(actions).filter((action) =>
    actions[action]!.every((need) => [need].flat().some((each) => operations.has(each))),
  );
}
