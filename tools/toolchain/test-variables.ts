/** The environment variables that tests inherit. */
const INHERITED: readonly RegExp[] = [
  /^(?:PATH|HOME|USER|SHELL|LANG|TERM|TZ|TMPDIR|XDG_\w+|LD_LIBRARY_PATH)$/i,
  /^(?:PATHEXT|TMP|TEMP|SYSTEMROOT|SYSTEMDRIVE|WINDIR|COMSPEC|USERPROFILE|APPDATA|LOCALAPPDATA)$/i,
  /^(?:NODE_EXTRA_CA_CERTS|GOGC|GOMEMLIMIT|TURBO_TELEMETRY_DISABLED|VITEST\w*)$/,
  /^(?:TEST_\w+|BUNDLE_DIR|RELEASE_DIR|WYCHEPROOF_DIR|KVS_REWRITE)$/,
];

/**
 * Removes all other variables before Vitest starts its workers. A contributor's `KVS_URL`, proxy or
 * cloud credentials would change what the programs under test do.
 */
export function setup(): void {
  for (const name of Object.keys(process.env)) {
    if (!INHERITED.some((pattern) => pattern.test(name))) delete process.env[name];
  }
  process.env["NO_COLOR"] = "1";
}
