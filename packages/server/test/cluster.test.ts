import { RequestCode, readClusterStatus } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { withServer } from "./world.ts";

test("a server without a cluster is the leader of a cluster of one", async () => {
  await withServer({ server: { nodeId: "n7" } }, async ({ peer }) => {
    const [status] = await (await peer()).fields(RequestCode.CLUSTER_STATUS);

    expect(readClusterStatus(status as Uint8Array)).toMatchObject({
      nodeName: "n7",
      role: "leader",
      leaderName: "n7",
      members: [{ name: "n7", address: "server:5000", role: "voter", isLeader: true }],
    });
  });
});

test("a server without a cluster has nobody to hand leadership to", async () => {
  await withServer({}, async ({ peer }) => {
    const client = await peer();

    for (const fields of [[], [null], ["n2"]]) {
      const answer = await client.ask(RequestCode.CLUSTER_TRANSFER, ...fields);
      expect(answer[2]).toBe("BAD_OPTION");
    }
  });
});

test("how the cluster is doing can be asked when there is no room for anything else", async () => {
  await withServer(
    { server: { limits: { requestsMax: 1 } }, memory: { commitMs: 1000 } },
    async (world) => {
      const client = await world.peer();

      client.send([1, RequestCode.CHECKPOINT, 60_000], [2, RequestCode.CHECKPOINT, 60_000]);
      expect((await client.answerTo(2))[2]).toBe("OVERLOADED");
      const [, status] = await client.ask(RequestCode.CLUSTER_STATUS);

      expect(status).toBe(0);
    },
  );
});
