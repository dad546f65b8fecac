// A recipient of a link, and a visitor of two sites, in Chromium. Prints what they saw as JSON.
//   node share.mjs LINK FILE_TO_SAVE SITE OTHER_SITE
import { chromium } from "playwright-core";
import { reload, visit } from "./navigation.mjs";

const [link, saved, site, otherSite] = process.argv.slice(2);
// Chromium cannot use its sandbox as root.
const chromiumSandbox = process.getuid() !== 0;
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", chromiumSandbox });
const problems = [];

/** In a new profile. */
async function open(url) {
  const page = await (await browser.newContext()).newPage();
  page.setDefaultTimeout(90_000);
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("dialog", (dialog) => {
    problems.push("a dialog");
    dialog.dismiss();
  });
  page.on("request", (request) => {
    const sent = request.url().split("#")[0] + JSON.stringify(request.headers());
    if (sent.includes(link.split("#")[1])) problems.push("the key was sent");
  });
  await visit(page, url);
  return page;
}

const status = (page) => page.getByRole("status").filter({ hasText: /\.$/ }).innerText();

async function receive() {
  const without_key = await status(await open(link.split("#")[0]));
  const page = await open(link);
  // The first attempt claims the download and gets damaged data.
  await page.route("**/claims/*", (route) =>
    route.request().method() === "GET" ? route.fulfill({ status: 206, body: "damaged" }) : route.continue(),
  );
  await page.getByRole("button", { name: "Download" }).click();
  const damaged = await status(page);
  const meanwhile = await status(await open(link));
  await page.unrouteAll();
  await reload(page);
  const downloading = page.waitForEvent("download");
  await page.getByRole("button", { name: "Resume" }).click();
  await (await downloading).saveAs(saved);
  await page.getByText("Downloaded.").waitFor();
  const name = await page.getByRole("heading").innerText();
  await reload(page);
  return { without_key, damaged, meanwhile, name, again: await status(page) };
}

async function visitSite() {
  const page = await open(site);
  const reaches = (url) =>
    page.evaluate(async (src) => {
      const frame = document.body.appendChild(Object.assign(document.createElement("iframe"), { src }));
      await new Promise((resolve) => frame.addEventListener("load", resolve));
      return frame.contentDocument !== null;
    }, url);
  const reached = [await reaches(site), await reaches(otherSite), await reaches(link.split("#")[0])];
  return { title: await page.title(), reached };
}

try {
  console.log(JSON.stringify({ ...(await receive()), ...(await visitSite()), problems }));
} finally {
  await browser.close();
}
