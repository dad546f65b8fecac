// The page Functions without a function, and in a market without them. It changes the portal's address book:
//   node portal/test/no-functions.mjs LINK RPC ACCOUNT BOOK
import { readFileSync, writeFileSync } from "node:fs";
import { usePortal } from "./browser.mjs";

const [link, rpc, account, book] = process.argv.slice(2);

await usePortal(link, rpc, account, async ({ portal, page }) => {
  await portal.open("Functions");
  await page.getByRole("region", { name: "First steps" }).getByText("iono fn new hello").waitFor();
  await portal.check("no function");

  const older = { ...JSON.parse(readFileSync(book)), functionBook: undefined, functionJudge: undefined };
  await portal.open("Jobs");
  writeFileSync(book, JSON.stringify(older));
  await portal.open("Functions");
  await page.getByRole("alert").getByText("names no FunctionBook").waitFor();
  await portal.check("no FunctionBook");
  return {};
});
