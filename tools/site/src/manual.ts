/**
 * Collects the files of the site. It starts at the README and follows every link, so the site has each page that a reader
 * of the repository can reach. The repository has no public address to link to, so linked sources become pages too.
 */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { join, posix } from "node:path";

const INDEX = "docs/README.md";
/** Code, in which nothing is a link, or the target of a link. */
const CODE_OR_LINK = /^ *```[^]*?^ *```|`[^`\n]*`|\]\(([^)\s]+)\)/gm;
const IMAGE = /\.(?:svg|png)$/;
/** Made by tools, or hidden. */
const GENERATED = /^(?:\..*|node_modules|dist|coverage|test-report\.json)$/;

export interface SidebarItem {
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items?: SidebarItem[];
}

export class Manual {
  /** What VitePress builds the site from, by the path below its source folder. */
  readonly files: Map<string, string | Buffer> = new Map();
  /** The sections and links of docs/README.md, in their order there. */
  readonly sidebar: SidebarItem[];
  readonly #root: string;

  /** @throws {Error} if a link leads to no file or folder of the repository at `root`. */
  constructor(root: string) {
    this.#root = root;
    this.#add("README.md");
    this.#add(INDEX);
    const sections = this.#read(INDEX).split(/^## /m).slice(1);
    this.sidebar = sections.map((section) => ({
      text: section.split("\n", 1)[0]!,
      collapsed: false,
      items: Array.from(section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm), ([, text, target]) =>
        this.#sidebarItem(text!, posix.join(posix.dirname(INDEX), target!)),
      ),
    }));
  }

  /** A folder becomes a closed group of its pages. */
  #sidebarItem(text: string, path: string): SidebarItem {
    const link = `/${this.#add(path)}`;
    if (!this.#isFolder(path)) return { text, link };
    const items = this.#pagesIn(path).map((page) => this.#sidebarItem(this.#titleOf(page), page));
    return { text, link, collapsed: true, items };
  }

  /** Adds a file or folder of the repository, with all that it links to. Returns its path in the site. */
  #add(path: string): string {
    if (this.#isFolder(path)) {
      const readme = posix.join(path, "README.md");
      return this.#exists(readme) ? this.#add(readme) : this.#addPage(readme, this.#listing(path));
    }
    if (path.endsWith(".md")) return this.#addPage(path, this.#read(path));
    if (IMAGE.test(path)) {
      // The generator takes the first for pages that show the image, and publishes the second for those that link to it.
      const image = readFileSync(join(this.#root, path));
      this.files.set(path, image).set(`public/${path}`, image);
      return path;
    }
    const page = `${unhidden(path)}.html`;
    this.files.set(`public/${page}`, sourcePage(path, this.#read(path)));
    return page;
  }

  #addPage(path: string, text: string): string {
    const page = unhidden(path).replace(/\bREADME\.md$/, "index.md");
    if (this.files.has(page)) return page;
    this.files.set(page, ""); // pages link to each other in circles
    const linked = text.replaceAll(CODE_OR_LINK, (whole, target?: string) =>
      target === undefined || /^(?:[a-z]+:|#)/.test(target)
        ? whole
        : `](${this.#follow(path, target)})`,
    );
    this.files.set(page, linked);
    return page;
  }

  /** Adds what a link leads to, and returns the link's target in the site. */
  #follow(from: string, target: string): string {
    const [file, anchor] = target.split(/(?=#)/);
    const path = posix.join(posix.dirname(from), file!);
    if (path.startsWith("..") || !this.#exists(path))
      throw new Error(`${from}: the link "${target}" leads nowhere`);
    return `./${posix.relative(posix.dirname(from), this.#add(path))}${anchor ?? ""}`;
  }

  /** The page of a folder without a README: its pages if it has any, and otherwise all its files. */
  #listing(folder: string): string {
    const pages = this.#pagesIn(folder);
    const lines = (pages.length > 0 ? pages : this.#filesIn(folder)).map((file) => {
      const name = posix.relative(folder, file);
      return `- [${pages.length > 0 ? this.#titleOf(file) : name}](${name})\n`;
    });
    return `---\nsearch: false\n---\n\n# ${folder}\n\n${lines.join("")}`;
  }

  /** The Markdown files of a folder, and the READMEs one level below it. */
  #pagesIn(folder: string): string[] {
    return this.#entriesOf(folder)
      .filter((path) => !path.endsWith("/README.md"))
      .map((path) => (this.#isFolder(path) ? `${path}/README.md` : path))
      .filter((path) => path.endsWith(".md") && this.#exists(path));
  }

  #filesIn(folder: string): string[] {
    return this.#entriesOf(folder).flatMap((path) =>
      this.#isFolder(path) ? this.#filesIn(path) : [path],
    );
  }

  #entriesOf(folder: string): string[] {
    const names = readdirSync(join(this.#root, folder)).filter((name) => !GENERATED.test(name));
    return names.toSorted().map((name) => posix.join(folder, name));
  }

  #titleOf(page: string): string {
    return /^# (.*)/m.exec(this.#read(page))?.[1]!.replaceAll("`", "") ?? page;
  }

  #read(path: string): string {
    return readFileSync(join(this.#root, path), "utf8");
  }

  #exists(path: string): boolean {
    return statSync(join(this.#root, path), { throwIfNoEntry: false }) !== undefined;
  }

  #isFolder(path: string): boolean {
    return statSync(join(this.#root, path)).isDirectory();
  }
}

/** Servers and VitePress skip files and folders whose names begin with a dot. */
function unhidden(path: string): string {
  return path.replaceAll(/(?<=^|\/)\./g, "_");
}

/** Plain HTML that VitePress only copies: compiling hundreds of sources would take longer than the manual does. */
function sourcePage(path: string, text: string): string {
  const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return `<!doctype html>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<title>${path}</title>
<h3>${path}</h3>
<pre>${escaped}</pre>
`;
}
