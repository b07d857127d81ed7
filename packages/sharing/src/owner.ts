import { encodeUtf8, toHex } from "@kvs/codec/internal";
import {
  type ByteStream,
  type Clock,
  type Environment,
  type FileLock,
  KEY_BYTES,
  type LocalListener,
  type Network,
  hashesOf,
  scheduleUpkeep,
} from "@kvs/env/internal";
import {
  type ContinuousBackup,
  type FolderRequest,
  type OpenedStore,
  openEngine,
} from "@kvs/query/engine/internal";
import { EmbeddedSessions, Server, type ServerLimits } from "@kvs/server/internal";
import { greetJoiner } from "./local-connection.ts";
import { type OwnerNote, SECRET_CONTEXT, readNote, sharedPaths, writeNote } from "./owner-note.ts";
import { answerAboutBackup } from "./remote-backup.ts";

/** What the owner's server takes for its address. A local socket has no port, and nothing connects to this one. */
export const SERVER_ADDRESS = { host: "127.0.0.1", port: 1 } as const;

/** A program should not meet limits in a joined process that it does not have in the owner. */
const LIMITS: Partial<ServerLimits> = {
  cursorsMax: 100_000,
  transactionsMax: 100_000,
  transactionTimeoutMsMax: 3_600_000,
  // Long enough for the others to fetch the rest of their cursors. Their requests are repeated at the next owner.
  closeGraceMs: 250,
};

/**
 * The time for the backup of an owner that leaves. It waits for the target while it still serves the others, because nobody can
 * write during the last upload, which has what they have written meanwhile.
 */
const BACKUP_MS = { serving: 8000, last: 2000, lastAfterFailure: 500 } as const;

/** The process that has the store of a shared folder open, and serves the others. */
export class Owner {
  readonly opened: OpenedStore;
  readonly note: OwnerNote;
  readonly #parts: OwnerParts;
  #closing: Promise<void> | undefined;

  private constructor(parts: OwnerParts) {
    this.opened = parts.opened;
    this.note = parts.note;
    this.#parts = parts;
  }

  /**
   * Opens the store, listens, and writes the note.
   *
   * @param lock The lock of the shared folder. It is the owner's once this call has succeeded.
   * @throws {KvsError} as `openEngine`, `Network.listenLocal` and `KeyProvider.wrap`.
   */
  static async start(given: Environment, request: FolderRequest, lock: FileLock): Promise<Owner> {
    const environment = { ...given, clock: upkeepClock(given.clock) };
    const { disk } = environment;
    const { path, encryption } = request.store;
    const sessions = new EmbeddedSessions(environment);
    const socket = new OwnerSocket(
      environment,
      sharedPaths(path).directory,
      (await readNote(disk, path))?.address,
    );
    const onFailure = (error: unknown): void => {
      void socket.close(); // the others get no answer from a store that has failed, and ask the next owner
      request.store.onFailure?.(error);
    };
    const store = { ...request.store, onFailure };
    const opened = await openEngine(environment, store, request.backup?.plan(), (log) =>
      sessions.wrapLog(log),
    );
    socket.backup = opened.backup;
    let server: Server | undefined;
    try {
      const serving = { ...environment, network: socket.network };
      const databases = await sessions.serve(opened.engine);
      server = await Server.start(serving, { ...SERVER_ADDRESS, databases, limits: LIMITS });
      const wrapped = await encryption?.provider.wrap(socket.secret, SECRET_CONTEXT);
      const note: OwnerNote = {
        folder: request.identify(),
        address: socket.address,
        secret: wrapped?.bytes ?? socket.secret,
        ...(wrapped && { masterKeyName: wrapped.masterKeyName }),
        settings: {
          ...commonSettings(environment, request),
          history: opened.store.history?.windowMs ?? 0,
        },
      };
      await writeNote(disk, path, note);
      return new Owner({ opened, server, lock, note });
    } catch (error) {
      await server?.close();
      await opened.close().catch(() => undefined); // why it cannot serve says more
      throw error;
    }
  }

  /** Leaves the folder to the next process. A second call waits for the first. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { server, opened, lock } = this.#parts;
    try {
      const isUploaded = opened.backup && (await opened.backup.settle(BACKUP_MS.serving));
      await server.close();
      await opened.close(isUploaded === true ? BACKUP_MS.last : BACKUP_MS.lastAfterFailure);
    } finally {
      await lock.release();
    }
  }
}

interface OwnerParts {
  readonly opened: OpenedStore;
  readonly server: Server;
  readonly lock: FileLock;
  readonly note: OwnerNote;
}

/**
 * The options that a takeover must not change, since data would be lost. A URL may hold
 * credentials, so it is hashed. An omitted `history` keeps the stored window, so it is not listed.
 */
export function commonSettings(
  environment: Environment,
  { backup, store }: FolderRequest,
): OwnerNote["settings"] {
  return {
    backupTo: toHex(hashesOf(environment).sha256(encodeUtf8(backup?.url ?? ""))),
    ...(store.historyMs !== undefined && { history: store.historyMs }),
  };
}

/** A local socket in the place of a server's port. Only connections that have proved the secret reach the server. */
class OwnerSocket {
  readonly secret: Uint8Array;
  readonly network: Network;
  backup: ContinuousBackup | undefined;
  #listener: LocalListener | undefined;
  #closing: Promise<void> | undefined;

  constructor(environment: Environment, folder: string, replaces: string | undefined) {
    const { network, random } = environment;
    const secret = random.fill(new Uint8Array(KEY_BYTES));
    this.secret = secret;
    this.network = {
      connect: network.connect.bind(network),
      request: network.request.bind(network),
      listen: async (options) => {
        const accept = async (stream: ByteStream): Promise<void> => {
          const joiner = await greetJoiner(environment, stream, secret);
          if (joiner === undefined) return;
          if (joiner.purpose === "wire") options.connection(joiner.connection);
          else await answerAboutBackup(joiner.connection, joiner.purpose, this.backup);
        };
        this.#listener = await network.listenLocal!({
          replaces,
          folder,
          stream: (stream) => void accept(stream),
        });
        return { port: SERVER_ADDRESS.port, close: () => this.close() };
      },
    };
  }

  get address(): string {
    return this.#listener!.address;
  }

  async close(): Promise<void> {
    await (this.#closing ??= this.#listener?.close());
  }
}

/** The long polls and transactions of other processes must not keep a program alive that has nothing left to do. */
function upkeepClock(clock: Clock): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    defer: (action) => clock.defer(action),
    schedule: (delayMs, action) => scheduleUpkeep(clock, delayMs, action),
  };
}
