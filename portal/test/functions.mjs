// Reads the function `price`, which had a call over HTTP and one on the chain, and fills a budget for the key of `iono`:
//   node portal/test/functions.mjs LINK RPC ACCOUNT OWNER
import assert from "node:assert/strict";
import { usePortal } from "./browser.mjs";

const [link, rpc, account, owner] = process.argv.slice(2);
const MARKUP = "<img src=x><b>bold";

await usePortal(link, rpc, account, async ({ portal, page }) => {
  const table = (name) => page.getByRole("region", { name, exact: true });
  const open = async (name) => {
    await portal.open("Functions");
    await page.getByLabel("Id or OWNER/NAME").fill(name);
    await portal.click("Open");
  };

  await portal.open("Functions");
  await table("Functions").getByText("the key of iono").waitFor();
  await portal.check("functions");
  await page.getByRole("link", { name: "price" }).click();
  await table("Nodes").getByText("2 of 2").waitFor();
  for (const name of ["HTTP", "chain"]) await table("Calls").getByRole("cell", { name }).waitFor();
  await page.getByText("Connect a browser wallet to fill a budget").waitFor();

  for (const [name, problem] of [
    [`${owner}/other`, "there is no function"],
    ["nobody/price", "is no address"],
    [MARKUP, `${MARKUP} is no name`],
  ]) {
    await open(name);
    await page.getByRole("alert").getByText(problem).waitFor();
  }
  await open("price");
  await page.getByRole("heading", { name: "Function price" }).waitFor();

  await portal.connect();
  await portal.open("Money");
  await portal.click("Get test money");
  await portal.finish("faucet");
  await open(`${owner}/price`);
  await page.getByLabel("Amount in").fill("1000");
  await portal.click("Fill");
  assert.match(await portal.finish("fill budget", "failed"), /holds 100/);
  await page.getByLabel("Amount in").fill("5");
  await portal.click("Fill");
  await portal.finish("fill budget");
  const budget = table("Budgets").getByRole("row").filter({ hasText: "Your browser wallet" });
  // A new key pays its node for a settlement.
  await budget.getByRole("cell", { name: /^[34]\.\d+$/ }).waitFor();
  await budget.getByRole("cell", { name: "the key of iono" }).waitFor();
  await portal.inspect("function");

  await portal.click("Give notice");
  await portal.finish("withdraw budgets");
  await budget.getByText("notice until").waitFor();
  for (const [method, params] of [
    ["evm_increaseTime", [3 * 86_400 + 1]],
    ["evm_mine", []],
  ]) {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
    await fetch(rpc, { method: "POST", headers: { "content-type": "application/json" }, body });
  }
  await portal.click("Withdraw");
  assert.match(await portal.finish("withdraw budgets"), /Withdrew [34]\.\d/);
  await budget.waitFor({ state: "detached" });

  // What the owner and the nodes choose stays text, and does not widen the page.
  await page.route("**/api/function?*", async (route) => {
    const json = await (await route.fetch()).json();
    const text = `${MARKUP}\u202e${"w".repeat(200)}`;
    Object.assign(json.function, { name: text, code: text, hosts: [text] });
    Object.assign(json.function.nodes[0], { state: text, minority: 1, absent: 1 });
    Object.assign(json.function.calls[0], { status: "disagreed", time: 2 ** 63 });
    json.findings = [
      { name: "ending", severity: "warning", text: "it stops within 5 h", remedy: "Extend it" },
    ];
    json.backlog.open_triggers = { count: 8, oldest_at: null, why: text };
    json.backlog.dropped_triggers = [{ reason: "queue_full", count: 3, last_at: 1 }];
    await route.fulfill({ json });
  });
  await open("price");
  await table("Calls").getByText("no agreement").waitFor();
  assert.equal(await page.getByText(`${MARKUP}\ufffd`).count(), 5);
  await page.getByText("It stops within 5 h").waitFor();
  await table("Dropped triggers").getByText("queue full").waitFor();
  await portal.check("a stranger's function");
  return {};
});
