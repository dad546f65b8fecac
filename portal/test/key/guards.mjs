// What the key of `iono` must not do, and who must not use it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { visit } from "../navigation.mjs";
import { dollarsHeld, IMAGE, iono, MARKUP } from "./iono.mjs";

const STRANGER = "0x00000000000000000000000000000000000000aa";
const SECRET = "only-on-this-machine";

/** Sends a request as the page does. */
async function post(page, path, body) {
  const { origin } = new URL(page.url());
  const session = await page.evaluate(() => localStorage.getItem("ionosphere-session"));
  const headers = { origin, "x-session": session };
  const response = await page.request.post(`${origin}/api/${path}`, { headers, data: body });
  return response.text();
}

export async function tryWhatTheKeyMustNot({ portal, page }) {
  for (const action of [
    { action: "withdraw", amount: "all" },
    { action: "delegate", account: STRANGER, wallet: 1, duration: 3_600 },
    { action: "delegate_stake", provider: 1, amount: "1" },
    { action: "add_spending_key", name: "thief", signer: STRANGER, daily_limit: "5", deposit: "5" },
  ]) {
    assert.match(await post(page, "jobs", action), /only to rent/);
  }
  await portal.open("Money");
  await page.getByText("never withdraws").waitFor();
  await portal.check("money of the key");

  writeFileSync("secret.env", `TOKEN=${SECRET}\n`);
  const service = `services:\n  web:\n    image: ${IMAGE}\n    ports: [8080]\n`;
  // biome-ignore lint/suspicious/noTemplateCurlyInString: this is the syntax of Compose.
  for (const line of [`env_file: ${resolve("secret.env")}`, 'environment: {A: "${IONO_HOME:?}"}']) {
    const text = await post(page, "manifest/check", { text: `${service}    ${line}\n` });
    assert.ok(JSON.parse(text).errors.length > 0 && !text.includes(SECRET), text);
  }
  for (const path of [resolve("secret.env"), "secret.env", "iono:/../secret.env"]) {
    const job = { image: IMAGE, command: ["true"], inputs: [path], budget: "1" };
    assert.match(await post(page, "runs", job), /is a path of this machine/);
  }
  const beyondLimit = await post(page, "runs", { image: IMAGE, command: ["true"], budget: "201" });
  assert.match(beyondLimit, /limit/);

  await portal.open("Deploy");
  await portal.open("Web server");
  await page.getByLabel("Highest price").fill(MARKUP);
  await page.getByRole("alert").filter({ hasText: MARKUP }).waitFor();
  await portal.check("form with an error");
}

/** The other page even knows the session, which it cannot in a real browser. */
export async function tryFromOtherOrigin({ page, context }) {
  const other = createServer((_, response) => response.end("another site")).listen(0, "127.0.0.1");
  await once(other, "listening");
  const tab = await context.newPage();
  await visit(tab, `http://127.0.0.1:${other.address().port}/`);
  const session = await page.evaluate(() => localStorage.getItem("ionosphere-session"));
  const before = { held: await dollarsHeld(), jobs: (await iono("jobs")).length };
  const attempt = async ([origin, session, image]) => {
    const body = JSON.stringify({ image, command: ["true"], budget: "1" });
    const headers = { "x-session": session, "content-type": "application/json" };
    const requests = [
      fetch(`${origin}/api/account`, { headers }),
      fetch(`${origin}/api/costs.csv`),
      fetch(`${origin}/api/runs`, { method: "POST", headers, body }),
      fetch(`${origin}/api/runs`, { method: "POST", mode: "no-cors", body }),
    ];
    const answers = await Promise.allSettled(requests);
    return answers.map((answer) => answer.value?.status ?? 0);
  };
  assert.deepEqual(await tab.evaluate(attempt, [new URL(page.url()).origin, session, IMAGE]), [0, 0, 0, 0]);
  assert.deepEqual({ held: await dollarsHeld(), jobs: (await iono("jobs")).length }, before);
  await tab.close();
  other.close();
  other.closeAllConnections();
}
