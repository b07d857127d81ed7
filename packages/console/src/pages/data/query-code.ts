import {
  Binary,
  type BsonType,
  type DocumentValue,
  Double,
  type RegularExpression,
  UUID,
  bsonTypeOf,
} from "@kvs/codec/internal";
import { type CollectionName } from "../../api/documents.ts";
import { type Spelling, printName, printScalar, printValue } from "../../values/print-value.ts";

/** A program that runs a query or a pipeline with the package `kvsdb`. @param server Where the console is served. */
export function queryAsTypeScript(
  server: { readonly protocol: string; readonly hostname: string; readonly port: string },
  name: CollectionName & { readonly at?: string | undefined },
  query: object,
  method: "find" | "aggregate" = "find",
): string {
  const imports = new Set(["connect"]);
  const spelling: Spelling = {
    name: (each) => (each === "__proto__" ? '["__proto__"]' : printName(each)),
    scalar(value) {
      const code = CODES[bsonTypeOf(value)]?.(value as never) ?? printScalar(value);
      const [, made] = /^new (?!Date|Uint8Array)(\w+)/.exec(code) ?? [];
      if (made !== undefined) imports.add(made);
      return code;
    },
  };
  const options = printValue(query as DocumentValue, spelling);
  const isSecure = server.protocol === "https:";
  const port = server.port || (isSecure ? 443 : 80);
  const url = `${isSecure ? "kvss" : "kvs"}://${server.hostname}:${port}/${encodeURIComponent(name.database)}`;
  const { at = "" } = name;
  const past = at && `.at(${/^\d+$/.test(at) ? at : `new Date(${printScalar(at)})`})`;
  return `import { ${[...imports].toSorted().join(", ")} } from "kvsdb";

const db = await connect(${printScalar(url)});
const documents = db${past}.collection(${printScalar(name.collection)}).${method}(${options});
for await (const document of documents) console.log(document);
await db.close();
`;
}

const construction = (value: DocumentValue): string => `new ${printScalar(value)}`;

const CODES: Partial<Record<BsonType, (value: never) => string>> = {
  double: (value: number | Double) =>
    value instanceof Double ? `new Double(${value.value})` : printScalar(value),
  long: (value: bigint) => `${value}n`,
  date: (value: Date) => `new Date("${value.toISOString()}")`,
  regex: ({ pattern, options }: RegularExpression) =>
    `new RegularExpression(${printScalar(pattern)}, "${options}")`,
  binData: (value: Uint8Array | Binary) => {
    if (value instanceof UUID) return construction(value);
    const bytes = `new Uint8Array([${(value instanceof Binary ? value.bytes : value).join(", ")}])`;
    return value instanceof Binary ? `new Binary(${bytes}, ${value.subtype})` : bytes;
  },
  decimal: construction,
  objectId: construction,
  timestamp: construction,
  minKey: construction,
  maxKey: construction,
};
