// A lease that has run for hours: what its provider has earned, and its rating. This moves the chain's clock.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { iono, printed } from "./iono.mjs";

/** A rating needs a settled cent, which is over three hours of this lease. Its latest hour cannot be settled. */
const SKIPPED_SECONDS = 7 * 3_600;

/** Anybody may settle a lease, and so does an account of Anvil's. */
async function settleLater(lease) {
  const { rpc, address_book } = await iono("devnet", "status");
  const cast = (...words) => execFileSync("cast", [...words, "--rpc-url", rpc], { encoding: "utf8" });
  const [sender] = JSON.parse(cast("rpc", "eth_accounts"));
  const leaseBook = JSON.parse(readFileSync(address_book, "utf8")).leaseBook;
  cast("rpc", "evm_increaseTime", String(SKIPPED_SECONDS));
  cast("rpc", "evm_mine");
  cast("send", "--unlocked", "--from", sender, leaseBook, "settle(uint256)", String(lease));
}

export async function earnAndRate({ portal, page }) {
  writeFileSync("hello.yaml", await printed("devnet", "manifest"));
  const { lease, provider } = await iono("deploy", "hello.yaml", "--duration", "8h");
  await settleLater(lease);

  // The page is told that it owns the provider. All figures of a provider are public.
  await page.route("**/api/own-providers", (route) => route.fulfill({ json: [provider] }));
  await portal.open("Your providers");
  const figure = (name) => page.getByRole("region", { name }).locator(".stat-value").innerText();
  assert.ok(Number.parseFloat(await figure("Earned in 30 days")) > 0);
  // One read, since the page may load new figures between two.
  const both = page.getByRole("region", { name: /^(Earned in 30 days|To cash out)$/ }).locator(".stat-value");
  const [earned, toCashOut] = await both.allInnerTexts();
  assert.equal(earned, toCashOut);
  assert.ok(Number.parseFloat(await figure("Gas in 30 days")) > 0);
  await page.getByRole("rowheader", { name: String(lease), exact: true }).waitFor();
  await page.getByRole("rowheader", { name: "Last 30 days" }).waitFor();
  await portal.inspect("own-providers");

  await portal.open("Leases");
  await portal.open(String(lease));
  await portal.click("Close");
  await portal.finish("close");
  await portal.click("Rate");
  await portal.finish("rate");
  await portal.open(`Provider ${provider}`);
  await page.getByText("from 1 rating").waitFor();
}
