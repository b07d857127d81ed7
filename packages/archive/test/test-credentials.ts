import { devNull } from "node:os";
import { vi } from "vitest";

/** Every secret has the word "hidden", so that tests can look for it. */
export const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: "testkey",
  AWS_SECRET_ACCESS_KEY: "hidden-secret",
  AZURE_STORAGE_ACCOUNT: "test",
  AZURE_STORAGE_KEY: "hiddenAA",
};

/** With these, no SDK reads the files of the person who runs the tests, or asks a metadata service. */
export const ISOLATION = {
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  NO_PROXY: "127.0.0.1",
};

/** Removes the variables of both clouds from this process. Returns the function that brings them back. */
export function isolateCredentials(): () => void {
  for (const name of Object.keys(process.env)) {
    if (/^(?:AWS|AZURE)_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  }
  for (const [name, value] of Object.entries(ISOLATION)) vi.stubEnv(name, value);
  return () => void vi.unstubAllEnvs();
}

export function useTestCredentials(): () => void {
  const undo = isolateCredentials();
  for (const [name, value] of Object.entries(CREDENTIALS)) vi.stubEnv(name, value);
  return undo;
}
