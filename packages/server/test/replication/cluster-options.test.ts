import { expect, test } from "vitest";
import { addressOf, parseClusterNodes } from "../../src/replication/cluster-options.ts";

test("nodes have a name and an address", () => {
  expect(parseClusterNodes("node1=127.0.0.1:5001, node2=db.example.org:5002", "node2")).toEqual({
    nodeName: "node2",
    nodes: [
      { name: "node1", host: "127.0.0.1", port: 5001 },
      { name: "node2", host: "db.example.org", port: 5002 },
    ],
  });
});

test("a bare address is its own name", () => {
  expect(parseClusterNodes("a:1,[::1]:65535", "[::1]:65535")).toEqual({
    nodeName: "[::1]:65535",
    nodes: [
      { name: "a:1", host: "a", port: 1 },
      { name: "[::1]:65535", host: "::1", port: 65_535 },
    ],
  });
});

test("the only node need not be named", () => {
  expect(parseClusterNodes("node1=127.0.0.1:5001", undefined).nodeName).toBe("node1");
});

test.each<[string, string, string | undefined, string]>([
  ["nothing", "", "a", "the node list has an empty entry; use name=host:port"],
  ["a comma too many", "a=h:1,", "a", "the node list has an empty entry"],
  ["no port", "a=h", "a", 'invalid address "h": it must be host:port'],
  ["no host", "a=:5000", "a", 'invalid address ":5000"'],
  ["no address", "a=", "a", 'invalid address ""'],
  ["no name", "=h:1", "a", 'invalid node name ""'],
  ["spaces in a name", "a b=h:1", "a b", 'invalid node name "a b"'],
  ["a name that is too long", `${"x".repeat(65)}=h:1`, "a", "invalid node name"],
  ["two equal signs", "a=b=h:1", "a", 'invalid address "b=h:1"'],
  ["IPv6 without brackets", "a=::1:5000", "a", 'invalid address "::1:5000"'],
  ["a URL", "kvs://h:1", "a", "invalid address"],
  ["port 0", "a=h:0", "a", "invalid port 0: a node's port must be from 1 to 65535"],
  ["a port that is too large", "a=h:65536", "a", "invalid port 65536"],
  ["one name twice", "a=h:1,a=h:2", "a", "two nodes have the name a"],
  ["one address twice", "a=h:1,b=H:1", "a", "two nodes have the address h:1"],
  [
    "no own name",
    "a=h:1,b=h:2",
    undefined,
    "cannot tell which of the listed nodes this is; set --node-id to one of a, b",
  ],
  ["an unknown own name", "a=h:1,b=h:2", "zebra", "unknown node zebra; the nodes are a, b"],
  ["a misspelt own name", "node1=h:1,other=h:2", "nod1", "unknown node nod1; did you mean node1?"],
])("a list with %s is refused", (_what, text, nodeName, message) => {
  expect(() => parseClusterNodes(text, nodeName)).toThrow(message);
});

test("a list of very many nodes is refused", () => {
  const nodes = Array.from({ length: 101 }, (_, at) => `h:${at + 1}`);

  expect(() => parseClusterNodes(nodes.join(","), "h:1")).toThrow("at most 100 nodes, but got 101");
  expect(parseClusterNodes(nodes.slice(1).join(","), "h:2").nodes).toHaveLength(100);
});

test("an address is written as it is read", () => {
  expect([addressOf("::1", 5000), addressOf("db", 1)]).toEqual(["[::1]:5000", "db:1"]);
});
