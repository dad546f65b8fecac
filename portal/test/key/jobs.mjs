// Jobs that are started on the page.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { IMAGE, MARKUP, printed } from "./iono.mjs";

async function openForm(portal, page, name, command) {
  await portal.open("Jobs");
  await portal.open("New job");
  await page.getByLabel("Image", { exact: true }).fill(IMAGE);
  await page.getByRole("textbox", { name: "Command" }).fill(command);
  await page.getByLabel("Name", { exact: true }).fill(name);
}

async function startAndWait(portal, page) {
  await portal.click("Start the job");
  await page.locator("dd .badge").getByText("done").waitFor();
}

export async function runJobWithFiles({ portal, page }) {
  await openForm(portal, page, "shout", `cat note.txt; tr a-z A-Z < "Zoë's list.txt" > out/loud.txt`);
  const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
  await page
    .getByLabel("Files")
    .setInputFiles([file("Zoë's list.txt", "apples\n"), file("note.txt", MARKUP)]);
  await page.getByRole("button", { name: "Start the job", disabled: false }).waitFor();
  await portal.inspect("new-job");
  await startAndWait(portal, page);
  const [download] = await Promise.all([page.waitForEvent("download"), portal.click("loud.txt")]);
  assert.equal(readFileSync(await download.path(), "utf8"), "APPLES\n");
  await page.getByRole("button", { name: "Show the log" }).click();
  await page.getByRole("log").getByText(MARKUP).waitFor();
  await portal.check("own job");
}

export async function stopJob({ portal, page }) {
  await openForm(portal, page, "slow", "echo half > out/part.txt; echo working; sleep 600");
  await portal.click("Start the job");
  await page.getByRole("log").getByText("working").waitFor();
  await portal.check("running job");
  await portal.click("Stop");
  await portal.finish("stop job");
  await page.getByRole("button", { name: "part.txt" }).waitFor();
  await page.getByRole("button", { name: "Resume" }).waitFor();
}

export async function runJobWithBucket({ portal, page }) {
  writeFileSync("numbers.txt", "20\n22\n");
  await printed("storage", "put", "numbers.txt", "data/in/numbers.txt");
  await openForm(
    portal,
    page,
    "sum",
    "awk '{ sum += $1 } END { print sum }' in/numbers.txt > results/sum.txt",
  );
  await page.getByLabel("Inputs from a bucket").fill("data/in");
  await page.getByLabel("Outputs to a bucket").fill("data/results");
  await page.getByText("into the folder results").waitFor();
  await startAndWait(portal, page);
  await printed("storage", "get", "data/results/sum.txt", "sum.txt");
  assert.equal(readFileSync("sum.txt", "utf8"), "42\n");
}
