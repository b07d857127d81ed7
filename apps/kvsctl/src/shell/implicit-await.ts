/**
 * Rewrites an input so that it waits for the database without `await`, as mongosh does. Every line keeps its number.
 *
 *     f(x)              $kvs.value($kvs.hold(f(x)) ? await $kvs.held : $kvs.held)
 *     (x) => f(x).y     (x) => { return $kvs.run(function* () { the same, with yield }) }
 *     list.map(g)       $kvs.on(list, "map").map(g)
 *
 * 1. Only the promises that pending.ts has marked are waited for. A function that meets none stays synchronous.
 * 2. An input that has `await`, `async`, `Promise` or `.then` handles promises itself. A call in it is waited for only where the
 *    input shows that the value is wanted, so `Promise.allSettled(list)` and `withTimeout(call)` get their promises.
 * 3. Where the language allows no wait, as in a constructor, the call throws.
 */
import { type AnyNode, type CallExpression, type MemberExpression, parse } from "acorn";
import { CALLBACK_METHODS } from "./pending.ts";

const PROMISE_METHODS: ReadonlySet<string> = new Set(["then", "catch", "finally"]);
/** These methods give what their callbacks return, which may be meant to be promises. */
const COLLECTING: ReadonlySet<string> = new Set([
  "map",
  "flatMap",
  "from",
  "reduce",
  "reduceRight",
]);
/** These methods ask their callbacks for a yes or no, so nobody expects a promise of them. */
const TESTING = /^(?:filter|some|every|find(?:Last)?(?:Index)?)$/;
/** Functions that have no use for a promise. */
const TAKES_VALUES = /^(?:db|print|printjson|console|toJson|JSON|Math|String|Number|Boolean)\b/;
/** Nodes that put values into a list or an object, and those that may take them out. */
const CONTAINING: ReadonlySet<string> = new Set([
  "ArrayExpression",
  "ObjectExpression",
  "Property",
]);
const UNPACKING: ReadonlySet<string> = new Set([
  "MemberExpression",
  "CallExpression",
  "SpreadElement",
]);
/** Nodes that hand a value to other code. */
const PASSING: ReadonlySet<string> = new Set(
  "ReturnStatement ArrowFunctionExpression YieldExpression AssignmentPattern PropertyDefinition".split(
    " ",
  ),
);

type FunctionNode = Extract<AnyNode, { params: unknown }>;

/** What the code around an expression wants of it. It is `unknown` if the expression is only stored or passed on. */
type Wanted = "value" | "promise" | "unknown";

/** Whether a promise would be the result of a call, the value of a variable, or lie within a list or an object. */
type Kind = "call" | "variable" | "within";

/** The function around an expression. */
interface Scope {
  readonly keyword: "await" | "yield" | undefined;
  hasWait?: boolean;
}

/** Code with a syntax error stays as it is, so that V8 reports the error. */
export function withImplicitAwait(code: string): string {
  let program: AnyNode;
  try {
    program = parse(code, {
      ecmaVersion: "latest",
      allowAwaitOutsideFunction: true,
      preserveParens: true,
    });
  } catch {
    return code;
  }
  return new Rewriter(code, program).textOf({ ...program, start: 0 }, { keyword: "await" });
}

class Rewriter {
  readonly #code: string;
  readonly #parents = new Map<AnyNode, AnyNode>();
  /** The places that read each variable. Variables of one name count as one. */
  readonly #reads: Map<string, AnyNode[]>;
  readonly #handlesPromises: boolean;

  constructor(code: string, program: AnyNode) {
    const nodes = nodesIn(program);
    for (const node of nodes) for (const child of childrenOf(node)) this.#parents.set(child, node);
    this.#code = code;
    const reads = nodes.filter((node) => isRead(node, this.#parents.get(node)));
    this.#reads = Map.groupBy(reads, (node) => this.#sourceOf(node));
    this.#handlesPromises = this.#reads.has("Promise") || nodes.some(handlesPromise);
  }

  textOf(node: AnyNode, scope: Scope): string {
    if ("params" in node) return this.#functionText(node);
    const inner = node.type === "ClassBody" ? { keyword: undefined } : scope;
    let text =
      node.type === "MemberExpression"
        ? this.#memberText(node, scope)
        : this.#joined(node, (child) => this.textOf(child, inner));
    if (node.type === "CallExpression" && this.#isWaited(node, scope)) text = waiting(text, scope);
    return this.#isIterated(node) ? waiting(`$kvs.items(${text})`, scope) : text;
  }

  #memberText(node: MemberExpression, scope: Scope): string {
    const { object, property, computed } = node;
    const [inner, isAdapted] = [this.textOf(object, scope), this.#isAdapted(node)];
    const owner = isAdapted ? ` $kvs.on(${inner}, "${nameOf(node)}")` : inner;
    const lines = this.#code.slice(object.end, property.start).replaceAll(/./g, "");
    // A call around `a?.b()` ends the optional chain, so the rest begins another.
    const isCut = (isAdapted || object.type === "CallExpression") && isOptional(object);
    const link = node.optional || isCut ? "?." : computed ? "" : " .";
    const name = this.textOf(property, scope) + this.#code.slice(property.end, node.end);
    return `${owner}${lines}${link}${computed ? "[" : ""}${name}`;
  }

  #functionText(node: FunctionNode): string {
    const { body } = node;
    const inner = nodesIn(body);
    const parent = this.#parents.get(node)!;
    const isAccessor = "kind" in parent && (parent.kind === "get" || parent.kind === "set");
    // A generator within the function would not see its `super` and `new.target`.
    const canYield =
      !node.generator &&
      !isAccessor &&
      !inner.some(({ type }) => type === "Super" || type === "MetaProperty");
    const scope: Scope = { keyword: node.async ? "await" : canYield ? "yield" : undefined };
    let text = this.textOf(body, scope);
    if (scope.keyword === "yield" && scope.hasWait === true) text = asGenerator(node, text);
    return this.#joined(node, (child) =>
      child === body ? text : this.textOf(child, { keyword: undefined }),
    );
  }

  #isWaited(call: CallExpression, { keyword }: Scope): boolean {
    const parent = this.#parents.get(call)!;
    if (parent.type === "CallExpression" && parent.callee === call) return false;
    // The caller of `(x) => f(x)` waits, which spares such a function the cost of a generator.
    if (parent.type === "ArrowFunctionExpression") return false;
    const isDropped = parent.type === "ExpressionStatement";
    if (keyword === undefined && isDropped && this.#handlesPromises) return false;
    return this.#wantedOf(call) === "value";
  }

  #isIterated(node: AnyNode): boolean {
    const parent = this.#parents.get(node);
    if (parent?.type === "CallExpression")
      return (
        parent.arguments[0] === node &&
        node.type !== "SpreadElement" &&
        this.#sourceOf(parent.callee) === "Array.from"
      );
    if (parent?.type === "ForOfStatement") return parent.right === node && !parent.await;
    return (
      parent?.type === "SpreadElement" && this.#parents.get(parent)?.type !== "ObjectExpression"
    );
  }

  /** Whether a member is a method that is called through `$kvs.on`. */
  #isAdapted(member: MemberExpression): boolean {
    const [call, name] = [this.#parents.get(member)!, nameOf(member)];
    if (call.type !== "CallExpression" || call.callee !== member || member.object.type === "Super")
      return false;
    if (PROMISE_METHODS.has(name)) return !isOptional(call);
    return (
      CALLBACK_METHODS.has(name) && (!COLLECTING.has(name) || this.#wantedOf(call) === "value")
    );
  }

  /** Rule 2. */
  #wantedOf(call: CallExpression): Wanted {
    const name = nameOf(call.callee);
    if (!this.#handlesPromises || TESTING.test(name)) return "value";
    return this.#wantedAt(call, COLLECTING.has(name) ? "within" : "call");
  }

  #wantedAt(node: AnyNode, kind: Kind): Wanted {
    const parent = this.#parents.get(node)!;
    if (takesPromise(parent)) return "promise";
    if (givesOn(parent, node)) return this.#wantedAt(parent, kind);
    if (CONTAINING.has(parent.type)) return this.#wantedAt(parent, "within");
    if ("arguments" in parent && parent.callee !== node)
      return wantedBy(this.#sourceOf(parent.callee));
    const target = targetOf(parent, kind);
    if (target !== undefined) return kind === "call" ? this.#wantedIn(target) : "unknown";
    if (kind === "within" && UNPACKING.has(parent.type)) return this.#wantedAt(parent, kind);
    return PASSING.has(parent.type) ? "unknown" : "value";
  }

  /** A variable holds a promise if it is once used as one, or is only passed on. */
  #wantedIn(target: AnyNode): Wanted {
    if (target.type !== "Identifier")
      return target.type === "MemberExpression" ? "unknown" : "value";
    const uses = (this.#reads.get(target.name) ?? []).map((read) =>
      this.#wantedAt(read, "variable"),
    );
    if (uses.includes("promise")) return "promise";
    return uses.length === 0 || uses.includes("value") ? "value" : "unknown";
  }

  /** The source of a node, with other texts for its children. */
  #joined(node: AnyNode, textOf: (child: AnyNode) => string): string {
    let [text, at] = ["", node.start];
    for (const child of childrenOf(node)) {
      text += this.#code.slice(at, child.start) + textOf(child);
      at = child.end;
    }
    return text + this.#code.slice(at, node.end);
  }

  #sourceOf({ start, end }: AnyNode): string {
    return this.#code.slice(start, end);
  }
}

/** The body of a function that may have to wait, from its text with `yield`. */
function asGenerator(node: FunctionNode, text: string): string {
  const inner = nodesIn(node.body);
  // A `var` with the name of a parameter begins with the value of that.
  const declared = inner.flatMap((each) =>
    each.type === "VariableDeclaration" && each.kind === "var"
      ? each.declarations.flatMap(({ id }) => namesIn(id))
      : [],
  );
  const shared = node.params
    .flatMap(namesIn)
    .filter((name) => declared.includes(name))
    .join();
  const [saved, restored] =
    shared === "" ? ["", ""] : [`const $kvsGiven = [${shared}];`, `var [${shared}] = $kvsGiven;`];
  const statements = node.expression ? `return ${text}` : text.slice(1, -1);
  const self = inner.some(({ type }) => type === "ThisExpression") ? "this" : "undefined";
  const steps = `function* () {${restored}${statements}}.apply(${self}, typeof arguments === "object" ? arguments : [])`;
  const target = node.type === "ArrowFunctionExpression" ? "" : ", new.target";
  const directive = /^\s*(["'])use strict\1/.test(statements) ? '"use strict";' : "";
  return `{${directive}${saved}return $kvs.run(${steps}${target})}`;
}

/** The text begins with a name, because a bracket would continue a line before it that has no semicolon. */
function waiting(text: string, scope: Scope): string {
  if (scope.keyword === undefined) return ` $kvs.atOnce(${text})`;
  scope.hasWait = true;
  return ` $kvs.value($kvs.hold(${text}) ? ${scope.keyword} $kvs.held : $kvs.held)`;
}

function handlesPromise(node: AnyNode): boolean {
  if ("params" in node) return node.async;
  if (node.type === "ForOfStatement") return node.await;
  return node.type === "AwaitExpression" || PROMISE_METHODS.has(nameOf(node));
}

function takesPromise(node: AnyNode): boolean {
  if (node.type === "UnaryExpression") return node.operator === "void";
  return node.type === "AwaitExpression" || PROMISE_METHODS.has(nameOf(node));
}

function wantedBy(callee: string): Wanted {
  if (callee.startsWith("Promise.")) return "promise";
  return TAKES_VALUES.test(callee) ? "value" : "unknown";
}

/** Where a node stores a promise, if it does. */
function targetOf(node: AnyNode, kind: Kind): AnyNode | undefined {
  if (node.type === "VariableDeclarator") return node.id;
  if (node.type === "ForOfStatement" && kind === "within") return node.left;
  const isStore =
    node.type === "AssignmentExpression" && /^(?:\?\?|\|\||&&)?=$/.test(node.operator);
  return isStore ? node.left : undefined;
}

/** Whether the value of `parent` is that of its child, which it does not look at. */
function givesOn(parent: AnyNode, child: AnyNode): boolean {
  if (parent.type === "ConditionalExpression") return parent.test !== child;
  if (parent.type === "LogicalExpression") return parent.right === child;
  if (parent.type === "SequenceExpression") return parent.expressions.at(-1) === child;
  return parent.type === "ParenthesizedExpression" || parent.type === "ChainExpression";
}

function isRead(node: AnyNode, parent: AnyNode | undefined): boolean {
  if (node.type !== "Identifier" || parent === undefined) return false;
  if (parent.type === "MemberExpression") return parent.object === node || parent.computed;
  if (parent.type === "AssignmentExpression") return parent.right === node;
  if (parent.type === "VariableDeclarator") return parent.init === node;
  if (parent.type === "Property") return parent.value === node;
  return !("params" in parent) || parent.body === node;
}

function isOptional(node: AnyNode): boolean {
  if (node.type === "MemberExpression") return node.optional || isOptional(node.object);
  return node.type === "CallExpression" && (node.optional || isOptional(node.callee));
}

/** The `b` of `a.b`; empty for any other node. */
function nameOf(node: AnyNode): string {
  const isNamed = node.type === "MemberExpression" && !node.computed;
  return isNamed && node.property.type === "Identifier" ? node.property.name : "";
}

/** The variables that a pattern declares. */
function namesIn(pattern: AnyNode): string[] {
  if (pattern.type === "Identifier") return [pattern.name];
  if (pattern.type === "AssignmentPattern") return namesIn(pattern.left);
  return pattern.type === "Property"
    ? namesIn(pattern.value)
    : childrenOf(pattern).flatMap(namesIn);
}

function nodesIn(root: AnyNode): AnyNode[] {
  const nodes = [root];
  for (const node of nodes) for (const child of childrenOf(node)) nodes.push(child);
  return nodes;
}

/** In the order of the source. */
function childrenOf(node: AnyNode): AnyNode[] {
  if (node.type === "Property" && node.shorthand) return [node.value];
  return (Object.values(node).flat() as (AnyNode | null)[])
    .filter((member): member is AnyNode => typeof member?.type === "string")
    .toSorted((a, b) => a.start - b.start);
}
