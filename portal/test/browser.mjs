// The portal in Chromium. PICTURES names a folder for pictures of each inspected page.
// PORTAL_AUDIT=off leaves out the audits of accessibility and width, which take most of a test's time.
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";
import { unreachedByKeyboard } from "./keyboard.mjs";
import { visit } from "./navigation.mjs";
import { addWallet } from "./wallet.mjs";

const TIMEOUT = 90_000;
const IS_AUDITED = process.env.PORTAL_AUDIT !== "off";
const NARROW = { width: 390, height: 800 };
const WIDE = { width: 1366, height: 760 };
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** Opens the link in a browser whose wallet has the account. */
export function usePortal(link, rpc, account, steps) {
  return browse(link, steps, (context) => addWallet(context, rpc, account));
}

/** `prepare` gets the browser's context before the link is opened. */
export function usePortalWithoutWallet(link, steps, prepare = () => null) {
  return browse(link, steps, prepare);
}

/** Runs `steps`. Prints their result with all problems as JSON, or what the page shows when they fail. */
async function browse(link, steps, prepare) {
  // Chromium cannot use its sandbox as root. Without this option Playwright always passes --no-sandbox.
  const chromiumSandbox = process.getuid() !== 0;
  const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", chromiumSandbox });
  const context = await browser.newContext({ viewport: NARROW });
  context.setDefaultTimeout(TIMEOUT);
  const wallet = await prepare(context);
  const page = await context.newPage();
  const portal = new Portal(page);
  page.on("pageerror", (error) => portal.problems.push(`error: ${error.message}`));
  page.on("dialog", (dialog) => dialog.accept(portal.promptAnswer));
  page.on("request", (request) => {
    const { protocol, hostname } = new URL(request.url());
    if (protocol.startsWith("http") && hostname !== "127.0.0.1") portal.problems.push(`asks ${hostname}`);
  });
  try {
    const started = Date.now();
    await visit(page, link);
    await page.getByRole("heading", { level: 1 }).waitFor();
    const seconds_to_page = (Date.now() - started) / 1_000;
    const result = await steps({ portal, page, context, wallet });
    const { auditSeconds: seconds_of_audits, problems } = portal;
    console.log(JSON.stringify({ ...result, seconds_to_page, seconds_of_audits, problems }));
  } catch (error) {
    console.error(await page.locator("body").innerText());
    console.error(portal.problems);
    console.error(error);
    process.exitCode = 1;
  } finally {
    // The page polls, so a route of the test may be in the middle of a request, which the close would fail.
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await context.unrouteAll({ behavior: "ignoreErrors" });
    await browser.close();
  }
}

class Portal {
  problems = [];
  auditSeconds = 0;
  /** What is typed when the page asks for a text. */
  promptAnswer = "";

  constructor(page) {
    this.page = page;
  }

  async connect() {
    await this.page.getByRole("button", { name: "Connect Test Wallet" }).click();
  }

  /** Opens a page by its link, whose heading may be longer. */
  async open(name) {
    // On a narrow screen, the list of pages is behind a button.
    const inList = this.page.locator("#navigation").getByText(name, { exact: true });
    if ((await inList.count()) > 0 && !(await inList.isVisible())) await this.click("Menu");
    await this.page.getByRole("link", { name, exact: true }).first().click();
    await this.page.getByRole("heading", { name, level: 1 }).waitFor();
  }

  async click(name) {
    await this.page.getByRole("button", { name, exact: true }).first().click();
  }

  /** Waits for the end of a command, hides it, and gives what it said. */
  async finish(action, state = "done") {
    const card = this.page.getByRole("article", { name: action, exact: true });
    await card.getByText(/^(done|failed)$/).waitFor();
    const text = await card.innerText();
    if (!text.includes(state)) throw new Error(text);
    await card.getByRole("button", { name: "Hide" }).click();
    return text;
  }

  /** Checks a page that the manual shows. */
  async inspect(name) {
    await this.takePicture(name);
    await this.check(name);
  }

  /** Records what axe-core finds, what the keyboard misses, and a page wider than the screen, at both widths. */
  async check(name) {
    if (!IS_AUDITED) return;
    const started = Date.now();
    await this.audit(name);
    this.auditSeconds += (Date.now() - started) / 1_000;
  }

  async audit(name) {
    const { page, problems } = this;
    await page.evaluate(axe);
    for (const size of [WIDE, NARROW]) {
      await page.setViewportSize(size);
      for (const html of await unreachedByKeyboard(page)) problems.push(`${name}: no key reaches ${html}`);
      for (const colorScheme of ["dark", "light"]) {
        await page.emulateMedia({ colorScheme });
        await this.keepView(`${name} ${size.width} ${colorScheme}`);
        const { violations } = await page.evaluate(() => window.axe.run());
        for (const { id, nodes } of violations)
          problems.push(`${name}, ${size.width}, ${colorScheme}: ${id} at ${nodes[0].html}`);
      }
      if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth))
        problems.push(`${name}, ${size.width}: too wide`);
    }
  }

  /** VIEWS names a folder for a picture of each checked view, for whoever changes the design. */
  async keepView(name) {
    const folder = process.env.VIEWS;
    if (folder) await this.page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
  }

  /** Takes a picture of the whole page on a wide screen. */
  async takePicture(name) {
    const folder = process.env.PICTURES;
    if (!folder) return;
    await this.page.setViewportSize(WIDE);
    const height = await this.page.evaluate(() => document.documentElement.scrollHeight);
    const clip = { x: 0, y: 0, width: WIDE.width, height, scale: 1 };
    const picture = { format: "webp", quality: 80, clip, captureBeyondViewport: true };
    // Playwright itself does not write WebP.
    const browser = await this.page.context().newCDPSession(this.page);
    const { data } = await browser.send("Page.captureScreenshot", picture);
    writeFileSync(`${folder}/${name}.webp`, data, "base64");
    await this.page.setViewportSize(NARROW);
  }
}
