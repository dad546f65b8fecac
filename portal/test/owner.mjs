// The owner of a provider looks at it, and gives a colleague a spending key:
//   node portal/test/owner.mjs LINK RPC ACCOUNT COLLEAGUE
import { usePortal } from "./browser.mjs";

const [link, rpc, account, colleague] = process.argv.slice(2);

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.connect();
  await portal.open("Your providers");
  await page.getByText("Its lease API does not answer").waitFor();
  await page.getByRole("region", { name: "Gas in 30 days" }).waitFor();
  await portal.check("a provider that does not answer");

  await portal.open("Spending keys");
  await page.getByLabel("Name").fill("bob");
  await page.getByLabel("Daily limit").fill("5");
  await page.getByLabel("Deposit").fill("20");
  await page.getByRole("textbox", { name: "Signer" }).fill(colleague);
  await portal.click("Add the key");
  await portal.finish("add spending key");
  await page.getByRole("cell", { name: "20 DUSD" }).waitFor();
  portal.promptAnswer = "2.5";
  await portal.click("Add money");
  await portal.finish("fill spending key");
  await page.getByRole("cell", { name: "22.5 DUSD" }).waitFor();
  await portal.check("spending keys of a wallet");
  await portal.click("Revoke");
  await portal.finish("revoke spending key");
});
