/**
 * A server's certificate, key, authorities and revocations, read from files and read again when these change.
 *
 * 1. The pair of certificate and key, the authorities and the revocations each keep their last good content. So a
 *    broken pair does not delay a revocation.
 * 2. A node does not take a change after which nodes with its authorities would refuse it, or that renames it.
 */
import { KvsError, type TlsCredentials } from "@kvs/env";
import { type X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { type FileTexts, FileWatch, readTexts } from "../file-watch.ts";
import { chainFrom, identityIn, keyOf } from "./peer-identity.ts";
import { cleanPem, readCertificates, readPrivateKey, reading } from "./pem.ts";
import { readRevoked } from "./revocation-list.ts";

/** The extended key usages of servers and of clients (RFC 5280, 4.2.1.12). */
const NODE_USAGES: readonly string[] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"];

type Part = keyof TlsPaths;

/** Paths of PEM files. */
export interface TlsPaths {
  /** The server's certificate, followed by intermediate ones. */
  readonly certificate: string;
  readonly key: string;
  readonly authority?: string | undefined;
  readonly revoked?: string | undefined;
}

/** Receives the result of each reload. */
export interface TlsFileHandlers {
  readonly renewed: (credentials: TlsCredentials) => void;
  /** Some of the new content is unusable, and the earlier content stays in use. */
  readonly refused: (reason: string) => void;
}

type Texts = FileTexts<Part>;

interface Pair {
  readonly certificate: string;
  readonly key: string;
  readonly shown: readonly X509Certificate[];
}

interface Authorities {
  readonly text: string;
  readonly certificates: readonly X509Certificate[];
}

interface Contents {
  readonly pair: Pair;
  readonly authorities: Authorities | undefined;
  readonly revoked: ReadonlySet<string>;
}

/** The TLS files of a server. */
export class TlsFiles {
  readonly #paths: TlsPaths;
  readonly #watch: FileWatch<Part>;
  #contents: Contents;
  #credentials: TlsCredentials;
  /** What was read last, and what was wrong with it. */
  #texts: Texts;
  #problems = "";
  #handlers: TlsFileHandlers | undefined;

  private constructor(paths: TlsPaths, texts: Texts) {
    this.#paths = paths;
    this.#texts = texts;
    const [pair, authorities] = [this.#readPair(), this.#readAuthorities()];
    this.#contents = { pair, authorities, revoked: this.#readRevoked() };
    this.#credentials = credentialsOf(this.#contents);
    this.#watch = new FileWatch({
      paths,
      texts,
      take: (next, areNew) => this.#apply(next, areNew),
      wantsAgain: () => this.#problems.includes("is not valid before"), // time mends that
    });
  }

  /** Reads the files. @throws {KvsError} `NET_TLS`, naming the file and what is wrong with it. */
  static async open(paths: TlsPaths): Promise<TlsFiles> {
    const texts = await readTexts(paths);
    try {
      return new TlsFiles(paths, texts);
    } catch (cause) {
      throw new KvsError("NET_TLS", (cause as Error).message, { outcome: "none", cause });
    }
  }

  /** The last good content. */
  get credentials(): TlsCredentials {
    return this.#credentials;
  }

  /** Reloads whenever the files change, until `close`. It does not keep the process alive. */
  watch(handlers: TlsFileHandlers): void {
    this.#handlers = handlers;
    this.#watch.start();
  }

  /** Reloads now, and tells the handlers even if nothing has changed. */
  reload(): Promise<void> {
    return this.#watch.reload();
  }

  close(): void {
    this.#handlers = undefined;
    this.#watch.close();
  }

  /** Takes the texts, and tells the handlers if the texts or the result are new. */
  #apply(texts: Texts, areNew: boolean): void {
    this.#texts = texts;
    const before = this.#credentials;
    const problems = this.#take().join("; ");
    const isNews = areNew || problems !== this.#problems;
    this.#problems = problems;
    if (!isNews) return;
    if (problems === "" || differ(before, this.#credentials))
      this.#handlers?.renewed(this.#credentials);
    if (problems !== "") this.#handlers?.refused(problems);
  }

  /** Takes what is good of the texts. @returns What is wrong with the rest. */
  #take(): string[] {
    const old = this.#contents;
    const problems: string[] = [];
    const orOld = <T>(read: () => T, kept: T): T => {
      try {
        return read();
      } catch (error) {
        problems.push((error as Error).message);
        return kept;
      }
    };
    const pair = orOld(() => this.#readPair(), old.pair);
    const authorities = orOld(() => this.#readAuthorities(), old.authorities);
    const revoked = orOld(() => this.#readRevoked(), old.revoked);
    const choices: Contents[] = [
      { pair, authorities, revoked },
      { ...old, authorities, revoked },
      { ...old, pair, revoked },
      { ...old, revoked },
    ];
    for (const [at, contents] of choices.entries()) {
      const credentials = credentialsOf(contents);
      const harm = at === choices.length - 1 ? undefined : harmOf(this.#credentials, credentials);
      if (harm === undefined) {
        [this.#contents, this.#credentials] = [contents, credentials];
        break;
      }
      if (at === 0) problems.push(`${this.#nameOf("certificate")}: ${harm}`);
    }
    return problems;
  }

  #readPair(): Pair {
    const shown = this.#read("certificate", (text) => checkDates(readCertificates(text)));
    this.#read("key", (text) => readPrivateKey(text, shown[0]!));
    const key = this.#read("key", cleanPem);
    const certificate = shown.join("");
    // OpenSSL has further rules, such as the least length of keys.
    this.#read("certificate", () => createSecureContext({ cert: certificate, key }));
    return { certificate, key, shown };
  }

  #readAuthorities(): Authorities | undefined {
    if (!this.#texts.has("authority")) return undefined;
    const certificates = this.#read("authority", readCertificates);
    return { text: certificates.join(""), certificates };
  }

  #readRevoked(): ReadonlySet<string> {
    return this.#texts.has("revoked") ? this.#read("revoked", readRevoked) : new Set();
  }

  #read<T>(part: Part, parse: (text: string) => T): T {
    return reading(this.#nameOf(part), () => {
      const text = this.#texts.get(part) ?? "";
      if (typeof text !== "string") throw text;
      return parse(text);
    });
  }

  #nameOf(part: Part): string {
    const what = part === "revoked" ? "certificate revocation list" : part;
    return `the ${what} ${this.#paths[part]}`;
  }
}

function credentialsOf({ pair, authorities, revoked }: Contents): TlsCredentials {
  const [own, ...intermediates] = pair.shown;
  const trusted = authorities?.certificates ?? [];
  // An authority that was renewed may be listed with its earlier certificate, too.
  const latestFirst = trusted.toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime());
  const chain = chainFrom(own!, [...latestFirst, ...intermediates]);
  const peerProblem = peerProblemOf(chain, trusted);
  return {
    certificate: pair.certificate,
    key: pair.key,
    ...(authorities !== undefined && { authority: authorities.text }),
    identity: identityIn(chain),
    validFromMs: own!.validFromDate.getTime(),
    ...(peerProblem !== undefined && { peerProblem }),
    authorities: new Set(trusted.map((each) => keyOf(each))),
    revoked,
  };
}

function peerProblemOf(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): string | undefined {
  const isRoot = (each: X509Certificate): boolean =>
    each.subject === each.issuer && trusted.some(({ raw }) => raw.equals(each.raw));
  if (!chain.some(isRoot)) return "it is not signed by a trusted authority";
  const usages: readonly string[] | undefined = chain[0]!.keyUsage; // the extended ones, despite the name
  if (usages === undefined || NODE_USAGES.every((usage) => usages.includes(usage)))
    return undefined;
  return "its extended key usage lacks serverAuth or clientAuth";
}

/** Why a node must not change from one to the other. */
function harmOf(before: TlsCredentials, after: TlsCredentials): string | undefined {
  const name = nodeNamesIn(before);
  if (name === "") return undefined;
  if (nodeNamesIn(after) !== name) return `it does not contain this node's name, ${name}`;
  return before.peerProblem === undefined ? after.peerProblem : undefined;
}

function nodeNamesIn({ identity }: TlsCredentials): string {
  return identity.alternativeNames.filter((name) => name.startsWith("URI:kvs://node/")).join();
}

function differ(one: TlsCredentials, other: TlsCredentials): boolean {
  const isSameList = [...one.revoked].join() === [...other.revoked].join();
  return one.certificate !== other.certificate || one.authority !== other.authority || !isSameList;
}

function checkDates(shown: readonly X509Certificate[]): readonly X509Certificate[] {
  const { validFromDate: from, validToDate: to } = shown[0]!;
  if (to.getTime() < Date.now()) throw new Error(`it expired at ${to.toISOString()}`);
  if (from.getTime() > Date.now()) throw new Error(`it is not valid before ${from.toISOString()}`);
  return shown;
}
