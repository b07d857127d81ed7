import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { answerTo } from "../src/dns.ts";

test("a resolver gets all addresses of a name, and tells a missing record from a missing name", async () => {
  const addresses = ["10.244.1.1", "10.244.1.2"];
  const socket = createSocket("udp4").bind(0, "127.0.0.1");
  onTestFinished(() => void socket.close());
  socket.on("message", (query, { port, address }) => {
    socket.send(
      answerTo(query, (name) => (name === "shop.test" ? addresses : [])),
      port,
      address,
    );
  });
  await once(socket, "listening");
  const resolver = new Resolver({ timeout: 60_000 });
  resolver.setServers([`127.0.0.1:${socket.address().port}`]);

  expect(await resolver.resolve4("Shop.test")).toEqual(addresses);
  await expect(resolver.resolve6("shop.test")).rejects.toMatchObject({ code: "ENODATA" });
  await expect(resolver.resolve4("other.test")).rejects.toMatchObject({ code: "ENOTFOUND" });
});
