/**
 * `npm install` of a git URL clones the repository, runs `npm install` in the clone, and packs what `files` names. So
 * the package is built at the end of that installation, by `postprepare`: a script called `prepare` makes npm warn its
 * users of a script that was blocked. pnpm installs this workspace for those who work on it, and runs `prepack` when
 * it packs.
 */
const installer = process.env.npm_config_user_agent ?? "";
if (!installer.startsWith("pnpm/")) {
  await import("../../tools/toolchain/check-node.mjs");
  await import("./build.mjs");
}
