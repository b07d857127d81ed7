/** The options of `mongodb-memory-server`, versions 9 to 12. Those that only concern the program `mongod` have no effect. */

/** Options that only this package has. */
export interface OwnOpts {
  /**
   * Makes the ids, times and random numbers that the server generates repeatable: the same commands
   * in the same order give the same values in each run. It must be a non-negative integer, and
   * cannot be combined with `dbPath`.
   */
  seed?: number | undefined;
  /** Runs the server and its forks in a child process instead of a thread. Default: false. */
  ownProcess?: boolean | undefined;
}

/** Options for a `MongoMemoryServer`. */
export interface MongoMemoryServerOpts extends OwnOpts {
  /** The server's address and storage. */
  instance?: InstanceOpts | undefined;
  /** Turns on authentication, and lists the users to create. */
  auth?: AutomaticAuth | undefined;
  /** What `await using` does with the server. */
  dispose?: DisposeOptions | undefined;
  /** No effect: nothing is downloaded. */
  binary?: object | undefined;
  /** No effect: no `mongod` is started. */
  spawn?: object | undefined;
}

/** The address and storage of one server. */
export interface InstanceOpts {
  /**
   * The port to listen on. If it is in use, the server chooses a free port, unless `portGeneration`
   * is false. Default: a free port.
   */
  port?: number | undefined;
  /** Whether the server may choose another port if `port` is in use. Default: true. */
  portGeneration?: boolean | undefined;
  /** The address to listen on. Default: `127.0.0.1`. */
  ip?: string | undefined;
  /**
   * A name that only appears in `instanceInfo`. To select a database, pass its name to `getUri`.
   */
  dbName?: string | undefined;
  /** The folder in which to store the data. By default, the data stays in memory. */
  dbPath?: string | undefined;
  /** Makes the server present itself as a replica set with this name. */
  replSet?: string | undefined;
  /**
   * Flags for `mongod`. Flags that change how clients connect are rejected. The others are ignored,
   * except for some `--setParameter` flags.
   */
  args?: string[] | undefined;
  /** Has no effect. */
  storageEngine?: string | undefined;
  /** Has no effect. */
  launchTimeout?: number | undefined;
  /** Has no effect. */
  keyfileLocation?: string | undefined;
  /** Has no effect. */
  replicaMemberConfig?: object | undefined;
}

/** Options for a `MongoMemoryReplSet`. */
export interface MongoMemoryReplSetOpts extends OwnOpts {
  /** The options of the set as a whole. */
  replSet?: ReplSetOpts | undefined;
  /** The options of each member. After the first member, only `port` and `portGeneration` apply. */
  instanceOpts?: InstanceOpts[] | undefined;
  /** No effect: nothing is downloaded. */
  binary?: object | undefined;
}

/** The options that apply to a replica set as a whole. */
export interface ReplSetOpts
  extends
    Pick<InstanceOpts, "args" | "dbName" | "ip" | "storageEngine">,
    Pick<MongoMemoryServerOpts, "auth" | "dispose" | "spawn"> {
  /** The name of the replica set. Default: `testset`. */
  name?: string | undefined;
  /** The number of members, at least 1. They share one copy of the data. Default: 1. */
  count?: number | undefined;
  /** Has no effect. */
  configSettings?: object | undefined;
}

/** Authentication options for a server. */
export interface AutomaticAuth {
  /** Whether clients must log in. Default: false. */
  enable?: boolean;
  /** The name of the root user. Default: `mongodb-memory-server-root`. */
  customRootName?: string;
  /** The password of the root user. Default: `rootuser`. */
  customRootPwd?: string;
  /** The users to create in addition to the root user. */
  extraUsers?: CreateUser[];
  /** Has no effect, because missing users are always created. */
  force?: boolean;
  /** Has no effect. */
  keyfileContent?: string;
}

/** A user to create when the server starts. */
export interface CreateUser {
  /** The name of the user. */
  createUser: string;
  /** The user's password. */
  pwd: string;
  /** The user's roles. */
  roles: Role | Role[];
  /** The database for roles that do not name one. Default: `admin`. */
  database?: string;
  /** Not supported: a list that is not empty is rejected. */
  authenticationRestrictions?: object[];
  /** Has no effect. */
  customData?: object;
  /** Has no effect, because every login uses SCRAM-SHA-256. */
  mechanisms?: string[];
  /** Has no effect. */
  digestPassword?: boolean;
}

type Role = string | { role: string; db: string };

/** Options for `stop` and `cleanup`. */
export interface Cleanup {
  /** Discards the in-memory data, and returns the server to the state `new`. */
  doCleanup?: boolean;
  /** Also deletes the folder `dbPath` during the cleanup. */
  force?: boolean;
}

/** Options for disposal by `await using`. */
export interface DisposeOptions {
  /** Whether `await using` stops the server. Default: true. */
  enabled?: boolean;
  /** The options that are passed to `stop`. */
  cleanup?: Cleanup;
}
