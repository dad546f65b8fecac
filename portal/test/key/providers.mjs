// The market and a provider's page. The devnet has neither GPUs nor checks, so those answers are made up.
import assert from "node:assert/strict";

const MODEL = "rtx4090-24gi";
const PASSED = {
  time: 1_800_000_000,
  result: "passed",
  missing: [],
  response_ms: 41,
  download_mbps: 940,
  upload_mbps: 610,
};
const CHECKS = [
  PASSED,
  { ...PASSED, time: 1_800_003_600, result: "failed", missing: ["memory"], download_mbps: 0 },
];

async function addGpus(route) {
  const market = await (await route.fetch()).json();
  // A provider that answers late has no offer in this list.
  const provider = market.providers.find(({ offer }) => offer);
  provider.offer.gpus = [{ model: MODEL, free: 3, total: 4 }];
  provider.offer.dollars_per_hour.gpus = { [MODEL]: 0.34 };
  const speed = {
    products_per_second: 3.1e14,
    steps_per_second: 2e9,
    products_percent: null,
    age_seconds: 600,
  };
  provider.gpu_check = { result: "passed", age_seconds: 600, speed };
  await route.fulfill({ json: market });
}

export async function lookAtProviders({ portal, page }) {
  await portal.open("Market");
  await page.getByRole("img", { name: "Leases that run" }).waitFor();
  await page.getByRole("img", { name: "Bids for" }).waitFor();
  await portal.inspect("market");
  await portal.open("Provider 1");
  await page.getByRole("img", { name: "Its bids for a unit" }).waitFor();
  await portal.inspect("provider");

  await page.route("**/api/providers/2/checks", (route) => route.fulfill({ json: CHECKS }));
  await portal.open("Market");
  await portal.open("Provider 2");
  await page.getByRole("cell", { name: "940 Mbit/s" }).waitFor();
  await portal.check("provider with checks");

  await page.route("**/api/market", addGpus);
  await portal.open("Market");
  const card = page.getByRole("listitem").filter({ hasText: "RTX4090" });
  assert.match(await card.innerText(), /24 GiB.*3 of 4.*310\.0 T products\/s.*\$0\.3400/s);
  await portal.check("market with GPUs");
  await card.getByRole("button").click();
  await portal.open("JupyterLab");
  assert.equal(await page.getByRole("combobox", { name: "GPU", exact: true }).inputValue(), MODEL);
  await page.unrouteAll({ behavior: "wait" });
  await portal.open("Deploy");
  await portal.click("Go without it");
}
