/**
 * A program that logs in at a rate, each time as a new client without a token. It is a process of its own, so that the
 * caller whose latency is measured does not wait for it in its own event loop. Its argument, if any, is the address
 * from which it connects.
 */
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connectWith } from "@kvs/client/internal";
import { type Environment, assert, hashesOf, isKvsError } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";

/** A message to this program, which answers when all logins have ended. */
export interface CrowdOrder {
  readonly url: string;
  /** Absent: each login names another user, and is refused. */
  readonly credentials?: { readonly user: string; readonly password: string };
  readonly count: number;
  readonly perS: number;
}

const environment = withOneSlowHash();
const [, , source] = process.argv;
if (source !== undefined) connectFrom(source);

process.on("message", (order: CrowdOrder) => void run(order).then(() => process.send!("done")));
process.on("disconnect", () => process.exit());

async function run(order: CrowdOrder): Promise<void> {
  const startMs = performance.now();
  const logins: Promise<void>[] = [];
  for (let index = 0; index < order.count; index++) {
    await sleep(Math.max(0, startMs + (1000 * index) / order.perS - performance.now()));
    logins.push(logIn(order, index));
  }
  await Promise.all(logins);
}

async function logIn({ url, credentials }: CrowdOrder, index: number): Promise<void> {
  if (credentials !== undefined) return (await connectWith(environment, url, credentials)).close();
  const wrong = connectWith(environment, url, { user: `user${index}`, password: "wrong" });
  const failure = await wrong.catch((error: unknown) => error);
  assert(
    isKvsError(failure, "UNAUTHENTICATED", "RATE_LIMITED", "CONNECTION_FAILED"),
    "a wrong login is refused",
  );
}

/** Clients derive their keys on machines of their own. Here that would take the server's processors. */
function withOneSlowHash(): Environment {
  const real = createNodeEnvironment();
  const hashes = hashesOf(real);
  let salted: Promise<Uint8Array> | undefined;
  const pbkdf2Sha256: typeof hashes.pbkdf2Sha256 = (...given) =>
    (salted ??= hashes.pbkdf2Sha256(...given));
  return { ...real, hashes: { ...hashes, pbkdf2Sha256 } };
}

/** A client has no option for its own address. All of 127.0.0.0/8 is this machine's on Linux. */
function connectFrom(localAddress: string): void {
  const { connect } = net;
  net.connect = (options) => connect({ ...(options as net.TcpNetConnectOpts), localAddress });
}
