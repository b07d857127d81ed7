import { type Connection } from "@kvs/env";
import { protocolError, writeError } from "@kvs/protocol";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { idOf, message, welcome } from "./script.ts";
import { SERVER_URL, withScript } from "./world.ts";

function refuse(connection: Connection, frame: Uint8Array, count: number): void {
  const error = protocolError("PROTOCOL_UNKNOWN_CODE", "the server knows no such request");
  connection.send(
    count === 0 ? welcome(frame) : message((writer) => writeError(writer, idOf(frame), error)),
  );
}

test("a server that knows neither verify nor repair is named as too old", () =>
  withScript(refuse, async (environment) => {
    const db = await connectWith(environment, SERVER_URL, {});

    await expect(db.verify()).rejects.toThrow("too old to verify");
    await expect(db.cluster().verifyStatus()).rejects.toThrow("too old to verify");
    await expect(db.cluster().repair("n1")).rejects.toThrow("too old to verify");
  }));
