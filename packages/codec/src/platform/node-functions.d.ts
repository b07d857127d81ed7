// The functions of Node that this package uses, each of them pure. Declared here because the types of Node stay out
// of every package but @kvs/node: with them, clocks and sockets would compile anywhere.
declare module "node:zlib" {
  export function crc32(data: Uint8Array, value?: number): number;
}

declare module "node:buffer" {
  // As the default alone: an export called Buffer would take the place of Node's own type of that name.
  const functions: {
    isUtf8(input: Uint8Array): boolean;
    readonly Buffer: {
      byteLength(text: string): number;
      compare(left: Uint8Array, right: Uint8Array): number;
      from(
        source: Uint8Array | string,
        encoding?: "base64" | "base64url",
      ): Uint8Array & { toString(encoding: "base64" | "base64url"): string };
    };
  };
  export default functions;
}
