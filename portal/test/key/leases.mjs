// Leases from the one form.
import assert from "node:assert/strict";
import { visit } from "../navigation.mjs";
import { dollarsHeld, IMAGE, iono, MARKUP, printed } from "./iono.mjs";

const MAX_CLICKS = 4;

/** Types the devnet's image and its port into the form of the web server, with one click. */
export async function fillWebServer(page) {
  await page.getByLabel("Image", { exact: true }).click();
  await page.keyboard.press("Control+A");
  await page.keyboard.type(IMAGE);
  await page.keyboard.press("Tab");
  await page.keyboard.type("8080");
}

function leaseOf(page) {
  return new URL(page.url()).hash.split("/").pop();
}

export async function rentTemplate({ portal, page, context }) {
  await page.getByText("200 of 200 DUSD left").waitFor();
  await page.getByText(/^From/).first().waitFor();
  await portal.inspect("first-visit");
  await page.evaluate(() => {
    window.clicks = 0;
    addEventListener("click", () => window.clicks++);
  });

  await page.getByRole("link", { name: "Web server" }).click();
  await fillWebServer(page);
  await page.getByRole("button", { name: "Deploy", disabled: false }).waitFor();
  await portal.inspect("template");
  const shownDeposit = await page.locator("dt:text-is('Deposit') + dd strong").innerText();
  const heldBefore = await dollarsHeld();
  await portal.click("Deploy");
  const opened = context.waitForEvent("page");
  const link = page.getByRole("link", { name: "Open Web server" });
  await link.click();
  await (await opened).close();
  // A network change may have hit the tab of the click, and only a tab of the test's own can be loaded again.
  const tab = await context.newPage();
  await visit(tab, await link.getAttribute("href"));
  await tab.getByText("hello from").waitFor();
  await tab.close();
  assert.ok((await page.evaluate(() => window.clicks)) <= MAX_CLICKS);
  const moved = heldBefore - (await dollarsHeld());
  assert.equal(moved.toFixed(6), (Number.parseFloat(shownDeposit) || 0).toFixed(6));
  await portal.finish("deploy");

  // The terminal has the same account, so it needs no grant.
  const lease = leaseOf(page);
  await page.getByText(IMAGE).waitFor();
  await printed("shell", lease, "--", "sh", "-c", `echo '${MARKUP}' > /proc/1/fd/1`);
  await page.getByRole("log").getByText(MARKUP).waitFor();
  await page.getByRole("button", { name: "Extend" }).dblclick();
  await portal.finish("extend");
  await page
    .getByRole("region", { name: "Left" })
    .getByText(/^1 day/)
    .waitFor();
}

export async function startFromSnapshot({ portal, page }) {
  const fillForm = async (name) => {
    await portal.open("Web server");
    await fillWebServer(page);
    await page.getByLabel("Volume").fill("/data");
    await page.getByRole("combobox", { name: "Disk", exact: true }).selectOption("256m");
    await page.getByLabel("Name", { exact: true }).fill(name);
    await portal.click("Deploy");
    await portal.finish("deploy");
    return leaseOf(page);
  };
  await portal.open("Deploy");
  const original = await fillForm("notes");
  await printed("shell", original, "--", "sh", "-c", "echo kept > /data/note");
  await portal.click("Take a snapshot");
  await portal.finish("take snapshot");
  await portal.click("Close");
  await portal.finish("close");

  await portal.open("Snapshots");
  await page.getByRole("rowheader", { name: "notes/1" }).waitFor();
  await portal.inspect("snapshots");
  await portal.click("Start a lease from it");
  const copy = await fillForm("copy");
  assert.equal(await printed("shell", copy, "--", "cat", "/data/note"), "kept\n");
  await portal.open("Snapshots");
  await portal.click("Remove");
  await portal.finish("remove snapshot");
  assert.deepEqual(await iono("snapshot", "ls"), []);
}
