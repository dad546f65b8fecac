// Uploads, saves, shares and deletes a file on the page Storage. Arguments: the portal's link, the RPC, an account.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { usePortal } from "./browser.mjs";

const [link, rpc, account] = process.argv.slice(2);
const NAME = "<b>plan #1 & 50%?.html";
const CONTENT = "<script>alert(1)</script>";

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.open("Storage");
  await page.getByText("3 of 3 copies").waitFor();
  await page
    .getByLabel("Upload files")
    .setInputFiles({ name: NAME, mimeType: "text/html", buffer: Buffer.from(CONTENT) });
  await portal.click("files/");
  const [download] = await Promise.all([page.waitForEvent("download"), portal.click(NAME)]);
  assert.equal(readFileSync(await download.path(), "utf8"), CONTENT);

  await portal.click(`Share ${NAME}`);
  await portal.click("Create link");
  const url = await page.getByRole("region", { name: "New link" }).getByText(/^http/).innerText();
  const row = page.getByRole("region", { name: "Links" }).getByRole("row").filter({ hasText: NAME });
  await row.getByText("0 of 1").waitFor();
  await portal.inspect("storage");
  await row.getByRole("button", { name: "Revoke" }).click();
  await row.getByText("revoked").waitFor();
  await portal.click("Delete");
  await page.getByText("Nothing is here yet.").waitFor();
  return { url };
});
