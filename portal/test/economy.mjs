// Buys and wraps, delegates to a committee, and votes on a motion and for a candidate:
//   node portal/test/economy.mjs LINK RPC ACCOUNT
import { usePortal } from "./browser.mjs";

const [link, rpc, account] = process.argv.slice(2);

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.connect();
  await portal.open("Money");
  await page.getByLabel("Amount to pay").fill("10");
  await portal.check("exchange");
  await portal.click("Buy SPON");
  await portal.finish("swap");
  await portal.click("Wrap as STB");
  await portal.finish("wrap");

  await portal.open("Votes");
  await page.getByText("A vote for it is to ban the activity spam.").waitFor();
  await page.getByText("says: <b>why</b>").waitFor();
  await portal.check("committees");
  await portal.click("Yes");
  await portal.finish("vote on motion");
  await page.getByLabel("SPON to delegate").fill("5");
  await page.getByRole("button", { name: "Delegate" }).first().click();
  await portal.finish("delegate to committee");
  await portal.click("Open an election");
  await portal.finish("advance election");
  await page.getByLabel("Candidate", { exact: true }).fill(account);
  await page.getByLabel("SPON to lock").fill("2");
  await portal.click("Support the candidate");
  await portal.finish("vote for candidate");
  return {};
});
