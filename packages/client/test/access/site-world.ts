import { createHmac } from "node:crypto";
import { type Environment, MemoryBudget, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { ReplicatedNode, Server, type ServerOptions } from "@kvs/server";
import { expect, onTestFinished } from "vitest";
import { type ClientOptions } from "../../src/client-options.ts";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { connect } from "../../wiring/connect.ts";

const SECRET = Buffer.alloc(32, 7);
const ROOT = { user: "root", password: "root's password" };
const TIMEOUT_MS = 100_000;

export interface Site {
  readonly server: Server;
  /** The application's own account, in the database `app`. */
  readonly root: ConnectedDatabase;
  readonly signIn: (subject: string) => Promise<ConnectedDatabase>;
  readonly connect: (options?: ClientOptions, database?: string) => Promise<ConnectedDatabase>;
}

/**
 * A server that gives every JWT ruled access to the database `app`, where users own their `notes`.
 * It uses real sockets, because a simulation does not wait for the threads that check signatures.
 */
export async function startSite(options: Partial<ServerOptions> = {}): Promise<Site> {
  const environment: Environment = {
    ...createNodeEnvironment(),
    disk: new MemoryDisk(),
    memory: new MemoryBudget(128 << 20),
  };
  const cluster = { nodeName: "n1", nodes: [{ name: "n1", host: "127.0.0.1", port: 1 }] };
  const node = await ReplicatedNode.open(environment, { cluster, store: { path: "data" } });
  const keys = () =>
    Promise.resolve(JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") }));
  const server = await Server.start(environment, {
    databases: node,
    clusterControl: node,
    nodeId: node.name,
    port: 0,
    ...options,
    login: {
      firstAdministrator: { name: ROOT.user, password: ROOT.password },
      jwt: { issuer: "site", algorithms: ["HS256"], keys, ruledDatabase: "app" },
      ...options.login,
    },
  });
  node.listensAt(`127.0.0.1:${server.port}`);
  const clients: ConnectedDatabase[] = [];
  onTestFinished(async () => {
    await server.close();
    await Promise.all(clients.map((client) => client.close()));
    await node.close();
  });
  const connectTo: Site["connect"] = async (login = {}, database = "app") => {
    const url = `kvs://127.0.0.1:${server.port}/${database}`;
    const client = await connect(url, { timeoutMs: TIMEOUT_MS, ...login });
    clients.push(client);
    return client;
  };
  await expect.poll(() => node.accounts.hasAccounts, { timeout: TIMEOUT_MS }).toBe(true);
  // `stats` counts the server's own transactions too. The last one of its start records the format.
  await expect.poll(() => node.clusterRows.get("format"), { timeout: TIMEOUT_MS }).toBeDefined();
  const root = await connectTo(ROOT);
  const own = { owner: "$$user.sub" };
  await root.collection("notes").setRules({ read: { $or: [own, { isPublic: true }] }, write: own });
  return { server, root, connect: connectTo, signIn: (sub) => connectTo({ jwt: jwtOf({ sub }) }) };
}

/** A token of the site's issuer, which lasts an hour unless the claims say otherwise. */
export function jwtOf(claims: object): string {
  const payload = { iss: "site", exp: Math.floor(Date.now() / 1000) + 3600, ...claims };
  const signed = [{ alg: "HS256" }, payload]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
}
