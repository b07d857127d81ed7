/** An `apply` that is made of one function for each type of command, and the types derived from it. */
import { argumentError, describeValue, requireFunction, requireObject } from "@kvs/env/internal";

type Handlers = Readonly<Record<string, (command: never) => unknown>>;

/**
 * The commands that some handlers accept. Each has the name of its handler as `type`. The member
 * `~result` exists only in types. It is no symbol, because users' declarations could not name that.
 */
export type CommandOf<Functions extends Handlers> = {
  [Type in keyof Functions & string]: { readonly type: Type } & FieldsOf<Functions[Type]> & {
      readonly "~result"?: [Awaited<ReturnType<Functions[Type]>>];
    };
}[keyof Functions & string];

type FieldsOf<Handler> = Handler extends (command: infer Fields) => unknown ? Fields : never;

/** The result of the commands of one type that come from `applyByType`. */
export type ResultOf<Command, Type> = Command extends {
  readonly type: Type;
  readonly "~result"?: [infer Result];
}
  ? Result
  : never;

/** The values of `type` of the commands that come from `applyByType`. */
export type TypeOf<Command> = Command extends { readonly type: infer Type extends string }
  ? "~result" extends keyof Command
    ? Type
    : never
  : never;

/** A function of `applyByType` has this member. It is registered, so that all copies of KVS find it. */
const CHECK = Symbol.for("kvs.raft.checkCommand");

/**
 * Makes a machine's `apply` from one function for each `type` of command. The result of `submit`
 * then has the type that its command's function returns, and `submit` refuses an unknown `type`.
 *
 * @example
 * ```ts
 * const apply = applyByType({
 *   add: ({ by }: { by: number }) => (total += by),
 *   describe: () => `the total is ${total}`,
 * });
 * const sum: number = await service.submit({ type: "add", by: 5 });
 * ```
 */
export function applyByType<Functions extends Handlers>(
  handlers: Functions,
): (command: CommandOf<Functions>) => ResultOfAny<Functions> {
  requireObject("handlers", handlers);
  const byType = new Map<unknown, Handlers[string]>(Object.entries(handlers));
  for (const [type, handler] of byType) requireFunction(`handlers.${String(type)}`, handler);
  const handlerOf = (command: unknown): Handlers[string] => {
    const type = (command as { readonly type?: unknown } | null | undefined)?.type;
    const handler = byType.get(type);
    if (handler !== undefined) return handler;
    const types = [...byType.keys()].join(", ");
    const message = `the type of a command must be one of ${types}, but got ${describeValue(type)}`;
    throw argumentError("command", message);
  };
  // An unknown type in the log is no refusal: a newer node has applied that command.
  const apply = (command: unknown): never =>
    handlerOf(command).call(handlers, command as never) as never;
  return Object.assign(apply, { [CHECK]: handlerOf });
}

/** It has the form of `ServiceMachine.apply`'s result, so that handlers may be asynchronous or not. */
type ResultOfAny<Functions extends Handlers> =
  | Awaited<ReturnType<Functions[keyof Functions]>>
  | PromiseLike<Awaited<ReturnType<Functions[keyof Functions]>>>;

/** @throws {KvsError} `BAD_ARGUMENT` if the machine's `apply` is known to have no function for the command. */
export function checkCommand(machine: { readonly apply: unknown }, command: unknown): void {
  (machine.apply as { [CHECK]?: (command: unknown) => unknown })[CHECK]?.(command);
}
