/** Finds the types of the values that pass between a declaration and the program that uses it. */
import { type ESTree } from "rolldown/utils";

/** A type that is named in a declaration. */
export interface ValueMention extends Position {
  readonly name: string;
}

interface Position {
  /** False within parameters, and true again within the parameters of a callback. */
  readonly isOutput: boolean;
  /** Whether the declaration only takes members from the type, as with `extends`, `typeof` and `Omit`. */
  readonly isInherited: boolean;
}

/** The members of a syntax node with types that the compiler only tests or computes with. */
const WITHOUT_VALUES: ReadonlySet<string> = new Set(
  "constraint checkType extendsType indexType nameType".split(" "),
);

/** @param part A syntax node of a declaration file, or a list of nodes. */
export function valueMentionsIn(
  part: unknown,
  code: string,
  position: Position = { isOutput: true, isInherited: false },
): ValueMention[] {
  if (typeof part !== "object" || part === null) return [];
  const node = part as ESTree.Node;
  if (isKeyOf(node)) return [];
  const reference = referenceIn(node);
  const name = reference && code.slice(reference.start, reference.end);
  const isInherited = position.isInherited || /Heritage|Query/u.test(node.type);
  const own = name === undefined ? [] : [{ ...position, name, isInherited }];
  const selectsMembers = name === "Omit" || name === "Pick";
  // The arguments and defaults of a generic type may be those of its inputs.
  if (name !== undefined && position.isInherited && !selectsMembers) return own;
  const nested = Object.entries(node).flatMap(([key, value]) => {
    if (WITHOUT_VALUES.has(key) || (key === "typeParameters" && !("params" in node))) return [];
    const isParameter = key === "params" && !node.type.startsWith("TSTypeParameter");
    return valueMentionsIn(value, code, {
      isOutput: position.isOutput !== isParameter,
      isInherited: name === undefined ? isInherited : selectsMembers,
    });
  });
  return [...own, ...nested];
}

function isKeyOf(node: ESTree.Node): boolean {
  return node.type === "TSTypeOperator" && node.operator === "keyof";
}

function referenceIn(node: ESTree.Node): ESTree.Span | undefined {
  if (node.type === "TSTypeReference") return node.typeName;
  if (node.type === "TSTypeQuery") return node.exprName;
  return node.type === "TSInterfaceHeritage" ? node.expression : undefined;
}
