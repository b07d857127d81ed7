import { expect, test } from "vitest";
import { REPLICA_PATH } from "../../src/calls/node-calls.ts";
import {
  type LeaderAnswer,
  encodeMessage,
  readAnswer,
} from "../../src/replicas/replica-messages.ts";
import { FOLDER, recordsOf } from "../audit-world.ts";
import { type ReplicaWorld, withReplicas } from "./replica-world.ts";

/** The leader's answer to a new replica with this token. */
async function report({ environment }: ReplicaWorld, token: string): Promise<LeaderAnswer> {
  const connection = await environment.network.connect(`ws://n1:5000${REPLICA_PATH}`);
  const replica = { name: "r9", address: "r9:5000", attempt: "1", newestFormat: 100 };
  return new Promise((resolve) => {
    const frame = (bytes: Uint8Array): void => resolve(readAnswer(bytes)!);
    connection.start({ frame, closed: () => undefined, drained: () => undefined });
    connection.send(
      encodeMessage({ replica, token, state: "connecting", source: "", hasData: false, lagMs: 0 }),
    );
  });
}

test("wrong tokens of replicas are audited, and slow down their address but no other", () =>
  withReplicas({ names: ["n1"], audit: { directory: FOLDER } }, async (world) => {
    await world.leader();
    const answers: LeaderAnswer[] = [];

    while (answers.length < 200 && answers.at(-1)?.type !== "elsewhere") {
      answers.push(await report(world, `wrong-${answers.length}`));
    }
    await world.start("r1");
    await world.sleep(1000);

    expect(answers[0]).toMatchObject({ type: "refused", code: "BAD_JOIN_TOKEN" });
    expect(answers.at(-1)).toMatchObject({ reason: expect.stringContaining("too many logins") });
    const records = await recordsOf(world.simulation.host("n1").environment);
    expect(records.find(({ outcome }) => outcome === "BAD_JOIN_TOKEN")).toMatchObject({
      category: "login",
    });
    expect(JSON.stringify(records)).not.toContain("wrong-");
    expect((await report(world, await world.token())).type).toBe("registered");
  }));
