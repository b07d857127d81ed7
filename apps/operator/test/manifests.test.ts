import type { V1StatefulSet } from "@kubernetes/client-node";
import { expect, test } from "vitest";
import {
  type SetOptions,
  TEMPLATE_ANNOTATION,
  connectionOf,
  statefulSet,
} from "../src/manifests.ts";
import { clusterOf } from "./world.ts";

function setOf(spec: object, more: Partial<SetOptions> = {}): NonNullable<V1StatefulSet["spec"]> {
  const manifest = statefulSet(clusterOf(spec), {
    role: "member",
    size: 3,
    start: "join",
    joinSecret: "digest",
    variables: "first",
    isIpv6: false,
    existing: undefined,
    ...more,
  });
  return (JSON.parse(JSON.stringify(manifest)) as V1StatefulSet).spec!;
}

const digestOf = (...given: Parameters<typeof setOf>): string =>
  setOf(...given).template.metadata!.annotations![TEMPLATE_ANNOTATION]!;

test("templates have the digests of the release 3f42e9e0, so that a new operator restarts no pod", () => {
  const full = {
    backup: { to: "s3://backups/shop" },
    standby: { of: "kvss://east:5000", secret: "east" },
    settings: { KVS_LOG_LEVEL: "debug" },
    pod: { envFromSecrets: ["s3"], annotations: { team: "shop" } },
  };

  expect([digestOf({}), digestOf(full), digestOf(full, { role: "replica" })]).toEqual([
    "3fb81ecdb00107de",
    "321140bb20e0ef2a",
    "3812c1a4e1a0d309",
  ]);
});

test("pods listen on IPv6 where Services have such addresses, or where a setting says so", () => {
  const hostsOf = (...given: Parameters<typeof setOf>): unknown =>
    setOf(...given)
      .template.spec!.containers[0]!.env!.filter(({ name }) => name === "KVS_HOST")
      .map(({ value }) => value);

  expect(hostsOf({})).toEqual(["0.0.0.0"]);
  expect(hostsOf({}, { isIpv6: true })).toEqual(["::"]);
  expect(hostsOf({ settings: { KVS_HOST: "::" } })).toEqual(["::"]);
});

test("labels reach the pods by a restart, and leave the fields alone that Kubernetes does not let change", () => {
  const labels = { "azure.workload.identity/use": "true" };

  const { template, ...others } = setOf({ pod: { labels } });

  expect(template.metadata!.labels).toMatchObject({ ...labels, ...others.selector.matchLabels });
  expect(digestOf({ pod: { labels } })).not.toBe(digestOf({}));
  expect(setOf({})).toEqual({ ...others, template: expect.anything() });
});

test.for([
  [{ runAsUser: 2000 }, { runAsUser: 2000, runAsGroup: 1000, fsGroup: 1000 }],
  [{ assignedByPlatform: true }, {}],
  [{ assignedByPlatform: true, supplementalGroups: [50] }, { supplementalGroups: [50] }],
])("with the security context %j, pods have the ids %j", ([securityContext, ids]) => {
  expect(setOf({ pod: { securityContext } }).template.spec!.securityContext).toEqual({
    ...ids,
    runAsNonRoot: true,
    fsGroupChangePolicy: "OnRootMismatch",
    seccompProfile: { type: "RuntimeDefault" },
  });
});

test("the URL for MongoDB's drivers makes them discover the cluster from its one host", () => {
  const texts = connectionOf(clusterOf(), { username: "app", password: "secret" }, "default", "");

  expect(new URL(texts["mongodb-url"]!).search).toBe("?tls=true&directConnection=false");
});
