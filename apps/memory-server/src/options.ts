/** The options of `mongodb-memory-server`, versions 9 to 12. Those that only concern the program `mongod` have no effect. */

/** Options that only this package has. */
export interface OwnOpts {
  /**
   * An integer from 0. The same commands in the same order then give the same ids, times and random numbers in each run,
   * as far as the server makes them. Not with `dbPath`.
   */
  seed?: number | undefined;
  /** Whether the server and its forks run in a child process. Default: in a thread of this one. */
  ownProcess?: boolean | undefined;
}

export interface MongoMemoryServerOpts extends OwnOpts {
  instance?: InstanceOpts | undefined;
  auth?: AutomaticAuth | undefined;
  dispose?: DisposeOptions | undefined;
  /** No effect: nothing is downloaded. */
  binary?: object | undefined;
  /** No effect: no `mongod` is started. */
  spawn?: object | undefined;
}

export interface InstanceOpts {
  /** Default: a free one. If it is taken, a free one is used, unless `portGeneration` is false. */
  port?: number | undefined;
  portGeneration?: boolean | undefined;
  /** The address to listen on. Default: `127.0.0.1`. */
  ip?: string | undefined;
  /** Only shown in `instanceInfo`; `getUri` takes the name of a database. */
  dbName?: string | undefined;
  /** A folder that keeps the data. Default: they are in memory. */
  dbPath?: string | undefined;
  /** Makes it answer as a replica set of this name. */
  replSet?: string | undefined;
  /** Flags of `mongod`. Those that change how clients connect are refused. Of the others, only some of `--setParameter` have an effect. */
  args?: string[] | undefined;
  /** These four have no effect. */
  storageEngine?: string | undefined;
  launchTimeout?: number | undefined;
  keyfileLocation?: string | undefined;
  replicaMemberConfig?: object | undefined;
}

export interface MongoMemoryReplSetOpts extends OwnOpts {
  replSet?: ReplSetOpts | undefined;
  /** One for each member. Of all but the first, only `port` and `portGeneration` count. */
  instanceOpts?: InstanceOpts[] | undefined;
  binary?: object | undefined;
}

export interface ReplSetOpts
  extends
    Pick<InstanceOpts, "args" | "dbName" | "ip" | "storageEngine">,
    Pick<MongoMemoryServerOpts, "auth" | "dispose" | "spawn"> {
  /** Default: `testset`. */
  name?: string | undefined;
  /** The number of members, at least 1. They share one copy of the data. */
  count?: number | undefined;
  configSettings?: object | undefined;
}

export interface AutomaticAuth {
  /** Whether clients must log in. Default: false. */
  enable?: boolean;
  /** Default: `mongodb-memory-server-root`. */
  customRootName?: string;
  /** Default: `rootuser`. */
  customRootPwd?: string;
  extraUsers?: CreateUser[];
  /** These two have no effect: users that are missing are always created. */
  force?: boolean;
  keyfileContent?: string;
}

export interface CreateUser {
  createUser: string;
  pwd: string;
  roles: Role | Role[];
  /** That of the roles that name none. Default: `admin`. */
  database?: string;
  /** Refused unless it is empty. */
  authenticationRestrictions?: object[];
  /** These three have no effect: every login is by SCRAM-SHA-256. */
  customData?: object;
  mechanisms?: string[];
  digestPassword?: boolean;
}

type Role = string | { role: string; db: string };

export interface Cleanup {
  /** Whether data in memory are dropped, and the state becomes `new`. */
  doCleanup?: boolean;
  /** Whether that also removes the folder `dbPath`. */
  force?: boolean;
}

export interface DisposeOptions {
  /** Whether `await using` stops the server. Default: true. */
  enabled?: boolean;
  cleanup?: Cleanup;
}
