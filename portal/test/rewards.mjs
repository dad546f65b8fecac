// Reads and claims rewards, and takes a proposal from its vote to its execution:
//   node portal/test/rewards.mjs LINK RPC ACCOUNT
import { usePortal } from "./browser.mjs";

const [link, rpc, account] = process.argv.slice(2);

async function skipDays(days) {
  for (const [method, params] of [
    ["evm_increaseTime", [days * 86_400 + 1]],
    ["evm_mine", []],
  ]) {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
    await fetch(rpc, { method: "POST", headers: { "content-type": "application/json" }, body });
  }
}

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.connect();
  await portal.open("Rewards");
  await page.getByRole("cell", { name: "0.311", exact: true }).waitFor();
  await page.getByText("to tier 2: 2 of 3 eras in a row").waitFor();
  await portal.inspect("rewards");
  await portal.click("Restake each era");
  await portal.finish("set auto claim");
  await page.getByLabel("Provider", { exact: true }).fill("1");
  await portal.click("Choose");
  await portal.finish("delegate earnings");
  await portal.click("Claim");
  await portal.finish("claim rewards");
  await page.getByText("0 SPON to claim", { exact: true }).waitFor();

  for (const [days, button, action] of [
    [1, "Yes", "cast vote"],
    [3, "Queue", "queue change"],
    [1, "Execute", "execute change"],
  ]) {
    await portal.open("Stake");
    await skipDays(days);
    await portal.open("Votes");
    await page.getByText("commission 2000 → 1500 bp").waitFor();
    if (button === "Yes") await portal.check("votes");
    await portal.click(button);
    await portal.finish(action);
  }
  return {};
});
