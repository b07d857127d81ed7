const LOGIN = "packages/client/test/client-login.slow.test.ts";

/** Each mutant removes one part of a cache's key or invalidation. docs/caches.md lists the caches. */
export const mutants = [
  {
    id: "cache.refusal-secret",
    breaks: "a fresh JWT gets the refusal of the previous one",
    file: "packages/client/src/client-login.ts",
    find: " && refusal.secret === secret",
    replace: "",
    tests: { "packages/client/test/jwt-login.slow.test.ts": "the refusal of one JWT" },
  },
  {
    id: "cache.refusal-login",
    breaks: "one client gets the refusal of another client's password",
    file: "packages/client/src/client-login.ts",
    find: "readonly #refusals = new Map<string, Refusal>();",
    replace: "readonly #refusals = (ClientLogin.refusals ??= new Map());",
    tests: { [LOGIN]: "an unknown user, a disabled one" },
  },
  {
    id: "cache.salted-login",
    breaks: "a client logs in with the salted password of another client",
    file: "packages/client/src/client-login.ts",
    find: "return this.#salted.password;",
    replace: "return ((ClientLogin.salted ??= {})[salting] ??= this.#salted.password);",
    tests: { [LOGIN]: "guesses must wait" },
  },
  {
    id: "cache.salted-salt",
    breaks: "a client proves its password with the previous salt",
    file: "packages/client/src/client-login.ts",
    find: " ${encodeBase64(given.salt)}`",
    replace: "`",
    tests: { [LOGIN]: "its password was stored with another" },
  },
  {
    id: "cache.salted-iterations",
    breaks: "a client proves its password with the previous iteration count",
    file: "packages/client/src/client-login.ts",
    find: "`${given.iterations} ",
    replace: "`",
    tests: { [LOGIN]: "its password was stored with another" },
  },
  {
    id: "cache.refusal-address",
    breaks: "the refusal of one node keeps a client from the others",
    file: "packages/client/src/client-login.ts",
    find: "const refusal = this.#refusals.get(name);",
    replace: "const [refusal] = this.#refusals.values();",
    tests: { [LOGIN]: "one node tells to wait" },
  },
  {
    id: "cache.refusal-age",
    breaks: "a client never tries refused credentials again",
    file: "packages/client/src/client-login.ts",
    find: "this.#refusals.delete(name);",
    replace: ";",
    tests: { [LOGIN]: "gets another try after 30 seconds" },
  },
];
