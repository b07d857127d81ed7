import { type DefaultTheme, type MarkdownRenderer, type UserConfig } from "vitepress";
import { type SidebarItem } from "./manual.ts";

/** VitePress's settings. Pages are read as GitHub reads them, so that one text serves both. */
export function siteConfig(sidebar: SidebarItem[]): UserConfig<DefaultTheme.Config> {
  return {
    title: "KVS",
    description: "A database for TypeScript",
    // Without an icon, browsers ask the server for one.
    head: [["link", { rel: "icon", href: "data:," }]],
    markdown: {
      html: false,
      attrs: false,
      emoji: false,
      anchor: { slugify: gitHubAnchor },
      config: leaveSiteForSources,
    },
    vite: { logLevel: "error" },
    themeConfig: {
      sidebar,
      nav: [{ text: "Contents", link: "/docs/" }],
      outline: [2, 3],
      search: {
        provider: "local",
        options: { detailedView: true, miniSearch: { searchOptions: { boostDocument } } },
      },
    },
  };
}

/** Most readers search as users, so internals rank lower. The browser gets this function's text, so it can use nothing outside. */
function boostDocument(url: string): number {
  return /^\/(?:docs\/(?:formats|decisions)|packages|tools)\//.test(url) ? 0.4 : 1;
}

function gitHubAnchor(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
    .replaceAll(/\s/g, "-");
}

/** VitePress's router does not know the pages of sources. It leaves a link that has a target to the browser. */
function leaveSiteForSources(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("sources", ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (/^\..*\.html(?:#|$)/.test(token.attrGet("href") ?? "")) token.attrSet("target", "_self");
    }
  });
}
