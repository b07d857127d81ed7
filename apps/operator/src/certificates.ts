/**
 * The Secrets with a cluster's authority and with its nodes' certificates. Nodes reload the files, so nothing restarts.
 *
 * Kubernetes updates each pod's files at its own pace. A new authority is therefore first added to the trusted ones, and signs
 * the certificates only after a delay. The old authority stays trusted until the renewal after that.
 */
import { X509Certificate, createPrivateKey, randomBytes } from "node:crypto";
import { type KeyPair, issue, makeAuthority } from "@kvs/kvsctl-app/authority";
import {
  type Manifest,
  OPERATOR_NAME,
  type Role,
  adminName,
  digestOf,
  hostOf,
  namesOf,
  secret,
} from "./manifests.ts";
import { type Holders, termsOf } from "./next-step.ts";
import type { Authority, Certificates } from "./observed.ts";
import { type KvsCluster, millisecondsOf } from "./resources.ts";

/** The decoded data of a Secret. */
export type Texts = Readonly<Record<string, string>>;

const AUTHORITY_MS: number = 3650 * 86_400_000;
/** Certificates begin earlier, for machines whose clocks are behind. */
const SKEW_MS: number = 5 * 60_000;
/** The longest time that nodes and clients get to trust a new authority. */
const TRUST_DELAY_MS = 3_600_000;

export async function authoritySecret(cluster: KvsCluster, nowMs: number): Promise<Manifest> {
  const { certificate, key } = await makeAuthority({
    from: new Date(nowMs - SKEW_MS),
    until: new Date(nowMs + AUTHORITY_MS),
  });
  return secret(cluster, namesOf(cluster).authority, { "tls.crt": certificate, "tls.key": key });
}

/** `undefined` unless the Secret holds an authority with which the operator can sign. */
export function readAuthority(texts: Texts | undefined): (Authority & KeyPair) | undefined {
  const { "tls.crt": text = "", "tls.key": key = "" } = texts ?? {};
  try {
    const [found, privateKey] = [new X509Certificate(text), createPrivateKey(key)];
    const isRoot = found.ca && found.checkIssued(found);
    const canSign =
      found.checkPrivateKey(privateKey) &&
      privateKey.asymmetricKeyDetails?.namedCurve === "prime256v1";
    return isRoot && canSign
      ? { certificate: found.toString(), key, expiresAtMs: found.validToDate.getTime() }
      : undefined;
  } catch {
    return undefined; // it is no PEM
  }
}

export function readCertificates(texts: Texts | undefined): Certificates | undefined {
  const {
    "ca.crt": trusted,
    "join-secret": joinSecret,
    "renew-at": renewAt = "",
    terms = "",
  } = texts ?? {};
  if (trusted === undefined || joinSecret === undefined) return undefined;
  const holders = Object.keys(texts!)
    .filter((key) => key.endsWith(".key"))
    .map((key) => key.slice(0, -".key".length));
  return {
    trusted,
    holders,
    renewAtMs: Date.parse(renewAt) || 0,
    terms,
    joinSecret: digestOf(joinSecret),
  };
}

export interface IssueOptions {
  readonly authority: Authority & KeyPair;
  /** The Secret as it is. */
  readonly before: Texts | undefined;
  readonly holders: Holders;
  readonly isRenewal: boolean;
  readonly nowMs: number;
}

/** The Secret that all pods mount. It also has the operator's own certificate, because nodes trust each other fully anyway. */
export async function certificatesSecret(
  cluster: KvsCluster,
  options: IssueOptions,
): Promise<Manifest> {
  const { authority, holders, isRenewal, nowMs } = options;
  const lifetimeMs = Math.min(
    millisecondsOf(cluster.spec.tls.validFor),
    authority.expiresAtMs - nowMs,
  );
  const validity = { from: new Date(nowMs - SKEW_MS), until: new Date(nowMs + lifetimeMs) };
  const texts = isRenewal ? renewed(cluster, options, lifetimeMs) : kept(options, lifetimeMs);
  const add = async (name: string, role: Role | undefined): Promise<void> => {
    if (`${name}.key` in texts) return;
    const holder =
      role === undefined
        ? ({ usages: ["client"], commonName: adminName(cluster) } as const)
        : ({
            usages: ["server", "client"],
            commonName: name,
            nodeName: name,
            hosts: hostsOf(cluster, role, name),
          } as const);
    const { certificate, key } = await issue(authority, {
      ...validity,
      ...holder,
    });
    Object.assign(texts, { [`${name}.crt`]: certificate, [`${name}.key`]: key });
  };
  await add(OPERATOR_NAME, undefined);
  for (const role of ["member", "replica"] as const)
    for (const pod of holders[role]) await add(pod, role);
  return secret(cluster, namesOf(cluster).certificates, texts);
}

/** All but the certificates. An earlier authority stays trusted if it has signed one that a pod may still use. */
function renewed(
  cluster: KvsCluster,
  { authority, before = {}, nowMs }: IssueOptions,
  lifetimeMs: number,
): Record<string, string> {
  const inUse = Object.entries(before)
    .filter(([key]) => key.endsWith(".crt") && key !== "ca.crt")
    .flatMap(([, text]) => parseAll(text));
  const signers = parseAll(before["ca.crt"] ?? "").filter((signer) =>
    inUse.some((each) => each.checkIssued(signer)),
  );
  return {
    "ca.crt": [...new Set([authority.certificate, ...signers.map(String)])].join(""),
    "join-secret": before["join-secret"] ?? randomBytes(32).toString("hex"),
    "renew-at": new Date(nowMs + Math.max(30_000, (lifetimeMs * 2) / 3)).toISOString(),
    terms: termsOf(cluster),
  };
}

function kept(
  { authority, before = {}, nowMs }: IssueOptions,
  lifetimeMs: number,
): Record<string, string> {
  const { "ca.crt": trusted = "" } = before;
  if (trusted.includes(authority.certificate)) return { ...before };
  const renewAt = new Date(nowMs + Math.min(TRUST_DELAY_MS, lifetimeMs / 6)).toISOString();
  return { ...before, "ca.crt": trusted + authority.certificate, "renew-at": renewAt };
}

function parseAll(text: string): X509Certificate[] {
  return (text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (each) => new X509Certificate(each),
  );
}

function hostsOf(cluster: KvsCluster, role: Role, pod: string): string[] {
  const { name, namespace } = cluster.metadata;
  const full = [hostOf(cluster, role, pod), `${name}.${namespace}.svc`].flatMap((host) => [
    host,
    `${host}.cluster.local`,
  ]);
  return [
    ...full,
    `${name}.${namespace}`,
    name,
    "localhost",
    "127.0.0.1",
    ...cluster.spec.tls.hosts,
  ];
}
