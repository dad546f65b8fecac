// A recipient of a link to a folder, in Chromium. Saves the archive under the name that the page gives it.
//   node share-folder.mjs LINK DOWNLOADS_FOLDER
import { chromium } from "playwright-core";
import { visit } from "./navigation.mjs";

const [link, downloads] = process.argv.slice(2);
// Chromium cannot use its sandbox as root.
const chromiumSandbox = process.getuid() !== 0;
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", chromiumSandbox });

try {
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  await visit(page, link);
  await page.getByText("This is a folder.").waitFor();
  const downloading = page.waitForEvent("download");
  await page.getByRole("button", { name: "Download" }).click();
  const download = await downloading;
  await download.saveAs(`${downloads}/${download.suggestedFilename()}`);
  await page.getByText("Downloaded.").waitFor();
} finally {
  await browser.close();
}
