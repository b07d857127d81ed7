import { type ObjectStore } from "../src/object-store.ts";
import { AzureService } from "./azure-service.ts";
import { FolderService } from "./folder-service.ts";
import { S3Service } from "./s3-service.ts";
import { ServiceStore } from "./service-store.ts";
import { parseTargetUrl } from "./target-url.ts";

export interface TargetOptions {
  /** Where a relative path begins. Default: the working directory. */
  readonly baseDir?: string | undefined;
}

/**
 * The store of a backup target. This call checks the URL and loads the SDK that it needs, but makes no request.
 *
 * @example
 * openTarget("/mnt/backups/shop");
 * openTarget("s3://backups/shop?region=eu-west-1");
 * openTarget("s3://backups/shop?endpoint=http://127.0.0.1:9000");
 * openTarget("azblob://backups/shop?account=example");
 *
 * @throws {KvsError} `TARGET_INVALID`.
 */
export function openTarget(url: string, options: TargetOptions = {}): ObjectStore {
  const target = parseTargetUrl(url, options.baseDir ?? ".");
  if (target.type === "folder") return new ServiceStore(new FolderService(target.path), target);
  const service = target.type === "s3" ? new S3Service(target) : new AzureService(target);
  return new ServiceStore(service, target);
}
