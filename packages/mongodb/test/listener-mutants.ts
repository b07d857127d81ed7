const LOGIN = "packages/mongodb/test/login.slow.test.ts";
const CONNECTION = "packages/mongodb/test/connection.slow.test.ts";

/** Deliberate bugs of the gateway's listener, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "mongodb.reply-buffer-reused-early",
    breaks: "the buffers of a batch are reused once its first piece is sent",
    file: "packages/server/src/gateway/metered-stream.ts",
    find: "leftBytes === 0 ? onSent : undefined",
    replace: "onSent",
    tests: { "packages/mongodb/test/reply-buffers.slow.test.ts": "a batch arrives unchanged" },
  },
  {
    id: "mongodb.listener-no-guards",
    breaks: "commands of the gateway pass no guards",
    file: "packages/server/src/gateway/gateway-login.ts",
    find: "database)), guards, caller);",
    replace: "database)), [], caller);",
    tests: { [LOGIN]: "every command is refused without a login" },
  },
  {
    id: "mongodb.listener-one-owner",
    breaks: "an account can step the cursors of another",
    file: "packages/server/src/gateway/gateway-login.ts",
    find: "String(host.access.ownerOf(who.principal) ?? 0)",
    replace: '"0"',
    tests: { [LOGIN]: "a cursor outlives its connection" },
  },
  {
    id: "mongodb.listener-long-strangers",
    breaks: "a stranger fills the server's memory",
    file: "packages/server/src/gateway/gateway-connection.ts",
    find: "heldBytes <= STRANGER_BYTES_MAX ||",
    replace: "true ||",
    tests: { [CONNECTION]: "a stranger that sends ahead" },
  },
];
