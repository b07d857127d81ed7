import { expect, test } from "vitest";
import { describeHost, parseConnectionUrl, wireUrl } from "../src/connection-url.ts";

test.each([
  ["kvs://localhost:5000/app", [["localhost", 5000]], "app"],
  ["kvs://localhost", [["localhost", 5000]], "default"],
  ["kvs://localhost/", [["localhost", 5000]], "default"],
  [
    "kvs://n1,n2:5001,10.0.0.3/app",
    [
      ["n1", 5000],
      ["n2", 5001],
      ["10.0.0.3", 5000],
    ],
    "app",
  ],
  ["kvs://[::1]:7000/x-y_z", [["::1", 7000]], "x-y_z"],
] as const)("%s", (url, hosts, database) => {
  expect(parseConnectionUrl(url)).toEqual({
    hosts: hosts.map(([host, port]) => ({ host, port })),
    database,
    isEncrypted: false,
  });
});

test.each([
  ["kvss://n1/app", { isEncrypted: true }],
  ["kvss://ann@n1/app", { isEncrypted: true, user: "ann" }],
  ["kvs://ann:@n1/app", { isEncrypted: false, user: "ann", password: "" }],
  ["kvss://a%40b:p:q@r%2F@n1/app", { isEncrypted: true, user: "a@b", password: "p:q@r/" }],
])("%s names encryption and login", (url, expected) => {
  const hosts = [{ host: "n1", port: 5000 }];
  expect(parseConnectionUrl(url)).toStrictEqual({ hosts, database: "app", ...expected });
});

test.each(["ann:sec/ret", "ann:sec?ret", "ann:sec%ret", ":secret", "ann:sec\nret/"])(
  "the login %j is refused and not shown",
  (login) => {
    expect(() => parseConnectionUrl(`kvss://${login}@n1`)).toThrow(/^BAD_URL: (?!.*sec)/s);
  },
);

test.each([
  ["http://localhost:5000/app", "it must start with kvs://"],
  ["localhost:5000", "must start with kvs://"],
  ["", 'but got ""; if it comes from an environment variable, check that the variable is set'],
  [
    undefined,
    "but got undefined; if it comes from an environment variable, check that the variable is set",
  ],
  [null, "but got null; if it comes from an environment variable, check that the variable is set"],
  [5000, 'connect expects a server URL such as "kvs://host:port/database", but got 5000'],
  ["./data", '"./data" is not a server URL; for an embedded database, use open("./data")'],
  ["/var/lib/shop", 'use open("/var/lib/shop")'],
  [":memory:", 'use open(":memory:")'],
  ["kvs://localhost/app/more", "it contains unsupported parts"],
  ["kvs://localhost/app?x=1", "it contains unsupported parts"],
  ["kvs://@localhost/app", "the user name is missing"],
  ["kvs:///app", '"" is not a valid host'],
  ["kvs://a,,b/app", '"" is not a valid host'],
  ["kvs://a b/app", '"a b" is not a valid host'],
  ["kvs://::1/app", '"::1" is not a valid host'],
  ["kvs://a:0/app", "0 is not a valid port"],
  ["kvs://a:70000/app", "70000 is not a valid port"],
  ["kvs://a:x/app", '"a:x" is not a valid host'],
  [`kvs://${"a,".repeat(100)}a/app`, "more than 100 hosts"],
])("%s is refused", (url, what) => {
  expect(() => parseConnectionUrl(url as string)).toThrow(what);
  expect(() => parseConnectionUrl(url as string)).toThrow("BAD_URL");
});

test.each([
  ["kvss://a:443/app?prefix=/db/kvs/&region=eu", "wss://a:443/db/kvs/v1"],
  ["kvs://a?prefix=%2Fkvs", "ws://a:5000/kvs/v1"],
  ["kvs://a/app?prefix=/", "ws://a:5000/v1"],
])("%s names a proxy", (url, expected) => {
  const { hosts, isEncrypted } = parseConnectionUrl(url);

  expect(wireUrl(hosts[0]!, isEncrypted)).toBe(expected);
});

test.each(["", "kvs", "//b", "/../a"])("the prefix %j is refused", (prefix) => {
  expect(() => parseConnectionUrl(`kvs://a/app?prefix=${prefix}`)).toThrow("a path such as /kvs");
});

test("a URL may be an object, as of the class URL", () => {
  const url = new URL("kvs://localhost:7000/app") as unknown as string;
  expect(parseConnectionUrl(url)).toMatchObject({ hosts: [{ port: 7000 }], database: "app" });
});

test("messages about a URL have no password", () => {
  const url = `kvs://user:sec/ret@localhost/${"x".repeat(500)}`;
  expect(() => parseConnectionUrl(url)).toThrow(
    /^BAD_URL: invalid URL "kvs:\/\/…@localhost\/x+…": /,
  );
});

test("a bad name of a database is refused as such", () => {
  expect(() => parseConnectionUrl("kvs://a/b.c")).toThrow("BAD_DATABASE_NAME");
  expect(() => parseConnectionUrl("kvs://a/b%2Fc")).toThrow("BAD_DATABASE_NAME");
  expect(() => parseConnectionUrl("kvs://a/100%")).toThrow("%25");
});

test.each(["zürich", "z%C3%BCrich"])("the database may be written %s", (path) => {
  expect(parseConnectionUrl(`kvs://a/${path}`).database).toBe("zürich");
});

test("hosts are written as URLs and as people do", () => {
  expect(wireUrl({ host: "n1", port: 5000 })).toBe("ws://n1:5000/v1");
  expect(wireUrl({ host: "::1", port: 5001 })).toBe("ws://[::1]:5001/v1");
  expect(wireUrl({ host: "n1", port: 5000 }, true)).toBe("wss://n1:5000/v1");
  expect(describeHost({ host: "::1", port: 5001 })).toBe("[::1]:5001");
});

test.each([
  ["kvs://a/app?region=eu-west&zone=1a", { database: "app", region: "eu-west", zone: "1a" }],
  ["kvs://a?region=eu&zone=", { database: "default", region: "eu" }],
])("%s says where the client is", (url, expected) => {
  const hosts = [{ host: "a", port: 5000 }];
  expect(parseConnectionUrl(url)).toStrictEqual({ hosts, isEncrypted: false, ...expected });
});
