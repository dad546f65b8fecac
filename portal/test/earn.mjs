// Delegates SPON, votes, registers a light node and changes its prices, and gives a license to an operator:
//   node portal/test/earn.mjs LINK RPC ACCOUNT PIN
import { usePortal } from "./browser.mjs";

const [link, rpc, account, pin] = process.argv.slice(2);

await usePortal(link, rpc, account, async ({ portal, page, wallet }) => {
  await portal.connect();
  await portal.open("Stake");
  await page.getByRole("cell", { name: "100", exact: true }).first().waitFor();
  await page.getByLabel("Provider", { exact: true }).fill("1");
  await page.getByLabel("SPON", { exact: true }).fill("20");
  wallet.refusesNext = true;
  await portal.click("Delegate");
  const refusal = await portal.finish("delegate stake", "failed");
  await portal.click("Delegate");
  await portal.finish("delegate stake");
  await page.getByRole("cell", { name: "120", exact: true }).waitFor();
  await portal.click("Yes");
  await portal.finish("vote");
  await portal.check("stake");

  await portal.open("Light nodes");
  await page.getByLabel("Provider", { exact: true }).fill("1");
  await page.getByLabel("Pin", { exact: true }).fill(pin);
  await portal.click("Register");
  await portal.finish("register light node");
  const node = page.getByRole("region", { name: "Light node 1", exact: true });
  await node.getByText("Possible").waitFor();
  await node.getByLabel("Dollars an hour for a core").fill("0.025");
  await portal.click("Announce");
  await portal.finish("announce prices");
  await portal.check("light-nodes");

  await portal.open("Slark");
  await portal.click("Buy");
  await portal.finish("buy license");
  await page.getByLabel("Operator", { exact: true }).fill("1");
  await portal.click("Offer");
  await portal.finish("offer license");
  await page.getByText("Offered to operator 1").waitFor();
  await page.getByLabel("Promote it up to tier").selectOption("3");
  await portal.click("Agree");
  await portal.finish("consent");
  await portal.check("slark");
  return { refusal };
});
