// Starts a web server from the gallery and opens its URL, then looks at a job:
//   node portal/test/template.mjs LINK RPC ACCOUNT IMAGE
import { usePortal } from "./browser.mjs";
import { readJob } from "./job.mjs";
import { visit } from "./navigation.mjs";

const [link, rpc, account, image] = process.argv.slice(2);

/** Records in the page whether it ever has an editor or the text of a manifest. */
function watchForYaml() {
  window.showedYaml = false;
  new MutationObserver(() => {
    window.showedYaml ||=
      !!document.querySelector(".editor") || /services:|profiles:/.test(document.body.textContent);
  }).observe(document.body, { subtree: true, childList: true, characterData: true });
}

await usePortal(link, rpc, account, async ({ portal, page, context }) => {
  await page.evaluate(watchForYaml);
  await portal.connect();
  await portal.open("Deploy");
  await page.getByRole("link", { name: "JupyterLab" }).waitFor();
  await page.getByText(/^From/).first().waitFor();
  await portal.check("templates of a wallet");
  await portal.open("Web server");
  await page.getByLabel("Image", { exact: true }).fill(image);
  await page.getByLabel(/^Port/).fill("8080");
  await page.getByLabel("Cores").selectOption("0.25");
  await page.getByRole("combobox", { name: "Disk", exact: true }).selectOption("256m");
  await page.getByText("1 of 1 can take it").waitFor();
  await page.getByRole("button", { name: "Deploy", disabled: false }).waitFor();
  await portal.check("template of a wallet");
  await portal.click("Deploy");
  await portal.finish("deploy");
  const url = await page.getByRole("link", { name: "Open Web server" }).getAttribute("href");
  const tab = await context.newPage();
  const status = (await visit(tab, url)).status();
  await tab.close();
  const showed_yaml = await page.evaluate(() => window.showedYaml);
  const lease = Number(new URL(page.url()).hash.split("/").pop());
  await portal.click("Close");
  await portal.finish("close");

  // The editor takes over the form's manifest and time.
  await portal.open("Deploy");
  await portal.open("Web server");
  await page.getByRole("combobox", { name: "For", exact: true }).selectOption("1 day");
  await portal.click("Edit as YAML");
  await page.getByRole("textbox", { name: "Manifest" }).waitFor();
  await page.getByText("for 1 day").and(page.locator("dd")).waitFor();

  await readJob(portal, page);
  return { lease, status, showed_yaml };
});
