import { beforeAll, describe, expect, test } from "vitest";
import { type Chain, hasOpenssl, makeChain } from "../certificates.ts";
import { connectTo, loopback } from "../loopback.ts";

describe.skipIf(!hasOpenssl)("with an intermediate authority", () => {
  let made: Chain;
  beforeAll(() => {
    made = makeChain();
  });

  test("both ends see the whole chain, though they know only its root", async () => {
    const server = await loopback({ tls: { ...made.server, authority: made.root } });

    const client = await connectTo(server, { tls: { ...made.client, authority: made.root } });

    const ofClient = server.served[0]!.connection.identity!;
    const ofServer = client.connection.identity!;
    expect([ofClient.commonName, ofServer.commonName]).toEqual(["ada", "server"]);
    expect(ofClient.chain!.keys).toHaveLength(3);
    expect(ofClient.chain!.keys.slice(1)).toEqual(ofServer.chain!.keys.slice(1));
    // A list of revoked certificates may name the intermediate one.
    expect(ofClient.chain!.serials.slice(1)).toEqual(ofServer.chain!.serials.slice(1));
  });

  test("a chain that ends at another root identifies nobody", async () => {
    const server = await loopback({ tls: { ...made.server, authority: made.root } });

    await connectTo(server, { tls: { ...makeChain().client, authority: made.root } });

    expect(server.served[0]!.connection.identity).toBe(undefined);
  });
});
