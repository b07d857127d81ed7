const LOGIN = "packages/mongodb/test/login.slow.test.ts";

/** Deliberate bugs of the gateway's listener, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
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
];
