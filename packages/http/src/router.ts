import { badRequest } from "./errors.ts";
import type { CompleteRoute } from "./route.ts";

/** The routes of one path, and the values of its parameters. */
export interface Match {
  /** By method. */
  readonly routes: ReadonlyMap<string, CompleteRoute>;
  readonly parameters: ReadonlyMap<string, string>;
}

interface Branch {
  readonly routes: Map<string, CompleteRoute>;
  readonly fixed: Map<string, Branch>;
  variable?: { readonly name: string; readonly branch: Branch };
}

/** These parameters take the rest of the path, so that a key or an id may have slashes. */
const REST: ReadonlySet<string> = new Set(["key", "id"]);

/** Finds the routes of a path in a tree of segments. No place has both fixed segments and a parameter, so a name never hides a route. */
export class Router {
  readonly #root: Branch = newBranch();

  constructor(routes: readonly CompleteRoute[]) {
    for (const route of routes) {
      let branch = this.#root;
      for (const segment of route.path.split("/").slice(1)) {
        if (segment.startsWith("{")) {
          branch = (branch.variable ??= { name: segment.slice(1, -1), branch: newBranch() }).branch;
        } else {
          if (!branch.fixed.has(segment)) branch.fixed.set(segment, newBranch());
          branch = branch.fixed.get(segment)!;
        }
      }
      branch.routes.set(route.method, route);
    }
  }

  /**
   * @param path With `/v1`. An empty segment matches nothing: `DELETE …/collections/$UNSET` must not reach the database.
   * @throws {KvsError} `HTTP_BAD_REQUEST`.
   */
  match(path: string): Match | undefined {
    const segments = path.split("/");
    const parameters = new Map<string, string>();
    let branch: Branch | undefined = this.#root;
    for (let at = 2; at < segments.length && branch !== undefined; at++) {
      const { variable }: Branch = branch;
      if (variable === undefined) {
        branch = branch.fixed.get(segments[at]!);
        continue;
      }
      let value = decodeSegment(segments[at]!);
      while (at + 1 < segments.length && REST.has(variable.name)) {
        value += `/${decodeSegment(segments[++at]!)}`;
      }
      if (value === "") return undefined;
      parameters.set(variable.name, value);
      branch = variable.branch;
    }
    return branch && branch.routes.size > 0 ? { routes: branch.routes, parameters } : undefined;
  }
}

function newBranch(): Branch {
  return { routes: new Map(), fixed: new Map() };
}

/** Clients and proxies resolve `.` and `..`, and so would a node that forwards the request. */
function decodeSegment(segment: string): string {
  const text = percentDecoded(segment);
  if (text !== "." && text !== "..") return text;
  throw badRequest(
    'a path segment must not be "." or ".."; write such a key as JSON, as in "."?type=json',
  );
}

/** @throws {KvsError} `HTTP_BAD_REQUEST`. */
export function percentDecoded(text: string): string {
  if (!/[^ -$&-~]/.test(text)) return text;
  try {
    // The network gives each byte beyond ASCII as one character.
    return decodeURIComponent(
      text.replaceAll(/[\u0080-\u00FF]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`),
    );
  } catch {
    throw badRequest("the URL is not valid percent-encoded UTF-8; write %25 for a percent sign");
  }
}
