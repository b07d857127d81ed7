import { expect, test } from "vitest";
import { NetworkList, countedAddress, networkFault } from "../../src/base/networks.ts";

test.each([
  ["10.0.0.0/8", "10.255.0.1", true],
  ["10.0.0.0/8", "11.0.0.0", false],
  ["10.0.0.0/8", "::ffff:10.1.2.3", true],
  ["10.0.0.0/8", "::ffff:a01:203", true],
  ["10.0.0.0/8", "::10.1.2.3", false],
  ["::ffff:10.0.0.0/104", "10.1.2.3", true],
  ["192.168.1.128/25", "192.168.1.127", false],
  ["192.168.1.128/25", "192.168.1.128", true],
  ["10.0.0.7", "10.0.0.7", true],
  ["10.0.0.7", "10.0.0.8", false],
  ["0.0.0.0/0", "2001:db8::1", false],
  ["::/0", "::ffff:10.0.0.1", false],
  ["2001:DB8::/32", "2001:db8:ffff::1", true],
  ["2001:db8::/32", "2001:db9::1", false],
  ["fe80::/10", "fe80::1%br-4.2", true],
  ["0.0.0.0/0", "name", false],
])("whether %s has %s: %s", (network, host, isIn) => {
  expect(new NetworkList("list", [network]).has(host)).toBe(isIn);
});

test.each([
  ["10.0.0/8", "is not a valid address"],
  ["010.0.0.1", "is not a valid address"],
  ["10.0.0.256", "is not a valid address"],
  ["::ffff:010.0.0.1", "is not a valid address"],
  ["db1.example.com", "is not a valid address"],
  ["10.0.0.1:5000", "is not a valid address"],
  ["2001:db8:::1", "is not a valid address"],
  ["10.0.0.0/8/8", "is not a valid address"],
  ["", "is not a valid address"],
  ["10.0.0.0/", "must be 0 to 32"],
  ["10.0.0.0/33", "must be 0 to 32"],
  ["::/129", "must be 0 to 128"],
  ["10.1.2.3/8", "write 10.0.0.0/8 for the network, or 10.1.2.3 for the address"],
  ["2001:db8::1/32", "write 2001:db8::/32 for the network"],
  ["10.0.0.1\n\u001B[2J", String.raw`"10.0.0.1\n\u001b[2J"`],
])("%j is refused with its cause", (entry, cause) => {
  expect(networkFault(entry)).toContain(cause);
  expect(() => new NetworkList("list", ["10.0.0.1", entry])).toThrow(cause);
});

test("an IPv6 address counts by its /64, and a mapped one as IPv4", () => {
  const hosts = ["2001:db8:0:1::1", "2001:db8:0:1:f::2", "2001:db8:0:2::1", "::ffff:10.0.0.1"];

  expect(hosts.map(countedAddress)).toEqual([
    "2001:db8:0:1::/64",
    "2001:db8:0:1::/64",
    "2001:db8:0:2::/64",
    "10.0.0.1",
  ]);
});
