// A page uploads by a presigned URL in Chromium, once from each of two origins. Prints what it saw as JSON.
//   node upload.mjs PORT_OF_THE_PAGE URL
import { once } from "node:events";
import { createServer } from "node:http";
import { chromium } from "playwright-core";
import { visit } from "./navigation.mjs";

const [port, link] = process.argv.slice(2);
const server = createServer((_, response) => response.end("<!doctype html><title>Upload</title>"));
await once(server.listen(port, "127.0.0.1"), "listening");
// Chromium cannot use its sandbox as root.
const chromiumSandbox = process.getuid() !== 0;
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", chromiumSandbox });

/** Runs in the page. The file's content is the page's host. */
async function upload(url) {
  const body = new File([location.hostname], "avatar.png", { type: "image/png" });
  try {
    const response = await fetch(url, { method: "PUT", body });
    return { status: response.status, etag: response.headers.get("ETag") };
  } catch (error) {
    return { error: error.name };
  }
}

try {
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  const seen = {};
  for (const host of ["localhost", "127.0.0.1"]) {
    await visit(page, `http://${host}:${port}/`);
    seen[host] = await page.evaluate(upload, link);
  }
  console.log(JSON.stringify(seen));
} finally {
  await browser.close();
  server.close();
}
