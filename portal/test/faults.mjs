// What goes wrong between page, wallet and server:
//   node portal/test/faults.mjs LINK RPC ACCOUNT
import { usePortal } from "./browser.mjs";
import { visit } from "./navigation.mjs";

const [link, rpc, account] = process.argv.slice(2);

await usePortal(link, rpc, account, async ({ portal, page, context, wallet }) => {
  // The wallet is on a chain that it has to leave, for one that it does not know.
  wallet.otherChain = "0x1";
  await portal.connect();
  await portal.open("Money");
  const switched = wallet.otherChain === null;

  // A second page shows the command, and leaves the wallet to the first.
  const second = await context.newPage();
  await visit(second, page.url());
  await second.getByRole("heading", { name: "Money" }).waitFor();
  await page.getByLabel("Deposit", { exact: true }).fill("5");
  wallet.refusesNext = true;
  await portal.click("Deposit");
  const refusal = await portal.finish("deposit", "failed");
  const prompts = wallet.confirmed.length;
  const typed = await page.getByLabel("Deposit", { exact: true }).inputValue();
  await second.close();

  // The transaction that the wallet names is replaced by another one with a higher fee.
  wallet.speedsUpNext = true;
  // The first request for this command is lost, so the page has to repeat it.
  await page.route("**/api/jobs", (route) => route.abort(), { times: 1 });
  await portal.click("Get test money");
  await portal.finish("faucet");

  await context.setOffline(true);
  await page.getByText("The portal does not answer.").first().waitFor();
  await context.setOffline(false);
  await page.getByText("The portal does not answer.").first().waitFor({ state: "detached" });

  // As after the end of `iono portal`: a new one does not know the old session.
  await page.evaluate(() => localStorage.setItem("ionosphere-session", "old"));
  await page.getByRole("heading", { name: "Open the portal's link" }).waitFor();
  return { switched, refusal, prompts, typed };
});
