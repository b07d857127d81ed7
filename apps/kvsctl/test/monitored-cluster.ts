import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { TestAuthority } from "./tls-world.ts";

/** Real servers with every feature that has metrics: members in zones with TLS, audit and a backup, and a standby of that backup. */
export class MonitoredCluster implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), "kvs-metrics-"));
  readonly members: ServerProcess[] = [];
  standby: ServerProcess | undefined;

  async start(size: number): Promise<void> {
    const [authority, ports] = await Promise.all([TestAuthority.make(), freePorts(size)]);
    const nodes = ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join();
    const authorityFile = this.#write("authority.pem", authority.certificate);
    const target = join(this.folder, "backups");
    const startMember = async (port: number, at: number): Promise<void> => {
      const name = `n${at}`;
      const { certificate, key } = await authority.node(name);
      const flags = [
        ["--cluster-nodes", nodes, "--node-name", name, "--port", `${port}`, "--mongodb-port", "0"],
        ["--region", "eu", "--zone", `z${at}`, "--backup-to", target],
        ["--history", "1h", "--history-size", "1GB"],
        ["--audit-dir", join(this.folder, `audit-${name}`)],
        ["--network-encryption", "optional", "--tls-authority-file", authorityFile],
        ["--tls-certificate-file", this.#write(`${name}.pem`, certificate)],
        ["--tls-key-file", this.#write(`${name}.key`, key)],
      ].flat();
      const spawned = (server: ServerProcess): void => void (this.members[at] = server);
      await ServerProcess.start({ dataDir: join(this.folder, name), flags, spawned });
    };
    await Promise.all(ports.map(startMember));
    await ServerProcess.start({
      dataDir: join(this.folder, "standby"),
      flags: ["--standby-of", target],
      spawned: (server) => void (this.standby = server),
    });
  }

  /** Sends each protocol requests that succeed and requests that fail. All their names and keys have `word` in them. */
  async work(word: string): Promise<void> {
    const hosts = this.members.map(({ port }) => `127.0.0.1:${port}`).join();
    await using database = await connect(`kvs://${hosts}/${word}`, { timeoutMs: 120_000 });
    await database.kv.put(word, word);
    await database.kv.get(word);
    await database.collection(word).insert({ _id: word }).catch(ignore); // the word may be an earlier one
    await database.collection(word).insert({ _id: word }).catch(ignore);
    await database.queue(word).add(word);
    const { port, mongodbPort } = this.members[0]!;
    for (const path of [
      `databases/${word}/keys/${word}`,
      `databases/${word}/keys/no${word}`,
      word,
    ]) {
      await (await fetch(`http://127.0.0.1:${port}/v1/${path}`)).arrayBuffer();
    }
    await using driver = new MongoClient(
      `mongodb://127.0.0.1:${mongodbPort}/?directConnection=true`,
    );
    await driver.db(word).collection(word).findOne();
    await driver
      .db(word)
      .command({ [word]: 1 })
      .catch(ignore);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members, this.standby].map(async (each) => each?.stop("SIGKILL")));
    rmSync(this.folder, { recursive: true, force: true });
  }

  #write(name: string, text: string): string {
    const path = join(this.folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}

export async function scrape({ port }: ServerProcess): Promise<string> {
  return (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
}

function ignore(): void {}
