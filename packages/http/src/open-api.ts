import { REQUEST_FORMATS } from "@kvs/protocol/internal";
import { ERROR } from "./reply.ts";
import type { CompleteRoute } from "./route.ts";
import { ROUTES, ROUTES_BY_TAG } from "./routes/routes.ts";
import { type Schema, TEXT } from "./schema.ts";

const MEANINGS: Readonly<Record<string, string>> = {
  200: "Done.",
  201: "Created.",
  202: "Accepted; the operation continues in the background.",
  204: "Done.",
  304: "Not modified: the current ETag matches If-None-Match.",
  409: "Conflict. In a bulk write, some operations failed and the others were committed.",
};

/** The OpenAPI 3.1 document that `/v1/openapi.json` answers with. */
export function openApiDocument(): object {
  const components = new Components();
  const paths: Record<string, Record<string, object>> = {};
  for (const route of ROUTES) {
    (paths[`/v1${route.path}`] ??= {})[route.method.toLowerCase()] = operationOf(route, components);
  }
  const failure = { description: "A failure.", content: components.json(ERROR) };
  return {
    openapi: "3.1.0",
    info: {
      title: "KVS",
      version: "1",
      description:
        "Keys, documents, transactions and changes. Values are MongoDB's Extended JSON v2.",
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/" }],
    tags: Object.keys(ROUTES_BY_TAG).map((name) => ({ name })),
    security: [{ password: [] }, { token: [] }, {}],
    paths,
    components: {
      schemas: Object.fromEntries(components.schemas),
      responses: { Failure: failure },
      securitySchemes: {
        password: { type: "http", scheme: "basic" },
        token: {
          type: "http",
          scheme: "bearer",
          description: "An API key, a JWT, or a token from /v1/login.",
        },
      },
    },
  };
}

function operationOf(route: CompleteRoute, components: Components): object {
  const { name, summary, requests, body } = route;
  const [request] = requests;
  const responses = Object.entries(route.answers).map(([status, schema]) => [
    status,
    {
      description: MEANINGS[status],
      ...(route.hasVersion && {
        headers: {
          ETag: {
            description: "Identifies the current state of what is read or written, if known.",
            schema: TEXT,
          },
        },
      }),
      ...(schema && {
        content: route.isStream ? components.events(schema) : components.json(schema),
      }),
    },
  ]);
  return {
    operationId: name,
    summary,
    tags: Object.keys(ROUTES_BY_TAG).filter((tag) =>
      ROUTES_BY_TAG[tag]!.some((each) => each.name === name),
    ),
    "x-kvs-requests": requests,
    ...(request && { "x-kvs-access": REQUEST_FORMATS[request].access }),
    parameters: parametersOf(route, components),
    ...(body && {
      requestBody: { required: body.required?.length !== 0, content: components.json(body) },
    }),
    responses: {
      ...Object.fromEntries(responses),
      default: { $ref: "#/components/responses/Failure" },
    },
  };
}

function parametersOf(route: CompleteRoute, components: Components): object[] {
  const inPath = Array.from(route.path.matchAll(/\{(\w+)\}/g), ([, name]) => ({
    name,
    in: "path",
    required: true,
    schema: TEXT,
  }));
  const inQuery = Object.entries(route.query).map(([name, schema]) => {
    const isScalar = ["string", "integer", "boolean"].includes(schema.type as string);
    const form = isScalar ? { schema } : { content: components.json(schema) };
    return { name, in: "query", description: schema.description, ...form };
  });
  const headers = {
    ...(route.hasVersion && {
      "If-Match": "Fails with 412 unless the current ETag or version is in this list.",
      "If-None-Match": route.isWrite
        ? "With *, writes only if nothing is stored yet. With a list, only if the current ETag is not in it."
        : "Returns 304 if the current ETag is in this list.",
    }),
    ...(route.takesIdempotencyKey && {
      "Idempotency-Key":
        "For 30 minutes, a retry with the same key has no effect and returns the original response.",
    }),
    ...(route.isStream && {
      "Last-Event-ID": "Resumes the stream after this event.",
    }),
  };
  const inHeaders = Object.entries(headers).map(([name, description]) => ({
    name,
    in: "header",
    description,
    schema: TEXT,
  }));
  return [...inPath, ...inQuery, ...inHeaders];
}

/** Collects the schemas that have titles, and refers to them. */
class Components {
  readonly schemas = new Map<string, object>();

  json(schema: Schema): object {
    return { "application/json": { schema: this.#refer(schema) } };
  }

  /** OpenAPI 3.1 has no word for the data of each event. */
  events(schema: Schema): object {
    return { "text/event-stream": { schema: TEXT, "x-kvs-event-data": this.#refer(schema) } };
  }

  #refer({ read: _read, ...schema }: Schema): object {
    const { title, items, properties } = schema;
    const members = Object.entries(properties ?? {}).map(([name, each]) => [
      name,
      this.#refer(each),
    ]);
    const written = {
      ...schema,
      ...(items && { items: this.#refer(items) }),
      ...(properties && { properties: Object.fromEntries(members) }),
    };
    if (title === undefined) return written;
    this.schemas.set(title, written);
    return { $ref: `#/components/schemas/${title}` };
  }
}
