// The terminal beside the page.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

export const IMAGE = "ionosphere/devnet:local";
/** A text that would change the page if it were taken as HTML. */
export const MARKUP = "<img src=x onerror=alert(1)>";

/** What a command prints. */
export async function printed(...words) {
  return (await promisify(execFile)("iono", words)).stdout;
}

export async function iono(...words) {
  return JSON.parse(await printed("--json", ...words));
}

export async function startPortal(...options) {
  const words = ["portal", "--no-open", "--port", "0", ...options];
  const portal = spawn("iono", words, { stdio: ["ignore", "pipe", "ignore"] });
  const [link] = await once(createInterface(portal.stdout), "line");
  const ended = once(portal, "exit");
  const stop = () => {
    portal.kill("SIGINT");
    return ended;
  };
  return { link, stop };
}

/** The test dollars of the key's account, outside of escrow. */
export async function dollarsHeld() {
  const { tokens } = await iono("account");
  return Number(tokens.find(({ token }) => token === "DUSD").balance);
}
