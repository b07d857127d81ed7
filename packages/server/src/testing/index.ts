export {
  EngineDatabase,
  EngineDatabases,
  type EngineDatabasesOptions,
  EngineStorage,
} from "./engine-databases.ts";
