import { encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import {
  type Invitation,
  type JoinRequest,
  checkNodeName,
  invitationDocument,
  joinRequestDocument,
  readInvitation,
  readJoinRequest,
} from "../../src/wire/join-messages.ts";

const REQUEST: JoinRequest = {
  token: "00ff",
  name: "n2",
  address: "[::1]:5000",
  attempt: "a-b",
  version: 1,
};
const INVITATION: Invitation = {
  clusterId: 2 ** 52,
  nodeId: 2,
  nodeName: "n2",
  isWitness: true,
  members: [{ id: 1, name: "n1", address: "n1:5000" }],
};

test("requests and invitations come back as they were made", () => {
  expect(readJoinRequest(encodeDocument(joinRequestDocument(REQUEST)))).toEqual(REQUEST);
  expect(readInvitation(encodeDocument(invitationDocument(INVITATION)))).toEqual(INVITATION);
});

test.each(Object.keys(REQUEST))("a request without its %s is refused", (member) => {
  const { [member as "token"]: _left, ...rest } = REQUEST;
  expect(() => readJoinRequest(encodeDocument(rest))).toThrow("PROTOCOL_MALFORMED");
});

test.each(["members", "nodeId", "isWitness"])(
  "an invitation with a bad %s is refused",
  (member) => {
    const document = { ...invitationDocument(INVITATION), [member]: "some" };
    expect(() => readInvitation(encodeDocument(document))).toThrow("PROTOCOL_MALFORMED");
  },
);

test("names of nodes are words, or an address", () => {
  for (const name of ["n1", "db.example-7_a", "127.0.0.1:5000", "[::1]:5000"]) checkNodeName(name);
  for (const name of ["", "n 1", "a".repeat(65), "a,b", "a=b"]) {
    expect(() => checkNodeName(name)).toThrow("BAD_OPTION");
  }
});
