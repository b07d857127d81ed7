/** The one function of Node.js that this package uses. Node's own types would open all of it to the package. */
declare module "node:module" {
  export function createRequire(url: string): (name: string) => unknown;
}

interface ImportMeta {
  url: string;
}
