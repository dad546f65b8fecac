// Requests and responses are lost on purpose. The page has to recover by itself, keep what was typed, and pay once:
//   node portal/test/lost-requests.mjs LINK RPC ACCOUNT
import assert from "node:assert/strict";
import { usePortalWithoutWallet } from "./browser.mjs";
import { addWallet } from "./wallet.mjs";

const [link, rpc, account] = process.argv.slice(2);
const NOTICE = "The portal does not answer.";
const CHAIN_IS_DOWN = { status: 502, json: { error: { code: "rpc", message: "no RPC endpoint answers" } } };
const IMAGE = "nginx:typed-while-offline";

/** Fails the first request for each path, so that every request of the page has to be repeated. */
async function failEachPathOnce(context, pattern, fail) {
  const failed = new Set();
  await context.route(pattern, (route) => {
    const { pathname } = new URL(route.request().url());
    if (failed.has(pathname)) return route.fallback();
    failed.add(pathname);
    return fail(route);
  });
}

/** The server carries out each action, and its first response never reaches the page. Returns the paths of those. */
async function loseResponsesToActions(context) {
  const pathsById = new Map();
  await context.route("**/api/**", async (route) => {
    const id = route.request().headers()["x-request-id"];
    if (!id || pathsById.has(id)) return route.fallback();
    pathsById.set(id, new URL(route.request().url()).pathname);
    await route.fetch();
    await route.abort();
  });
  return () => [...pathsById.values()];
}

async function prepare(context) {
  await failEachPathOnce(context, /\/api\/(info|templates|manifest)/, (route) =>
    route.fulfill(CHAIN_IS_DOWN),
  );
  await failEachPathOnce(context, /\/api\/|\.js|\.css/, (route) => route.abort());
  const lostResponses = await loseResponsesToActions(context);
  return { ...(await addWallet(context, rpc, account)), lostResponses };
}

async function depositOnce({ portal, page, wallet }) {
  await portal.open("Money");
  await page.getByLabel("Deposit", { exact: true }).fill("5");
  await portal.click("Deposit");
  await portal.finish("deposit");
  assert.deepEqual(wallet.lostResponses().slice(0, 4), [
    "/api/session",
    "/api/jobs",
    "/api/jobs/1/take",
    "/api/jobs/1/answer",
  ]);
  assert.equal(await page.getByRole("article").count(), 0, "a second command has started");
}

async function fillFormWhileOffline({ portal, page, context }) {
  await portal.open("Deploy");
  await portal.open("Web server");
  const lose = (route) => route.abort();
  await context.route("**/api/**", lose);
  await page.getByLabel("Image", { exact: true }).fill(IMAGE);
  await page.getByLabel("Highest price").fill("0.02");
  await page.getByText(NOTICE).waitFor();
  await portal.check("form while offline");
  await context.unroute("**/api/**", lose);

  await page.getByRole("button", { name: "Deploy", disabled: false }).waitFor();
  await page.getByRole("alert").first().waitFor({ state: "detached" });
  assert.equal(await page.getByLabel("Image", { exact: true }).inputValue(), IMAGE);
  assert.equal(await page.getByLabel("Highest price").inputValue(), "0.02");

  await portal.click("Edit as YAML");
  await page.locator(".cm-editor").getByText("deployment:").waitFor();
}

async function steps(browser) {
  await browser.page.waitForFunction(() =>
    [...document.styleSheets].some((sheet) => sheet.href?.includes("?")),
  );
  await browser.portal.connect();
  await depositOnce(browser);
  await fillFormWhileOffline(browser);
}

await usePortalWithoutWallet(link, steps, prepare);
