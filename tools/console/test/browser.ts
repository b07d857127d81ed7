/** One Chromium for a file of tests, and a fresh profile for each page. */
import axe from "axe-core";
import { join } from "node:path";
import { type Browser, type BrowserContextOptions, type Page, chromium } from "playwright-core";
import { afterAll, expect, onTestFinished } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { type Credentials } from "./servers.ts";

const WIDE = { width: 1440, height: 900 };
const NARROW = { width: 375, height: 740 };
const PICTURE_SIZES = { wide: { width: 1280, height: 900 }, narrow: { width: 390, height: 844 } };
/** Tests assert no times. This only ends a wait for what never comes. */
const WAIT_MS = Number(process.env["BROWSER_WAIT_MS"] ?? 120_000);
/** Chromium asks no other host. `kvs.test` is a name for this machine that is not `localhost`. */
const FLAGS = [
  "--disable-gpu",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-proxy-server",
  "--host-resolver-rules=MAP kvs.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

const executablePath = findProgram("chromium");
let launching: Promise<Browser> | undefined;

afterAll(async () => (await launching)?.close());

export interface OpenOptions {
  /** Logs in on the console's own form. */
  readonly as?: Credentials;
  readonly context?: BrowserContextOptions;
}

/**
 * Opens a URL of the console, such as `${server.origin}/#/users`. The test fails if the page throws, breaks the content security
 * policy, or asks another origin.
 */
export async function openConsole(url: string, options: OpenOptions = {}): Promise<Page> {
  const browser = await (launching ??= chromium.launch({ executablePath, args: FLAGS }));
  const context = await browser.newContext({
    viewport: WIDE,
    colorScheme: "light",
    ...options.context,
  });
  context.setDefaultTimeout(WAIT_MS);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on("pageerror", (error) => faults.push(error.stack ?? error.message));
  page.on("console", (message) => {
    // Chromium also logs each answer with an error status, which pages expect.
    const isFault =
      message.type() === "error" && !message.text().startsWith("Failed to load resource");
    if (isFault) faults.push(message.text());
  });
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(`asks ${request.url()}`);
  });
  onTestFinished(async () => {
    await context.close();
    expect(faults).toEqual([]);
  });
  await page.goto(url);
  if (options.as !== undefined) {
    await logIn(page, options.as);
    await page.getByRole("navigation", { name: "Pages" }).waitFor();
  }
  return page;
}

/** Does something that makes the console ask about unsaved work, and answers. @returns The question. */
export async function answerWhenAsked(
  page: Page,
  answer: "leave" | "stay",
  act: () => Promise<unknown>,
): Promise<string> {
  const answered = page.waitForEvent("dialog").then(async (dialog) => {
    await (answer === "leave" ? dialog.accept() : dialog.dismiss());
    return dialog.message();
  });
  const [question] = await Promise.all([answered, act()]);
  return question;
}

/** Fills in and submits the form of the login. */
export async function logIn(page: Page, { user, password }: Credentials): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Log in" }).click();
}

/**
 * Checks the page as it is, wide and light, then narrow and dark: axe finds no fault of accessibility, nothing is wider than
 * the window, and the selected tab is in sight. Each list shows all its columns on a laptop's screen.
 * With `PICTURES_DIR`, it saves `NAME-{light,dark}-{wide,narrow}.png` there.
 */
export async function checkLook(page: Page, name: string): Promise<void> {
  const folder = process.env["PICTURES_DIR"];
  if (folder !== undefined) await savePictures(page, join(folder, name));
  await page.evaluate(axe.source);
  const faults = [
    ...(await faultsOfLook(page, `${name}-narrow`, NARROW, "dark")),
    ...(await cutOffTables(page, name)),
    ...(await faultsOfLook(page, name, WIDE, "light")),
  ];
  expect(faults).toEqual([]);
}

async function savePictures(page: Page, stem: string): Promise<void> {
  for (const [width, size] of Object.entries(PICTURE_SIZES)) {
    for (const theme of ["light", "dark"] as const) {
      await show(page, size, theme);
      await page.screenshot({ path: `${stem}-${theme}-${width}.png`, caret: "initial" });
    }
  }
}

async function show(page: Page, size: typeof WIDE, colorScheme: "light" | "dark"): Promise<void> {
  await page.setViewportSize(size);
  await page.emulateMedia({ colorScheme });
  await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
  // Observers of size run with the next frame, and what they change is drawn with the one after it.
  await page.evaluate(
    () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))),
  );
}

async function faultsOfLook(
  page: Page,
  name: string,
  size: typeof WIDE,
  colorScheme: "light" | "dark",
): Promise<string[]> {
  await show(page, size, colorScheme);
  const faults = await page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({
      preload: false,
    });
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`),
    );
    const { scrollWidth, clientWidth } = document.documentElement;
    for (const tab of document.querySelectorAll("[role=tab][aria-selected=true]")) {
      const { left, right } = tab.getBoundingClientRect();
      if (left < 0 || right > clientWidth) found.push(`the tab ${tab.textContent} is out of sight`);
    }
    return scrollWidth > clientWidth ? [...found, `the page is ${scrollWidth} pixels wide`] : found;
  });
  return faults.map((fault) => `${name}: ${fault}`);
}

/** A table scrolls by itself, so the width of the page does not tell whether it fits. */
async function cutOffTables(page: Page, name: string): Promise<string[]> {
  await show(page, PICTURE_SIZES.wide, "light");
  const faults = await page.locator(".table > table").evaluateAll((tables) =>
    tables.flatMap(({ ariaLabel, parentElement }) => {
      const hidden = parentElement!.scrollWidth - parentElement!.clientWidth;
      return hidden > 0 ? [`${hidden} pixels of the table ${ariaLabel} are cut off`] : [];
    }),
  );
  return faults.map((fault) => `${name}: ${fault}`);
}
