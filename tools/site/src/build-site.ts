import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build } from "vitepress";
import { Manual } from "./manual.ts";

/**
 * Builds the site of the repository at `root`.
 *
 * @param folder Is emptied, and gets VitePress's sources. It has to lie below this package, where they find VitePress.
 * @returns the folder of the finished site, which any web server can serve as its root.
 * @throws {Error} if a link is dead.
 */
export async function buildSite(root: string, folder: string): Promise<string> {
  const { files, sidebar } = new Manual(root);
  const own = (name: string): string => JSON.stringify(join(import.meta.dirname, name));
  files.set(
    ".vitepress/config.mjs",
    `import { siteConfig } from ${own("site-config.ts")};
    export default { ...siteConfig(${JSON.stringify(sidebar)}), outDir: "html" };`,
  );
  files.set(
    ".vitepress/theme/index.mjs",
    `export { default } from "vitepress/theme-without-fonts";
    import ${own("site.css")};`,
  );
  rmSync(folder, { recursive: true, force: true });
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  await build(folder);
  return join(folder, "html");
}
