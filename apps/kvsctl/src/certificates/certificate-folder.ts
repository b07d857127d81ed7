/**
 * The files of an authority:
 *
 *   authority.pem   authority.key   revoked.pem
 *   node-NAME.pem   node-NAME.key   client-NAME.pem   client-NAME.key
 *   node-NAME.SERIAL.pem            a certificate that was replaced, so that it can still be revoked
 */
import { X509Certificate, createPrivateKey } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { CommandFailure, unreadable } from "../invocation.ts";
import {
  type Holder,
  type KeyPair,
  type Revocations,
  type Validity,
  issue,
  makeAuthority,
  makeRevocationList,
  readRevocations,
} from "./authority.ts";

const DAY_MS = 86_400_000;
/** Certificates are valid from so long ago, for machines whose clocks are behind. */
const BACKDATED_MS = 3_600_000;
/** Every node's certificate has these, for clients on the node's own machine. */
const LOOPBACK: readonly string[] = ["localhost", "127.0.0.1", "::1"];
const PRIVATE_MODE = 0o600;
const PUBLIC_MODE = 0o644;

/** The paths of a certificate and its key. */
export type PairFiles = Readonly<Record<keyof KeyPair, string>>;

export interface IssueOptions {
  readonly days: number;
  /** Whether a certificate of that name may exist. */
  readonly replace?: boolean | undefined;
}

/** A folder with an authority, and with what it has signed. All methods throw `CommandFailure`. */
export class CertificateFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  get authority(): PairFiles {
    return this.#filesOf("authority");
  }

  get revokedFile(): string {
    return join(this.path, "revoked.pem");
  }

  /** Makes the authority and its empty list of revoked certificates. */
  async makeAuthority(days: number): Promise<void> {
    const { authority, revokedFile } = this;
    const taken = [authority.certificate, authority.key, revokedFile].find((each) =>
      existsSync(each),
    );
    if (taken !== undefined) {
      throw new CommandFailure(
        `${taken} already exists; to create a new authority, choose another directory with --dir`,
      );
    }
    const pair = await makeAuthority(validFor(days));
    const list = await makeRevocationList(pair, new Map());
    writing(this.path, () => mkdirSync(this.path, { recursive: true }));
    writePair(authority, pair, false);
    writeFile(revokedFile, list, { mode: PUBLIC_MODE, mayExist: false });
  }

  makeNode(name: string, hosts: readonly string[], options: IssueOptions): Promise<PairFiles> {
    const all = [...new Set([...hosts, ...LOOPBACK])];
    const holder = {
      commonName: name,
      nodeName: name,
      hosts: all,
      usages: ["server", "client"],
    } as const;
    return this.#issue("node", holder, options);
  }

  makeClient(name: string, options: IssueOptions): Promise<PairFiles> {
    return this.#issue("client", { commonName: name, usages: ["client"] }, options);
  }

  /** Adds the certificate in a file to the list. @returns false if it was there. */
  async revoke(file: string): Promise<boolean> {
    const pair = this.#readAuthority();
    const [authority, certificate] = [new X509Certificate(pair.certificate), readCertificate(file)];
    if (certificate.raw.equals(authority.raw) || !certificate.verify(authority.publicKey)) {
      throw new CommandFailure(
        `${file} was not issued by the authority ${this.authority.certificate}`,
      );
    }
    // Of two commands at once, the later one would write a list without the other's entry.
    const lock = `${this.revokedFile}.lock`;
    writeFile(lock, "", { mode: PRIVATE_MODE, mayExist: false });
    try {
      const revoked = this.revocations();
      if (revoked.has(certificate.serialNumber)) return false;
      const all = new Map([...revoked, [certificate.serialNumber, new Date()]]);
      writeFile(this.revokedFile, await makeRevocationList(pair, all), {
        mode: PUBLIC_MODE,
        mayExist: true,
      });
      return true;
    } finally {
      rmSync(lock);
    }
  }

  revocations(): Revocations {
    return parseFile(this.revokedFile, "certificate revocation list", readRevocations);
  }

  async #issue(
    kind: string,
    holder: Omit<Holder, keyof Validity>,
    { days, replace = false }: IssueOptions,
  ): Promise<PairFiles> {
    const stem = `${kind}-${encodeURIComponent(holder.commonName).replaceAll("*", "%2A")}`;
    const files = this.#filesOf(stem);
    const authority = this.#readAuthority();
    const taken = [files.certificate, files.key].find((each) => existsSync(each));
    if (taken !== undefined && !replace) {
      throw new CommandFailure(`${taken} already exists; to renew the certificate, pass --replace`);
    }
    const { from, until } = validFor(days);
    const end = new X509Certificate(authority.certificate).validToDate;
    const pair = await issue(authority, { ...holder, from, until: until < end ? until : end });
    if (existsSync(files.certificate)) {
      const kept = this.#filesOf(`${stem}.${readCertificate(files.certificate).serialNumber}`);
      writing(kept.certificate, () => copyFileSync(files.certificate, kept.certificate));
    }
    writePair(files, pair, replace);
    return files;
  }

  #readAuthority(): KeyPair {
    const files = this.authority;
    if (!existsSync(files.certificate)) {
      throw new CommandFailure(
        `there is no certificate authority in ${this.path}; create one with: kvsctl certificate create-authority`,
      );
    }
    const certificate = readCertificate(files.certificate);
    const key = parseFile(files.key, "private key without a passphrase", (text) =>
      createPrivateKey(text),
    );
    if (
      !certificate.checkPrivateKey(key) ||
      key.asymmetricKeyDetails?.namedCurve !== "prime256v1"
    ) {
      throw new CommandFailure(`${files.key} is not the P-256 key of ${files.certificate}`);
    }
    if (certificate.validToDate < new Date()) {
      throw new CommandFailure(
        `${files.certificate} has expired; create a new authority in another directory`,
      );
    }
    return {
      certificate: String(certificate),
      key: key.export({ type: "pkcs8", format: "pem" }),
    };
  }

  #filesOf(stem: string): PairFiles {
    return { certificate: join(this.path, `${stem}.pem`), key: join(this.path, `${stem}.key`) };
  }
}

/** The first certificate in a file. @throws {CommandFailure} */
export function readCertificate(file: string): X509Certificate {
  return parseFile(file, "certificate", (text) => new X509Certificate(text));
}

function parseFile<T>(file: string, what: string, parse: (text: string) => T): T {
  let text: string;
  try {
    text = readFileSync(file, "utf8").replaceAll(/[\uFEFF\r]/g, "");
  } catch (error) {
    throw unreadable(file, error);
  }
  try {
    return parse(text);
  } catch (cause) {
    throw new CommandFailure(`${file} does not contain a PEM-encoded ${what}`, { cause });
  }
}

function validFor(days: number): Validity {
  const nowMs = Date.now();
  return { from: new Date(nowMs - BACKDATED_MS), until: new Date(nowMs + days * DAY_MS) };
}

function writePair(files: PairFiles, pair: KeyPair, mayExist: boolean): void {
  writeFile(files.key, pair.key, { mode: PRIVATE_MODE, mayExist });
  writeFile(files.certificate, pair.certificate, { mode: PUBLIC_MODE, mayExist });
}

/** A file that exists is replaced in one step, since a server may be reading it. */
function writeFile(
  file: string,
  text: string,
  { mode, mayExist }: { readonly mode: number; readonly mayExist: boolean },
): void {
  const written = mayExist ? `${file}.${process.pid}.new` : file;
  writing(file, () => {
    writeFileSync(written, text, { mode, flag: "wx", flush: true });
    if (mayExist) renameSync(written, file);
  });
}

function writing(file: string, write: () => unknown): void {
  try {
    write();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const why =
      code === "EEXIST"
        ? "already exists; if no other kvsctl is running, remove it"
        : `cannot be written (${code})`;
    throw new CommandFailure(`${file} ${why}`, { cause });
  }
}
