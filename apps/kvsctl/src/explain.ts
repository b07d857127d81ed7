import { UnfitValue } from "@kvs/codec/internal";
import { type KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import { TransferFailure } from "@kvs/transfer/internal";
import { CommandFailure } from "./invocation.ts";

/** What a person is told when a command fails: what happened, and what to do. */
export function explain(error: unknown): string {
  if (error instanceof CommandFailure || error instanceof TransferFailure) return error.message;
  if (error instanceof UnfitValue) return error.message;
  if (isKvsError(error)) return explainKvsError(error);
  const shown = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return `this is a bug, please report it: ${shown}`;
}

function explainKvsError(error: KvsError): string {
  const { code, details } = error;
  if (code === "INDEX_NOT_FOUND")
    return (
      `${withoutCode(error)} (${code})\n  to create a search or vector index, ` +
      "use kvsctl index create with --search or --vector"
    );
  if (code === "CONNECTION_FAILED" && details["reported"] === "NET_REFUSED") {
    return (
      `cannot connect to a server at ${details["address"]} (${code})\n` +
      "  is the server running? start it with: npm start\n" +
      "  to use another server, pass --url kvs://host:port/database or set KVS_URL"
    );
  }
  if (
    code === "CONNECTION_FAILED" &&
    /server's certificate .* known authority/.test(error.message)
  ) {
    const ways =
      "specify the certificate authority with --tls-authority-file FILE, or KVS_TLS_AUTHORITY";
    return `${withoutCode(error)} (${code})\n  ${ways}`;
  }
  if (code === "UNAUTHENTICATED" && details["reason"] === "missing") {
    const ways = "pass --user NAME, or set KVS_API_KEY or KVS_JWT";
    return `${withoutCode(error)} (${code})\n  ${ways}`;
  }
  const doubt =
    error.outcome === "unknown"
      ? "\n  the operation may or may not have taken effect; check before you retry"
      : "";
  const way = code === "DEADLINE_EXCEEDED" ? "\n  to allow more time, raise --timeout" : "";
  return `${withoutCode(error)} (${code})${doubt}${way}`;
}
