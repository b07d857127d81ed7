import { KeyObject, X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TraceFields } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type ConfigSources, type RunningServer, loadConfig, runServer } from "@kvs/server-app";
import {
  type Holder,
  type KeyPair,
  issue,
  makeAuthority,
  makeRevocationList,
} from "../src/certificates/authority.ts";
// After the authority, which loads the polyfill that this library needs.
import { X509CertificateGenerator } from "@peculiar/x509";

const DAY_MS = 86_400_000;

/** From and until so many days from now. */
export function days(from: number, until: number): Pick<Holder, "from" | "until"> {
  return {
    from: new Date(Date.now() + from * DAY_MS),
    until: new Date(Date.now() + until * DAY_MS),
  };
}

export async function selfSigned(): Promise<KeyPair> {
  const signingAlgorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const keys = await crypto.subtle.generateKey(signingAlgorithm, true, ["sign", "verify"]);
  const made = await X509CertificateGenerator.createSelfSigned({
    name: "CN=n2",
    keys,
    signingAlgorithm,
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { certificate: made.toString("pem"), key };
}

/** An authority in memory. */
export class TestAuthority {
  readonly pair: KeyPair;

  private constructor(pair: KeyPair) {
    this.pair = pair;
  }

  static async make(): Promise<TestAuthority> {
    return new TestAuthority(await makeAuthority(days(-10, 400)));
  }

  get certificate(): string {
    return this.pair.certificate;
  }

  node(name: string, more: Partial<Holder> = {}): Promise<KeyPair> {
    return this.user(name, {
      nodeName: name,
      hosts: ["127.0.0.1"],
      usages: ["server", "client"],
      ...more,
    });
  }

  user(commonName: string, more: Partial<Holder> = {}): Promise<KeyPair> {
    return issue(this.pair, { commonName, usages: ["client"], ...days(-1, 100), ...more });
  }

  revoke(...pairs: readonly KeyPair[]): Promise<string> {
    const serials = pairs.map(({ certificate }) => new X509Certificate(certificate).serialNumber);
    return makeRevocationList(this.pair, new Map(serials.map((serial) => [serial, new Date()])));
  }
}

export type Texts = Readonly<Record<"certificate" | "key" | "authority" | "revoked", string>>;

/** A server in this process, on real files and sockets. Its TLS files lie behind a link, as those of Kubernetes do. */
export class TestServer implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), "kvs-tls-"));
  /** Messages, each with the values of its fields. */
  readonly log: string[] = [];
  #texts: Texts;
  #version = 0;
  #running: RunningServer | undefined;

  constructor(texts: Texts) {
    this.#texts = texts;
    this.write({});
  }

  get port(): number {
    return this.#running!.port;
  }

  get mongodbPort(): number {
    return this.#running!.mongodbPort!;
  }

  get url(): string {
    return `kvss://127.0.0.1:${this.port}/default`;
  }

  /** Swaps the link to a folder in which these files have changed. */
  write(changed: Partial<Texts>): void {
    this.#texts = { ...this.#texts, ...changed };
    const version = join(this.folder, `version-${this.#version++}`);
    mkdirSync(version);
    for (const [name, text] of Object.entries(this.#texts))
      writeFileSync(join(version, name), text);
    symlinkSync(version, join(this.folder, "next"), "junction");
    renameSync(join(this.folder, "next"), join(this.folder, "tls"));
  }

  /** Changes files, and waits until the server has read them. */
  async reload(changed: Partial<Texts>): Promise<void> {
    this.write(changed);
    await this.#running!.reload!();
  }

  /** Starts it, or starts it again. Encryption is required unless the flags say otherwise. */
  async start(flags: ConfigSources["flags"] = {}): Promise<this> {
    await this.#running?.close();
    const file = (name: string): string => join(this.folder, "tls", name);
    const tls = {
      networkEncryption: "required",
      tlsCertificateFile: file("certificate"),
      tlsKeyFile: file("key"),
      tlsAuthorityFile: file("authority"),
      tlsRevokedFile: file("revoked"),
    };
    const small = { dataDir: join(this.folder, "data"), memory: "4MB", walSegmentSize: "1MB" };
    const port = flags.clusterNodes === undefined ? { port: 0 } : {};
    const all = { ...small, ...port, ...(flags.networkEncryption !== "none" && tls), ...flags };
    const event = (
      _level: string,
      _from: string,
      message: string,
      fields: TraceFields = {},
    ): void => void this.log.push([message, ...Object.values(fields)].join(" "));
    const environment = createNodeEnvironment({ trace: { isEnabled: () => false, event } });
    this.#running = await runServer(
      environment,
      loadConfig({ variables: {}, flags: all }),
      "1.2.3",
    );
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running?.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
