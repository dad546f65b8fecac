// A service from its start to its end.
import assert from "node:assert/strict";
import { dollarsHeld, iono } from "./iono.mjs";
import { fillWebServer } from "./leases.mjs";

export async function scaleAndEndService({ portal, page }) {
  const serving = (text) => page.getByRole("region", { name: "Serving" }).getByText(text).waitFor();
  await portal.open("Deploy");
  await page.getByText(/^From/).first().waitFor();
  await portal.inspect("deploy");
  await portal.open("Web server");
  await fillWebServer(page);
  await page.getByLabel("Run as").selectOption("service");
  await page.getByLabel("Name", { exact: true }).fill("shop");
  await page.getByLabel("Daily limit").fill("10");
  await page.getByRole("button", { name: "Deploy", disabled: false }).waitFor();
  await portal.check("form of a service");
  const shownDeposit = await page.locator("dt:text-is('Deposit') + dd strong").innerText();
  const heldBefore = await dollarsHeld();
  await portal.click("Deploy");
  await portal.finish("start service");
  assert.equal((heldBefore - (await dollarsHeld())).toFixed(6), Number.parseFloat(shownDeposit).toFixed(6));
  await serving("1 of 1");

  await page.getByRole("textbox", { name: "Replicas" }).fill("2");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await portal.finish("scale service");
  await serving("2 of 2");
  await portal.inspect("service");
  await portal.open("Services");
  await page.getByRole("cell", { name: "2 of 2" }).waitFor();
  await portal.check("services");

  await portal.open("Deploy");
  await portal.open("Web server");
  await page.getByLabel("Run as").selectOption("service");
  await page.getByLabel("Name", { exact: true }).fill("shop");
  await portal.click("Deploy");
  assert.match(await portal.finish("start service", "failed"), /named shop already/);

  await portal.open("Overview");
  await page.getByRole("link", { name: "shop", exact: true }).waitFor();
  await page.getByRole("cell", { name: "1/1" }).first().waitFor();
  await page.getByRole("img", { name: "Spending by day" }).waitFor();
  await portal.inspect("overview");
  await portal.open("shop");
  await portal.click("End the service");
  assert.match(await portal.finish("end service"), /DUSD are back in your account/);
  assert.equal((await iono("service", "status", "shop")).state, "ended");
}
