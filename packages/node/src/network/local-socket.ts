/**
 * Sockets for the processes of one user on this machine.
 *
 * 1. Each listener makes a new directory of mode 0700 for its socket, so nobody else can have prepared it.
 * 2. An address outlives its listener, and another user may then make a directory of that name. So a process connects only
 *    if the directory is its own user's, closed to others, and no symbolic link.
 * 3. On Windows the address is a named pipe with a random name. Node.js cannot limit who opens it.
 * 4. Systems clean their directory for temporary files. A listener looks for its socket every second, and makes it anew.
 * 5. A process may have another directory for temporary files than the listener, as under systemd's `PrivateTmp` or in another
 *    container. It then makes a directory of the address's name in a folder that both have, and the listener adds a socket there.
 *    That folder is not the first choice: some file systems have no sockets, and programs that copy or watch files fail at one.
 */
import {
  type ByteStream,
  KvsError,
  type LocalListenOptions,
  type LocalListener,
  isKvsError,
} from "@kvs/env";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, rmdirSync, unlinkSync } from "node:fs";
import { lstat, mkdir, mkdtemp, readdir } from "node:fs/promises";
import { type Server, type Socket, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { errnoOf } from "../disk/disk-error.ts";
import { fromSocketError, networkError } from "./network-error.ts";
import { clearTimeout, setTimeout } from "../real-timers.ts";
import { LOCAL_PEER } from "./socket-peer.ts";
import { SocketStream } from "./socket-stream.ts";
import { IS_WINDOWS } from "../disk/windows-files.ts";

const PIPE_PREFIX = "\\\\.\\pipe\\kvsdb-";
const SOCKET_ADDRESS = /\/kvsdb-\w{6}\/socket$/u;
/** macOS allows 104 bytes with the final zero, and Node.js cuts a longer path without a word. */
const PATH_BYTES_MAX = 103;
const RIGHTS_OF_OTHERS = 0o077;
const PRIVATE_MODE = 0o700;
const LOOK_MS = 1000;

/** @throws {KvsError} See `Network.listenLocal`. */
export async function listenLocal(
  options: LocalListenOptions,
  nextId: () => number,
): Promise<LocalListener> {
  if (options.replaces !== undefined) await removeIfDead(options.replaces);
  const listener = new SocketListener(await newAddress(), options, nextId);
  await listener.open();
  return listener;
}

/** A server, and how to remove what it has in the file system. */
interface Bound {
  readonly server: Server;
  readonly remove: () => void;
}

class SocketListener implements LocalListener {
  readonly address: string;
  readonly #folder: string | undefined;
  readonly #accept: (socket: Socket) => void;
  readonly #streams = new Set<SocketStream>();
  #atAddress: Bound | undefined;
  #inFolder: Bound | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(
    address: string,
    { folder, stream: accepted }: LocalListenOptions,
    nextId: () => number,
  ) {
    this.address = address;
    this.#folder = folder === undefined ? undefined : resolve(folder);
    this.#accept = (socket) => {
      const stream = new SocketStream(nextId(), socket.unref(), LOCAL_PEER);
      this.#streams.add(stream);
      void stream.whenClosed.then(() => this.#streams.delete(stream));
      accepted(stream);
    };
  }

  async open(): Promise<void> {
    try {
      this.#atAddress = await this.#bind(this.address, () => removeSocket(this.address));
    } catch (error) {
      throw fromSocketError(error, { target: this.address });
    }
    process.once("exit", this.#removeAll);
    if (!IS_WINDOWS) this.#timer = setTimeout(() => void this.#look(), LOOK_MS).unref();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    process.off("exit", this.#removeAll);
    this.#removeAll();
    const open = [...this.#streams];
    for (const stream of open) stream.close("discard");
    await Promise.all(open.map((stream) => stream.whenClosed));
  }

  readonly #removeAll = (): void => {
    for (const bound of [this.#atAddress, this.#inFolder]) unbind(bound);
    [this.#atAddress, this.#inFolder] = [undefined, undefined];
  };

  /** @param remove Is called if it fails, or if the listener has closed meanwhile. */
  async #bind(path: string, remove: () => void): Promise<Bound | undefined> {
    const bound = { server: createServer(this.#accept), remove };
    try {
      // A worker of `node:cluster` would otherwise have its primary listen, and that socket could outlive the worker.
      await once(bound.server.listen({ path, exclusive: true }), "listening");
    } catch (error) {
      remove();
      throw error;
    }
    bound.server.unref().on("error", () => undefined); // a failed accept, which the peer repeats
    if (this.#isClosed) unbind(bound);
    return this.#isClosed ? undefined : bound;
  }

  /** What fails is tried again at the next look. A process that waits in vain reports it. */
  async #look(): Promise<void> {
    await this.#restore().catch(() => undefined);
    if (this.#folder !== undefined) await this.#serveFolder(this.#folder).catch(() => undefined);
    if (!this.#isClosed) this.#timer!.refresh();
  }

  /** Rule 4. The streams that are open outlast their server. */
  async #restore(): Promise<void> {
    const { address } = this;
    if ((await exists(address)) || this.#isClosed) return;
    this.#atAddress?.server.close(); // first, because it removes whatever has its path
    this.#atAddress = undefined;
    await mkdir(dirname(address), { recursive: true, mode: PRIVATE_MODE });
    await requirePrivate(dirname(address));
    this.#atAddress = await this.#bind(address, () => removeSocket(address));
  }

  /** Rule 5. A folder has one listener at a time, so the directories of other addresses are those of dead ones. */
  async #serveFolder(folder: string): Promise<void> {
    const directory = directoryIn(folder, this.address);
    const paths = (await readdir(folder)).map((name) => join(folder, name, "socket"));
    if (this.#isClosed) return;
    const own = join(directory, "socket");
    for (const path of paths) if (path !== own && SOCKET_ADDRESS.test(path)) removeSocket(path);
    if (!paths.includes(own) || (await exists(own))) return;
    if (this.#inFolder !== undefined) {
      // Somebody has removed the socket. Its directory goes too, and the next process that needs it makes a new one.
      unbind(this.#inFolder);
      this.#inFolder = undefined;
      return;
    }
    await requirePrivate(directory);
    const short = shortPathTo(directory);
    this.#inFolder = await this.#bind(short.path, () => {
      removeSocket(own);
      short.release();
    });
  }
}

/** Closing a server removes its path, so a descriptor in that path must be open until then. */
function unbind(bound: Bound | undefined): void {
  bound?.server.close();
  bound?.remove();
}

/** @throws {KvsError} See `Network.connectLocal`. */
export async function connectLocal(
  address: string,
  id: number,
  folder?: string,
): Promise<ByteStream> {
  const socket = await openSocket(address).catch((error: unknown) => {
    const isHidden = isKvsError(error) && errnoOf(error.cause) === "ENOENT";
    if (!isHidden || folder === undefined || IS_WINDOWS) throw error;
    return openInFolder(directoryIn(folder, address)).catch(() => {
      throw error;
    });
  });
  return new SocketStream(id, socket.unref(), LOCAL_PEER);
}

async function openSocket(address: string): Promise<Socket> {
  const fault = { target: address };
  const isAddress = IS_WINDOWS ? address.startsWith(PIPE_PREFIX) : SOCKET_ADDRESS.test(address);
  if (!isAddress) throw networkError("NET_REFUSED", fault);
  try {
    if (!IS_WINDOWS) await requirePrivate(dirname(address));
    return await connected(address);
  } catch (error) {
    if (errnoOf(error) === "ENOENT") throw networkError("NET_REFUSED", { ...fault, cause: error });
    if (errnoOf(error) === "EAGAIN") throw networkError("NET_TIMEOUT", { ...fault, cause: error }); // its queue is full
    throw fromSocketError(error, fault);
  }
}

/** Rule 5. The first attempt only makes the directory. */
async function openInFolder(directory: string): Promise<Socket> {
  if (!(await exists(directory))) await mkdir(directory, PRIVATE_MODE);
  await requirePrivate(directory);
  const short = shortPathTo(directory);
  return connected(short.path).finally(short.release);
}

async function connected(path: string): Promise<Socket> {
  const socket = connect(path);
  await once(socket, "connect");
  return socket;
}

function directoryIn(folder: string, address: string): string {
  return resolve(folder, basename(dirname(address)));
}

/**
 * A path to the socket in a directory. Linux reaches a directory of any depth through a descriptor, which is open until `release`.
 *
 * @throws {Error} on other systems, if the path is too long for a socket.
 */
function shortPathTo(directory: string): { readonly path: string; readonly release: () => void } {
  const path = join(directory, "socket");
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return { path, release: () => undefined };
  if (process.platform !== "linux") throw new Error("the path is too long for a socket");
  const descriptor = openSync(directory, "r");
  return { path: `/proc/self/fd/${descriptor}/socket`, release: () => closeSync(descriptor) };
}

async function exists(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return false;
    throw error;
  }
}

/** Rule 2. */
async function requirePrivate(directory: string): Promise<void> {
  const found = await lstat(directory);
  const isOwn = found.uid === process.geteuid!();
  if (found.isDirectory() && isOwn && (found.mode & RIGHTS_OF_OTHERS) === 0) return;
  const message =
    `${directory} must be a directory that only this user owns and can access; ` +
    "run all processes as the same user";
  throw new KvsError("NET_DENIED", message, { outcome: "none", details: { target: directory } });
}

async function newAddress(): Promise<string> {
  if (IS_WINDOWS) return `${PIPE_PREFIX}${randomBytes(16).toString("hex")}`;
  const places = [resolve(tmpdir()), "/tmp"].filter(
    (place) => Buffer.byteLength(`${place}/kvsdb-XXXXXX/socket`) <= PATH_BYTES_MAX,
  );
  let cause: unknown;
  for (const place of places) {
    try {
      return join(await mkdtemp(join(place, "kvsdb-")), "socket");
    } catch (error) {
      cause ??= error;
    }
  }
  const message = `cannot create a socket directory in ${places.join(" or ")}; set TMPDIR to a short, writable path`;
  throw new KvsError("NET_DENIED", message, { outcome: "none", cause });
}

/** The address may come from a copied file, and then its listener is alive. */
async function removeIfDead(address: string): Promise<void> {
  if (!SOCKET_ADDRESS.test(address)) return;
  try {
    (await openSocket(address)).destroy();
  } catch (error) {
    if (error instanceof KvsError && error.code === "NET_REFUSED") removeSocket(address);
  }
}

function removeSocket(address: string): void {
  if (IS_WINDOWS) return;
  for (const remove of [() => unlinkSync(address), () => rmdirSync(dirname(address))]) {
    try {
      remove();
    } catch {
      // It is gone already, or stays as litter in a directory for temporary files.
    }
  }
}
