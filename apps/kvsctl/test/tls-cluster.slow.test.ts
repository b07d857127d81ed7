import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { expect, test, vi } from "vitest";
import { freePorts } from "@kvs/server-app/testing";
import { TestAuthority, TestServer } from "./tls-world.ts";

const WAIT_MS = 120_000;
const PATIENT = { timeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS };
const NAMES = ["n1", "n2", "n3"];

/** Writes 0, 1, 2 … under their own keys. A write that fails ends the test. */
class Writer {
  answeredCount = 0;
  database: ConnectedDatabase;
  #isStopped = false;
  readonly #writing: Promise<void>;

  constructor(database: ConnectedDatabase) {
    this.database = database;
    this.#writing = this.#write();
  }

  /** Waits until a write is answered that began after this call. */
  async progress(): Promise<void> {
    const wanted = this.answeredCount + 2;
    await Promise.race([
      this.#writing,
      vi.waitUntil(() => this.answeredCount >= wanted, { timeout: WAIT_MS, interval: 10 }),
    ]);
  }

  async switchTo(database: ConnectedDatabase): Promise<void> {
    const before = this.database;
    this.database = database;
    await this.progress();
    await before.close();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#writing;
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      await this.database.kv.put(`k${this.answeredCount}`, this.answeredCount);
      this.answeredCount++;
      await sleep(20);
    }
  }
}

test("three nodes keep every answered write while TLS comes, a node joins, and the authority changes", async () => {
  const [old, next] = await Promise.all([TestAuthority.make(), TestAuthority.make()]);
  const ports = await freePorts(4);
  const addresses = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const clusterNodes = NAMES.map((name, at) => `${name}=${addresses[at]}`).join();
  await using servers = new AsyncDisposableStack();
  const nodes = new Map<string, TestServer>();
  for (const name of [...NAMES, "n4"]) {
    const texts = {
      ...(await old.node(name)),
      authority: old.certificate,
      revoked: await old.revoke(),
    };
    nodes.set(name, servers.use(new TestServer(texts)));
  }
  const start = (nodeName: string, networkEncryption: string) =>
    nodes.get(nodeName)!.start({ nodeName, clusterNodes, networkEncryption });
  await Promise.all(NAMES.map((name) => start(name, "none")));
  const writer = new Writer(await connect(`kvs://${addresses.join()}`, PATIENT));
  /** The leader hears this many nodes, and they have all that was answered. */
  const allFollow = async (count: number): Promise<void> => {
    await writer.progress();
    const { commitIndex } = await writer.database.cluster().getClusterStatus();
    await vi.waitUntil(async () => {
      const { members } = await writer.database.cluster().getClusterStatus();
      return (
        members.filter(
          ({ isActive, matchIndex = 0 }) => isActive === true && matchIndex >= commitIndex,
        ).length === count
      );
    }, WAIT_MS);
  };
  const both = old.certificate + next.certificate;
  const secure = (authority: string) =>
    connect(`kvss://${addresses.join()}`, { ...PATIENT, tls: { authority } });

  for (const encryption of ["optional", "required"]) {
    for (const name of NAMES) {
      await start(name, encryption);
      await allFollow(3);
    }
    if (encryption === "optional") await writer.switchTo(await secure(both));
  }
  const { token: joinToken } = await writer.database.cluster().addNode();
  await nodes.get("n4")!.start({ nodeId: "n4", port: ports[3], join: addresses.join(), joinToken });
  await allFollow(4);
  for (const change of [
    () => ({ authority: both }),
    (name: string) => next.node(name),
    () => ({ authority: next.certificate }),
  ]) {
    for (const [name, node] of nodes) {
      await node.reload(await change(name));
      await allFollow(4);
    }
  }

  await writer.switchTo(await secure(next.certificate));
  await writer.stop();
  await using database = writer.database;
  const numbers = Array.from({ length: writer.answeredCount }, (_, at) => at);
  expect(await Promise.all(numbers.map((at) => database.kv.get(`k${at}`)))).toEqual(numbers);
  await expect(secure(old.certificate)).rejects.toThrow("is not signed by a known authority");
  expect([...nodes.values()].flatMap(({ log }) => log).join()).not.toContain("could not reload");
});
