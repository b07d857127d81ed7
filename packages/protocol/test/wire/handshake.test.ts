import { type DocumentValue, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import {
  chooseVersion,
  helloDocument,
  readHello,
  readWelcome,
  welcomeDocument,
} from "../../src/wire/handshake.ts";

const hello = { versions: [1, 2], database: "app", client: "test" };

test("a HELLO comes back as it was made; unknown members are ignored", () => {
  const document = { ...helloDocument(hello), later: { anything: [1] } };

  expect(readHello(encodeDocument(document))).toEqual(hello);
});

test.each<[string, DocumentValue, string]>([
  ["no object", 7, "PROTOCOL_HANDSHAKE: a HELLO is malformed: it must be an object, but got 7"],
  ["an array", [], "it must be an object, but got an array"],
  ["null", null, "it must be an object, but got null"],
  ["nothing in it", {}, "PROTOCOL_HANDSHAKE: a HELLO is malformed: versions is missing"],
  ["versions that are no array", { ...hello, versions: 1 }, "versions must be an array, but got 1"],
  ["a database that is no text", { ...hello, database: 1 }, "database must be a string, but got 1"],
  ["a client that is no text", { ...hello, client: null }, "client must be a string, but got null"],
  ["a bad name of a database", { ...hello, database: "../x" }, "BAD_DATABASE_NAME"],
  ["too many bytes", { ...hello, more: "x".repeat(20_000) }, "CODEC_TOO_LARGE"],
])("a HELLO with %s is refused", (_what, document, message) => {
  expect(() => readHello(encodeDocument(document))).toThrow(message);
});

test("HELLO and its answer carry the release, and a release that is not a string counts as absent", () => {
  const welcome = { version: 1, nodeId: "n1" };
  const release = "0.3.0";

  expect(readHello(encodeDocument(helloDocument({ ...hello, release }))).release).toBe(release);
  expect(readWelcome(encodeDocument(welcomeDocument({ ...welcome, release }))).release).toBe(
    release,
  );
  expect(readHello(encodeDocument({ ...hello, release: [0, 3] }))).toEqual(hello);
  expect(readWelcome(encodeDocument({ ...welcome, release: 3 }))).toEqual(welcome);
});

test("a name of a client is cut", () => {
  const long = encodeDocument({ ...helloDocument({ ...hello, client: "x".repeat(1000) }) });

  expect(readHello(long).client).toHaveLength(128);
});

test("the version is one that both speak", () => {
  expect(chooseVersion(hello)).toBe(1);
  expect(() => chooseVersion({ ...hello, versions: [2, 3] })).toThrow(
    "incompatible protocol versions: this side supports 1, and the peer supports 2, 3; upgrade the older side",
  );
  expect(readHello(encodeDocument({ ...hello, versions: ["x", 3] })).versions).toEqual([3]);
});

test("connections that are dead, or may be, are named by texts, 16 of each at most", () => {
  const ids = Array.from({ length: 20 }, (_, at) => `c${at}`);
  const read = readHello(
    encodeDocument(helloDocument({ ...hello, replaces: ids, suspects: ["a"] })),
  );

  expect(read).toEqual({ ...hello, replaces: ids.slice(0, 16), suspects: ["a"] });
  expect(readHello(encodeDocument({ ...hello, replaces: 7, suspects: [1, null] }))).toEqual(hello);
});

test("a WELCOME comes back as it was made", () => {
  const welcome = { version: 1, nodeId: "n1" };
  const full = { ...welcome, hasSessions: true, connectionId: "c1", held: ["c0"] };

  expect(readWelcome(encodeDocument(welcomeDocument(welcome)))).toEqual(welcome);
  expect(readWelcome(encodeDocument(welcomeDocument(full)))).toEqual(full);
  expect(() => readWelcome(encodeDocument({ version: 2, nodeId: "n1" }))).toThrow(
    "PROTOCOL_VERSION",
  );
  expect(() => readWelcome(encodeDocument({ version: "1" }))).toThrow("PROTOCOL_HANDSHAKE");
});
