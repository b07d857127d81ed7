import { homedir } from "node:os";
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { parseTargetUrl } from "../wiring/target-url.ts";

test.each([
  ["/mnt/backups/", "/mnt/backups"],
  ["backups", "/base/backups"],
  ["../a%20b?c", "/a%20b?c"],
  ["./s3:x", "/base/s3:x"],
  ["~/backups", `${homedir()}/backups`],
  [" file:///mnt/a%20b\n", "/mnt/a b"],
  ["FILE:///mnt/a b", "/mnt/a b"],
  ["file://localhost/mnt", "/mnt"],
  ["file:/mnt", "/mnt"],
])("%j is the folder %s", (text, path) => {
  expect(parseTargetUrl(text, "/base")).toMatchObject({ type: "folder", path });
});

test.each([
  ["s3://shop", "s3://shop", ""],
  ["s3://shop/", "s3://shop", ""],
  ["S3://my.shop//Prod/a b/", "s3://my.shop/Prod/a b", "Prod/a b/"],
  ["s3://shop/me@home?region=auto", "s3://shop/me@home", "me@home/"],
  ["azblob://shop/prod?account=example", "azblob://shop/prod", "prod/"],
])("%s is shown as %s, and has the prefix %j", (text, url, prefix) => {
  expect(parseTargetUrl(text, "/base")).toMatchObject({ url, prefix });
});

test("parameters are taken with and without escapes", () => {
  const text = "s3://shop?endpoint=http%3A%2F%2Fminio:9000&sdk_dir=a+b&timeout_ms=50";

  expect(parseTargetUrl(text, "/base")).toMatchObject({
    timeoutMs: 50,
    parameters: new Map([
      ["endpoint", "http://minio:9000"],
      ["sdk_dir", "/base/a+b"],
      ["timeout_ms", "50"],
    ]),
  });
});

test.each([
  ["", "is empty"],
  [undefined as never, "not a string"],
  ["s3://shop\n/a", "line break"],
  ["s3://", "is missing the bucket name"],
  ["s3:/shop", "is missing the bucket name"],
  ["azblob:///shop", "is missing the container name"],
  ["s3//shop", "is malformed"],
  ['"s3://shop"', "quotes"],
  ["gs://shop", "unsupported scheme"],
  ["host:/backups", "unsupported scheme"],
  ["https://example.blob.core.windows.net/shop?sig=HIDDEN", "is an HTTP address"],
  ["file://backups", "three slashes"],
  ["file://./backups", "three slashes"],
  ["file:///mnt/100%", "plain path"],
  ["file:///mnt?a=b", "takes no parameters"],
  ["s3://AKIA:HIDDEN@shop/a", "must not contain credentials"],
  ["s3://AKIA:HIDDEN/HIDDEN@shop/a", "must not contain credentials"],
  ["s3://shop?secret_access_key=HIDDEN", "AWS_SECRET_ACCESS_KEY"],
  ["azblob://shop?sv=2026&sig=HIDDEN", "AZURE_STORAGE_SAS_TOKEN"],
  ["AccountName=a;AccountKey=HIDDEN", "is a connection string"],
  ["s3://localhost:9000/shop", "host name instead of the bucket"],
  ["s3://shop.s3.amazonaws.com", "host name instead of the bucket"],
  ["azblob://example.blob.core.windows.net/shop", "host name instead of the container"],
  ["s3://My_Shop", "invalid bucket name"],
  ["s3://shop/../other", "in its prefix"],
  ["s3://shop/a&region=eu-west-1", 'parameters start with "?"'],
  ["s3://shop?endpont=http://a", "did you mean endpoint?"],
  ["s3://shop?HIDDEN", "valid parameters: endpoint, region"],
  ["s3://shop?region=a&region=b", "region twice"],
  ["s3://shop?region=a?endpoint=http://a", "invalid region"],
  ["s3://shop?endpoint=minio:9000", "invalid endpoint"],
  ["s3://shop?endpoint=http://me:HIDDEN@minio", "invalid endpoint"],
  ["s3://shop?endpoint=http://minio:99999", "invalid endpoint"],
  ["s3://shop?timeout_ms=5s", "invalid timeout_ms"],
])("%j is refused with %j, and is not repeated", async (text, words) => {
  const error = await (async () => parseTargetUrl(text, "/base"))().catch(
    (thrown: unknown) => thrown,
  );

  expect(error).toMatchObject({ code: "TARGET_INVALID", message: expect.stringContaining(words) });
  expect(inspect(error)).not.toContain("HIDDEN");
});
