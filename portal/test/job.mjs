// The pages of jobs, with fixed answers in place of the server's.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const MARKUP = "<b>out of memory</b>";
const result = (task, exit_code) => ({
  task,
  provider: 1,
  exit_code,
  error: null,
  digest: null,
  has_result: false,
});
const summary = {
  job: "3fa81c",
  state: "failed",
  created: 1_800_000_000,
  image: "debian:12-slim",
  command: ["./render.sh", "film.blend"],
  is_array: true,
  tasks: 3,
  done: 2,
  failed: [result(3, 137)],
  result_task: null,
  verified: 0,
  differing: [],
  unverified: [],
  output: "/home/ann/film/frames",
  bucket: null,
  leases: [{ lease: 7, provider: 1, cost: "0.012400", is_open: false }],
  cost: "0.012400",
  token: "DUSD",
};
const results = [result(1, 0), result(2, 0), result(3, 137)];
const detached = { ...summary, job: "9a7f86", state: "detached", tasks: 1, done: 0, failed: [] };
const ended = { exit_code: 0, fetch_by: 1_800_086_400, are_outputs_gone: false };
const ANSWERS = {
  "": { json: [{ ...summary, name: MARKUP }, detached] },
  "/9a7f86/news": { json: { summary: { ...detached, done: 1 }, paid_until: null, ended } },
  "/3fa81c": {
    json: {
      summary,
      name: "film",
      error: null,
      results,
      files: ["1/0001.png", "2/notes #2.html"],
      more_files: false,
    },
  },
  "/3fa81c/logs/3": { body: `Rendering frame 3\n${MARKUP}\n` },
  "/3fa81c/outputs/2/notes%20%232.html": { body: MARKUP },
};

/** A log is shown as text, and an output is saved. */
export async function readJob(portal, page) {
  await page.route(/\/api\/runs/, (route) =>
    route.fulfill(ANSWERS[route.request().url().split("/api/runs")[1]] ?? { status: 404 }),
  );
  await portal.open("Jobs");
  await page.getByText("2 of 3 done").waitFor();
  await page.getByRole("rowheader", { name: MARKUP }).waitFor();
  await page.getByRole("cell", { name: "finished" }).waitFor();
  await portal.check("jobs");
  await portal.open(summary.job);
  await page.getByText(`iono jobs resume ${summary.job}`).waitFor();
  await portal.click("Show the log of task 3");
  await page.getByRole("log").getByText(MARKUP).waitFor();
  await portal.inspect("job");
  const [download] = await Promise.all([page.waitForEvent("download"), portal.click("2/notes #2.html")]);
  assert.equal(readFileSync(await download.path(), "utf8"), MARKUP);
}
