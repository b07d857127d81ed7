import { describeValue } from "@kvs/env/internal";
import { ERROR_CHARACTERS_MAX } from "../../requests/queue-requests.ts";

/** The most errors of a chain or an `AggregateError` that are described. */
const ERRORS_MAX = 8;
/** These properties of an error are shown in another form, or are the same for most errors. */
const SKIPPED = ["name", "message", "stack", "cause"];

/**
 * The text that is stored for a value that a handler has thrown: a line for the error, a line for
 * each of its causes, and then the stack. The stack comes last because the text is truncated.
 */
export function errorText(thrown: unknown): string {
  let text: string;
  try {
    text = describeChain(thrown);
  } catch {
    text = "the handler threw a value that cannot be read"; // a getter or a proxy has thrown
  }
  return text.slice(0, ERROR_CHARACTERS_MAX).toWellFormed();
}

/** The thrown value, followed by its causes and the members of `AggregateError`s. */
function chainOf(thrown: unknown): Set<unknown> {
  const chain = new Set([thrown]);
  for (const each of chain) {
    const { cause, errors } = (each ?? {}) as Partial<AggregateError>;
    for (const next of [cause, ...(Array.isArray(errors) ? errors.slice(0, ERRORS_MAX) : [])])
      if (next !== undefined && chain.size < ERRORS_MAX) chain.add(next);
  }
  return chain;
}

function describeChain(thrown: unknown): string {
  const chain = chainOf(thrown);
  const { message, stack } = (thrown ?? {}) as Partial<Error>;
  const isDescribed = typeof message === "string" || (typeof thrown === "string" && thrown !== "");
  const separator = "\ncaused by: ";
  // A long message must leave room for its causes.
  const lineMax =
    chain.size === 1 ? Infinity : ERROR_CHARACTERS_MAX / chain.size - separator.length;
  const lines = Array.from(chain, (each) => describeOne(each).slice(0, lineMax));
  // Only V8 puts the message into the stack, before the frames.
  const frames = typeof stack === "string" ? /\n\s+at [^]*/.exec(stack)?.[0] : undefined;
  return (isDescribed ? "" : "the handler threw ") + lines.join(separator) + (frames ?? "");
}

/** Nested objects are left out, since those of HTTP clients contain the credentials of a request. */
function describeOne(value: unknown): string {
  if (typeof value === "string" && value !== "") return value;
  if (typeof value !== "object" || value === null) return describeValue(value);
  const { name, message } = value as Partial<Error>;
  const isError = typeof message === "string";
  const properties = Object.entries(value)
    .filter(([key, each]) => Object(each) !== each && !(isError && SKIPPED.includes(key)))
    .map(([key, each]) => `${key}: ${typeof each === "string" ? `"${each}"` : String(each)}`);
  const title = isError ? [name, message].filter(Boolean).join(": ") : describeValue(value);
  return properties.length === 0 ? title || "an error" : `${title} { ${properties.join(", ")} }`;
}
