// Runs a cell in Jupyter Notebook whose output has 5 MB, and saves the notebook:
//   node portal/test/notebook.mjs URL
import { chromium } from "playwright-core";
import { visit } from "./navigation.mjs";

const chromiumSandbox = process.getuid() !== 0;
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", chromiumSandbox });
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  // On a busy machine the kernel may start too slowly for the page that asked for it.
  for (let attempt = 1; ; attempt++) {
    await visit(page, process.argv[2]);
    try {
      await page.waitForFunction(() => globalThis.Jupyter?.notebook?.kernel?.info_reply?.status === "ok");
      break;
    } catch (error) {
      if (attempt === 3) throw error;
    }
  }
  await page.locator(".CodeMirror").first().click();
  await page.keyboard.insertText(
    "display({'text/plain': f'answer {6 * 7}', 'text/x-data': 'x' * 5_000_000}, raw=True)",
  );
  await page.keyboard.press("Shift+Enter");
  await page.getByText("answer 42").waitFor();
  const saved = page.waitForResponse((response) => response.request().method() === "PUT");
  await page.locator("#save-notbook button").click();
  console.log((await saved).status());
} finally {
  await browser.close();
}
