import { expect, test, vi } from "vitest";
import { ADMIN_PATH } from "../../src/service/admin-client.ts";
import { AdminServer } from "../../src/service/admin-server.ts";
import { MemberTable } from "../../src/service/member-table.ts";
import { decodeValue, encodeValue } from "../../src/service/values.ts";

const JOINER = { node: 4, folder: 44, address: "n4:7000" };
const CONFIGURATION_INDEX = 9;

/** A leader whose configuration lacks the joiner, while its table has admitted it. */
async function joinAt(appliedIndex: number): Promise<{ response: unknown; changes: unknown[] }> {
  const table = new MemberTable();
  table.admit({ type: "admit", ...JOINER });
  const node = {
    role: "leader",
    configuration: { incoming: [1, 2, 3], outgoing: [], learners: [], witnesses: [] },
    core: { appliedIndex, state: { membership: { currentIndex: CONFIGURATION_INDEX } } },
    readIndex: () => Promise.resolve(),
    propose: () => Promise.resolve(),
    changeMembership: vi.fn<(operations: unknown) => void>(),
  };
  const peers = { cluster: 1, origin: 0, addresses: new Map(), addressOf: () => undefined };
  const server = new AdminServer(node as never, table, peers as never);
  const body = encodeValue("a request", { type: "join", ...JOINER });

  const answer = await server.serve({ method: "POST", path: ADMIN_PATH, body } as never);

  return {
    response: decodeValue(answer.body as Uint8Array),
    changes: node.changeMembership.mock.calls.flat(2),
  };
}

test("a join adds a learner once the configuration is applied", async () => {
  expect(await joinAt(CONFIGURATION_INDEX)).toMatchObject({
    response: { type: "result" },
    changes: [{ type: "add-learner", node: 4 }],
  });
});

test("a join is refused while the configuration, which may have removed the node, is not applied", async () => {
  expect(await joinAt(CONFIGURATION_INDEX - 1)).toMatchObject({
    response: { code: "RAFT_CHANGE_PENDING" },
    changes: [],
  });
});
