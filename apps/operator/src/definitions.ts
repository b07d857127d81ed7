import * as z from "zod";
import {
  CLUSTER_RULES,
  CLUSTER_SPEC,
  CLUSTER_STATE,
  DATABASE_SPEC,
  DATABASE_STATE,
  GROUP,
  VERSION,
} from "./resources.ts";

/** The CustomResourceDefinitions, by the name of their file in the chart. */
export function definitions(): ReadonlyMap<string, object> {
  const cluster = definition("KvsCluster", {
    schema: { ...schemaOf(CLUSTER_SPEC, CLUSTER_STATE), ...CLUSTER_RULES },
    subresources: {
      status: {},
      scale: {
        specReplicasPath: ".spec.replicas",
        statusReplicasPath: ".status.replicas",
        labelSelectorPath: ".status.selector",
      },
    },
    columns: [
      column("Ready", '.status.conditions[?(@.type=="Ready")].status'),
      column("Nodes", ".status.readyNodes", "integer"),
      column("Replicas", ".status.readyReplicas", "integer"),
      column("Role", ".status.role"),
      column("Leader", ".status.leader"),
      column("State", '.status.conditions[?(@.type=="Settled")].reason'),
    ],
  });
  const database = definition("KvsDatabase", {
    schema: schemaOf(DATABASE_SPEC, DATABASE_STATE),
    subresources: { status: {} },
    columns: [
      column("Cluster", ".spec.cluster"),
      column("Ready", '.status.conditions[?(@.type=="Ready")].status'),
      column("State", '.status.conditions[?(@.type=="Ready")].reason'),
    ],
  });
  return new Map([
    ["kvsclusters.yaml", cluster],
    ["kvsdatabases.yaml", database],
  ]);
}

interface Parts {
  readonly schema: object;
  readonly subresources: object;
  readonly columns: readonly object[];
}

function definition(kind: string, { schema, subresources, columns }: Parts): object {
  const singular = kind.toLowerCase();
  const version = {
    name: VERSION,
    served: true,
    storage: true,
    subresources,
    additionalPrinterColumns: [...columns, column("Age", ".metadata.creationTimestamp", "date")],
    schema: { openAPIV3Schema: schema },
  };
  const whole = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${singular}s.${GROUP}` },
    spec: {
      group: GROUP,
      scope: "Namespaced",
      names: { kind, singular, plural: `${singular}s`, categories: ["kvs"] },
      versions: [version],
    },
  };
  return JSON.parse(JSON.stringify(whole)) as object; // without the members that are undefined
}

function column(name: string, jsonPath: string, type = "string"): object {
  return { name, type, jsonPath };
}

function schemaOf(spec: z.ZodType, status: z.ZodType): object {
  return z.toJSONSchema(z.object({ spec, status: status.optional() }), {
    target: "openapi-3.0",
    io: "input",
    override: ({ jsonSchema }) => {
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
    },
  });
}
