/** Chromium asks no other host. `kvs.test` is a name for this machine under which a page is no secure context. */
export const CHROMIUM_FLAGS: string[] = [
  "--disable-gpu",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-proxy-server",
  "--host-resolver-rules=MAP kvs.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];
