/** A server-sent event (HTML Standard, 9.2). */
export interface ServerEvent {
  /** `message` unless the server names another. A heartbeat has the type `heartbeat`, and no data. */
  readonly type: string;
  readonly data: string;
  /** From which a new stream goes on. */
  readonly id: string | undefined;
}

/** Reads events from the parts of a text, which may be cut anywhere. The server ends its lines with "\n" alone. */
export async function* readEvents(parts: AsyncIterable<string>): AsyncGenerator<ServerEvent> {
  let rest = "";
  for await (const part of parts) {
    const blocks = (rest + part).split("\n\n");
    rest = blocks.pop()!;
    for (const block of blocks) {
      const lines = block.split("\n");
      const valuesOf = (name: string): string[] =>
        lines
          .filter((line) => line.startsWith(`${name}: `))
          .map((line) => line.slice(name.length + 2));
      const [data, id] = [valuesOf("data"), valuesOf("id").at(-1)];
      if (data.length === 0 && id === undefined) continue;
      const type = valuesOf("event").at(-1) ?? (data.length === 0 ? "heartbeat" : "message");
      yield { type, data: data.join("\n"), id };
    }
  }
}
