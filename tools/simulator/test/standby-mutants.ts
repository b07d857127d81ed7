/** Deliberate bugs of a standby, which the scenario `standby` has to notice. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.promotes-without-fence",
    breaks: "a planned promotion leaves the old primary taking writes",
    file: "packages/server/src/standby/fence-primary.ts",
    find: "return await commitFence(order, other!);",
    replace: "return order.follower.position.timestamp;",
    seeds: { standby: 1 },
  },
  {
    id: "server.discards-unasked",
    breaks: "an old primary drops its diverged commits by itself",
    file: "packages/server/src/standby/primary-site.ts",
    find: "if (sharedTs === undefined || this.#lastWriteTs > sharedTs) return;",
    replace: "if (sharedTs === undefined) return;",
    seeds: { standby: 6 },
    shows: /is lost|a read sees a prefix/,
  },
  {
    id: "server.promotion-cancels-copy",
    breaks: "a promotion never ends if a node needs a long copy",
    file: "packages/server/src/standby/catch-up.ts",
    find: "if (this.#isCopying) return;",
    replace: "",
    tests: { "tools/simulator/test/standby-scenario.slow.test.ts": "after a blackout" },
  },
];
