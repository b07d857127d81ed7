/**
 * Sockets for the processes of one user on this machine.
 *
 * 1. Each listener makes a new directory of mode 0700 for its socket, so nobody else can have prepared it.
 * 2. An address outlives its listener, and another user may then make a directory of that name. So a process connects only
 *    if the directory is its own user's, closed to others, and no symbolic link.
 * 3. On Windows the address is a named pipe with a random name. Node.js cannot limit who opens it.
 */
import { type ByteStream, KvsError, type LocalListenOptions, type LocalListener } from "@kvs/env";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { rmdirSync, unlinkSync } from "node:fs";
import { lstat, mkdtemp } from "node:fs/promises";
import { type Socket, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { errnoOf } from "./disk-error.ts";
import { fromSocketError, networkError } from "./network-error.ts";
import { SocketStream } from "./socket-stream.ts";

const IS_WINDOWS: boolean = process.platform === "win32";
const PIPE_PREFIX = "\\\\.\\pipe\\kvsdb-";
const SOCKET_ADDRESS = /\/kvsdb-\w{6}\/socket$/u;
/** macOS allows 104 bytes with the final zero, and Node.js cuts a longer path without a word. */
const PATH_BYTES_MAX = 103;
const RIGHTS_OF_OTHERS = 0o077;

/** @throws {KvsError} See `Network.listenLocal`. */
export async function listenLocal(
  options: LocalListenOptions,
  nextId: () => number,
): Promise<LocalListener> {
  if (options.replaces !== undefined) await removeIfDead(options.replaces);
  const streams = new Set<SocketStream>();
  const server = createServer((socket) => {
    const stream = new SocketStream(nextId(), socket.unref());
    streams.add(stream);
    void stream.whenClosed.then(() => streams.delete(stream));
    options.stream(stream);
  });
  const address = await newAddress();
  const remove = (): void => removeSocket(address);
  try {
    // A worker of `node:cluster` would otherwise have its primary listen, and that socket could outlive the worker.
    await once(server.listen({ path: address, exclusive: true }), "listening");
  } catch (error) {
    remove();
    throw fromSocketError(error, { target: address });
  }
  server.unref().on("error", () => undefined); // a failed accept, which the peer repeats
  process.once("exit", remove);
  return {
    address,
    async close() {
      server.close();
      process.off("exit", remove);
      remove();
      const open = [...streams];
      for (const stream of open) stream.close("discard");
      await Promise.all(open.map((stream) => stream.whenClosed));
    },
  };
}

/** @throws {KvsError} See `Network.connectLocal`. */
export async function connectLocal(address: string, id: number): Promise<ByteStream> {
  return new SocketStream(id, (await openSocket(address)).unref());
}

async function openSocket(address: string): Promise<Socket> {
  const fault = { target: address };
  const isAddress = IS_WINDOWS ? address.startsWith(PIPE_PREFIX) : SOCKET_ADDRESS.test(address);
  if (!isAddress) throw networkError("NET_REFUSED", fault);
  try {
    if (!IS_WINDOWS) await requirePrivate(dirname(address));
    const socket = connect(address);
    await once(socket, "connect");
    return socket;
  } catch (error) {
    if (errnoOf(error) === "ENOENT") throw networkError("NET_REFUSED", { ...fault, cause: error });
    if (errnoOf(error) === "EAGAIN") throw networkError("NET_TIMEOUT", { ...fault, cause: error }); // its queue is full
    throw fromSocketError(error, fault);
  }
}

/** Rule 2. */
async function requirePrivate(directory: string): Promise<void> {
  const found = await lstat(directory);
  const isOwn = found.uid === process.geteuid!();
  if (found.isDirectory() && isOwn && (found.mode & RIGHTS_OF_OTHERS) === 0) return;
  const message = `${directory} is no private directory of this user; run all processes as the same user`;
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
  const message = `no directory for a socket can be made in ${places.join(" or ")}; set TMPDIR to a short path that is writable`;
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
