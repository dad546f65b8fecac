// Rents a container, from an empty wallet to the money's return:
//   node portal/test/rent.mjs LINK RPC ACCOUNT MANIFEST CHANGED_MANIFEST
import { usePortal } from "./browser.mjs";
import { reload, visit } from "./navigation.mjs";

const [link, rpc, account, manifest, changed] = process.argv.slice(2);
const PROVIDER_IS_DOWN = {
  status: 502,
  json: { error: { code: "provider", message: "it does not answer" } },
};

async function expectAnswer(context, url, text) {
  const tab = await context.newPage();
  await visit(tab, url);
  await tab.getByText(text).waitFor();
  await tab.close();
}

await usePortal(link, rpc, account, async ({ portal, page, context, wallet }) => {
  await portal.check("no account");
  await portal.open("Market");
  await page.getByText(/([1-9]) of \1 providers take orders/).waitFor();
  await portal.connect();
  await portal.open("Money");
  await portal.click("Get test money");
  await portal.finish("faucet");
  await portal.check("money");

  await portal.open("Deploy");
  await page.getByRole("link", { name: "Compose file or manifest" }).click();
  await page.getByLabel("or open a file").setInputFiles(manifest);
  const before = wallet.confirmed.length;
  await page.getByText(/([1-9]) of \1 can take it/).waitFor();
  await portal.check("editor");
  const started = Date.now();
  await portal.click("Deploy");
  await page.getByText("Your service answers").waitFor();
  const seconds = (Date.now() - started) / 1_000;
  const prompts = wallet.confirmed.slice(before);
  const url = await page.getByRole("article").getByRole("link").getAttribute("href");
  await portal.finish("deploy");
  const lease = Number(new URL(page.url()).hash.split("/").pop());

  await portal.open("Overview");
  await page.getByRole("region", { name: "Active leases" }).getByText("1", { exact: true }).waitFor();
  await page.getByRole("cell", { name: "1/1" }).waitFor();
  await portal.check("overview of a wallet");
  await page.getByRole("link", { name: String(lease), exact: true }).click();

  // A reload keeps the wallet, the session and the lease. The log and the shell come although their first requests fail.
  await page.route("**/logs?*", (route) => route.fulfill(PROVIDER_IS_DOWN), { times: 1 });
  await page.route("**/terminal.js", (route) => route.abort(), { times: 1 });
  await reload(page);
  await page.getByRole("cell", { name: "1/1" }).waitFor();
  await expectAnswer(context, url, "from-the-browser");
  await page.getByLabel("Lines").getByText("from-the-browser").first().waitFor();
  await page.getByText("What happened").click();
  await page.getByRole("cell", { name: "accepts connections" }).first().waitFor();
  await portal.click("Open a shell");
  await page.getByLabel("Terminal input").pressSequentially("echo $((6 * 7))\n", { delay: 20 });
  // The terminal draws its rows only while they are on the screen, and those for screen readers always.
  await page.locator(".xterm-accessibility-tree").getByText("42", { exact: true }).waitFor();
  await portal.inspect("lease");
  await page.getByRole("link", { name: "Change its manifest" }).click();
  await page.getByRole("textbox", { name: "Manifest" }).getByText("from-the-browser").waitFor();
  await page.getByLabel("or open a file").setInputFiles(changed);
  await page.getByRole("textbox", { name: "Manifest" }).getByText("changed").waitFor();
  await portal.click("Update");
  await portal.finish("update");
  await expectAnswer(context, url, "<b>changed");
  await page.getByLabel("Lines").getByText("<b>changed").first().waitFor();
  await page.getByText(/with a match fee of 0\.05/).waitFor();
  await portal.click("Extend");
  await portal.finish("extend");
  await page
    .getByRole("region", { name: "Left" })
    .getByText(/^1 day/)
    .waitFor();
  await portal.click("Close");
  await portal.finish("close");
  // The log of a lease outlasts it.
  await reload(page);
  await page.getByRole("heading", { name: "closed", level: 1 }).waitFor();
  await page.getByLabel("Lines").getByText("<b>changed").first().waitFor();

  await portal.open("Leases");
  await page.getByLabel("ended ones too").check();
  await page.getByRole("cell", { name: "closed" }).first().waitFor();
  await portal.check("leases");
  await portal.open("Market");
  await page.getByRole("img", { name: "Bids for" }).waitFor();
  await portal.check("market of a wallet");
  await page.getByLabel("Free GPU").selectOption("any");
  await page.getByText("No provider fits.").waitFor();
  await portal.open("Money");
  await portal.click("Withdraw all");
  await portal.finish("withdraw");
  return { url, lease, prompts, seconds };
});
