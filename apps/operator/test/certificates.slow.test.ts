import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import {
  type Texts,
  authoritySecret,
  certificatesSecret,
  readAuthority,
  readCertificates,
} from "../src/certificates.ts";
import type { Manifest } from "../src/manifests.ts";
import { clusterOf } from "./world.ts";

const NOW_MS = Date.UTC(2030, 0);
const DAY_MS = 86_400_000;
const cluster = clusterOf({ tls: { validFor: "90d", hosts: ["db.example.org"] } });

const textsOf = ({ data }: Manifest): Texts =>
  Object.fromEntries(Object.entries(data!).map(([key, encoded]) => [key, atob(encoded)]));
const newAuthority = async () => readAuthority(textsOf(await authoritySecret(cluster, NOW_MS)))!;
type Authority = Awaited<ReturnType<typeof newAuthority>>;

async function issue(
  authority: Authority,
  before: Texts | undefined,
  isRenewal: boolean,
  replica: string[] = [],
): Promise<Texts> {
  const holders = { member: ["shop-0"], replica };
  return textsOf(
    await certificatesSecret(cluster, { authority, before, holders, isRenewal, nowMs: NOW_MS }),
  );
}

test("a pod's certificate names its node and its hosts, and is renewed after two thirds of its life", async () => {
  const texts = await issue(await newAuthority(), undefined, true);

  const certificate = new X509Certificate(texts["shop-0.crt"]!);
  for (const host of ["shop-0.shop-nodes.default.svc", "shop.default.svc", "db.example.org"])
    expect(certificate.checkHost(host)).toBe(host);
  expect(certificate.subjectAltName).toContain("URI:kvs://node/shop-0");
  expect(certificate.validToDate.getTime()).toBe(NOW_MS + 90 * DAY_MS);
  expect(readCertificates(texts)!.renewAtMs).toBe(NOW_MS + 60 * DAY_MS);
});

test("a new pod gets a certificate, and all else stays", async () => {
  const authority = await newAuthority();
  const before = await issue(authority, undefined, true);

  const after = await issue(authority, before, false, ["shop-replica-0"]);

  expect(after).toMatchObject(before);
  expect(readCertificates(after)!.holders).toContain("shop-replica-0");
});

test("while the authority changes, pods with successive versions of the Secret trust each other", async () => {
  const [old, next] = [await newAuthority(), await newAuthority()];
  const versions = [await issue(old, undefined, true)];

  for (const isRenewal of [false, true, true])
    versions.push(await issue(next, versions.at(-1), isRenewal));

  const signerOf = (texts: Texts) =>
    [old, next].find(({ certificate }) =>
      new X509Certificate(texts["shop-0.crt"]!).checkIssued(new X509Certificate(certificate)),
    )!;
  expect(versions.map(signerOf)).toEqual([old, old, next, next]);
  const trusted = versions.map((texts) =>
    [old, next].filter(({ certificate }) => texts["ca.crt"]!.includes(certificate)),
  );
  expect(trusted).toEqual([[old], [old, next], [old, next], [next]]);
  expect(readCertificates(versions[1])!.renewAtMs).toBe(NOW_MS + 3_600_000);
  expect(new Set(versions.map((texts) => texts["join-secret"])).size).toBe(1);
});

test("a Secret is no authority if it has another key, a node's certificate, or no PEM", async () => {
  const [authority, other] = [await newAuthority(), await newAuthority()];
  const node = await issue(authority, undefined, true);

  expect(readAuthority({ "tls.crt": authority.certificate, "tls.key": other.key })).toBeUndefined();
  expect(
    readAuthority({ "tls.crt": node["shop-0.crt"]!, "tls.key": node["shop-0.key"]! }),
  ).toBeUndefined();
  expect(readAuthority({ "tls.crt": "text" })).toBeUndefined();
});
