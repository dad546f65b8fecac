// Buys a pass, adds a device and saves its profile and its QR code in FOLDER, tops the pass up, and closes it:
//   node portal/test/vpn.mjs LINK RPC ACCOUNT FOLDER
import assert from "node:assert/strict";
import { usePortal } from "./browser.mjs";

const [link, rpc, account, folder] = process.argv.slice(2);
const [NAME, MARKUP] = ["Ann's phone", '<b>"laptop'];

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.connect();
  await portal.open("Money");
  await portal.click("Get test money");
  await portal.finish("faucet");

  await portal.open("VPN");
  await portal.click("Buy");
  await portal.finish("buy pass");
  await page.getByText("cost 0 of 2 DUSD").waitFor();
  await page.getByLabel("Name of a new device").fill(NAME);
  await portal.click("Add");
  await page.getByRole("rowheader", { name: NAME }).waitFor();
  const download = page.waitForEvent("download");
  await portal.click("Save Ann-s-phone.conf");
  await (await download).saveAs(`${folder}/saved.conf`);
  const code = page.getByAltText("The profile as a QR code");
  await code.screenshot({ path: `${folder}/code.png` });
  await portal.inspect("vpn");

  await portal.click("Add");
  await page.getByRole("alert").getByText("the pass has a device").waitFor();
  await portal.click("Remove");
  await code.waitFor({ state: "detached" });
  await page.getByLabel("Name of a new device").fill(MARKUP);
  await portal.click("Add");
  await page.getByRole("rowheader", { name: MARKUP }).waitFor();
  await page.getByLabel("More DUSD").fill("1");
  await portal.click("Top up");
  await portal.finish("top up pass");
  await page.getByText("cost 0 of 3 DUSD").waitFor();
  await page.getByRole("region", { name: "Pass" }).getByRole("button", { name: "Close" }).click();
  assert.match(await portal.finish("close pass"), /3 DUSD are back/);
  return {};
});
