// The pages of limited keys.
import assert from "node:assert/strict";
import { iono } from "./iono.mjs";

export async function addAndRevokeStorageKey({ portal, page }) {
  await portal.open("Storage");
  await page.getByLabel("Name of the key").fill("backup");
  await page.getByRole("textbox", { name: "Bucket or prefix" }).fill("data/nightly/");
  await page.getByLabel("It may").selectOption("append");
  await portal.click("Add the key");
  await page.getByRole("region", { name: "Credentials of backup" }).waitFor();
  const row = page.getByRole("region", { name: "S3 keys" }).getByRole("row", { name: "backup" });
  const [key] = await iono("storage", "key", "ls");
  assert.equal(key.permission, "append");
  await row.getByText(key.access_key).waitFor();
  await portal.check("storage with a key");
  await row.getByRole("button", { name: "Revoke" }).click();
  await row.waitFor({ state: "detached" });
  assert.deepEqual(await iono("storage", "key", "ls"), []);

  await page.getByRole("textbox", { name: "Vault", exact: true }).fill("other");
  await portal.click("Open");
  await page.getByText("has no vault of this name").waitFor();
}

export async function revokeSpendingKey({ portal, page }) {
  await iono("spending-key", "add", "ci", "--daily-limit", "5");
  await portal.open("Spending keys");
  const row = page.getByRole("row").filter({ has: page.getByRole("rowheader", { name: "ci", exact: true }) });
  await row.getByText("0 of 5 DUSD").waitFor();
  await portal.inspect("spending-keys");
  await row.getByRole("button", { name: "Revoke" }).click();
  await portal.finish("revoke spending key");
  await row.getByText("revoked").waitFor();
}
