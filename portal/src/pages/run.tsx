// One job of `iono run`. Its logs and outputs come from strangers: logs are shown as text, outputs only saved.

import { useEffect, useRef, useState } from "preact/hooks";
import { getFile, usesKey } from "../api";
import { Badge } from "../badge";
import { Download } from "../download";
import { TextField } from "../fields";
import { Findings } from "../findings";
import { amount, bytes, date, dollars } from "../format";
import { start } from "../jobs";
import { keepReading, useLoaded } from "../load";
import { mayRefresh } from "../pacing";
import { pause } from "../retry";
import { Pending } from "../states";
import type { Failure, Info, JobDetails, JobNews, JobState, JobSummary, TaskResult } from "../types";
import { ActionButton, Copyable, Problem, Table } from "../ui";
import { costOf, hasBillingEnded, Progress, stateOf, useNews } from "./runs";

/** The last step of an array. */
const JOIN = 4_294_967_295;
const LOG_REFRESH_MS = 3_000;
const MAX_LOG_BYTES = 256 * 1_024;
/** What a state means, and the commands of `iono jobs` that it allows. */
const STATES: Record<JobState, [string, string[]]> = {
  running: ["", ["cancel"]],
  detached: ["no program follows it, and its leases are still paid for", ["fetch", "resume", "cancel"]],
  stopped: ["it has not run to its end", ["resume"]],
  failed: ["the tasks below say why", ["resume"]],
  done: ["", []],
};

const taskName = (task: number) => (task === JOIN ? "join" : String(task));

type Run = (action: string, choices?: object) => Promise<Failure | null>;

export function RunPage({ job, info }: { job: string; info: Info }) {
  const { data, failure, reload } = useLoaded<JobDetails>(`runs/${job}`, 2_000);
  const run: Run = (action, choices = {}) => start(info, { action, job, ...choices }, reload);
  return (
    <>
      <h1>
        Job {job} {data?.name && <span class="quiet">{data.name}</span>}
      </h1>
      {data ? <Problem failure={failure ?? data.error} /> : <Pending failure={failure} />}
      {data && <Sections details={data} run={run} />}
    </>
  );
}

function Sections({ details, run }: { details: JobDetails; run: Run }) {
  const news = useNews(details.summary);
  return (
    <>
      <Findings findings={news.findings} />
      <Overview news={news} price={details.whole_price} />
      {usesKey.value && <Buttons news={news} run={run} />}
      <Outputs details={details} />
      <Tasks details={details} />
      <JobLeases news={news} />
    </>
  );
}

function explainState({ summary, ended }: JobNews): [meaning: string, commands: string[]] {
  if (!ended) return STATES[summary.state];
  if (ended.are_outputs_gone) return ["the provider has no outputs any more", ["cancel"]];
  const deadline = ended.fetch_by === null ? "soon" : `by ${date(ended.fetch_by)}`;
  return [`fetch its outputs ${deadline}`, ["fetch"]];
}

function Overview({ news, price }: { news: JobNews; price: JobDetails["whole_price"] }) {
  const job = news.summary;
  const [meaning, allowed] = explainState(news);
  const commands = usesKey.value ? [] : allowed;
  return (
    <dl>
      <dt>State</dt>
      <dd>
        <Badge state={stateOf(news)} /> {meaning && <span class="quiet">({meaning})</span>}
      </dd>
      <dt>Tasks</dt>
      <dd>
        <Progress job={job} />
        {job.verified > 0 && `, ${job.verified} verified by a second provider`}
      </dd>
      <dt>Started</dt>
      <dd>{date(job.created)}</dd>
      <dt>Image</dt>
      <dd>{job.image}</dd>
      <dt>Command</dt>
      <dd>
        <code>{job.command.join(" ") || "–"}</code>
      </dd>
      <dt>Cost</dt>
      <dd>
        {price
          ? `${dollars(Number(price.total_dollars))} (${costOf(news)} with fees, ${dollars(Number(price.gas_dollars))} for gas)`
          : `${costOf(news)} with fees`}
      </dd>
      {news.paid_until !== null && (
        <>
          <dt>Paid until</dt>
          <dd>{date(news.paid_until)}</dd>
        </>
      )}
      {commands.map((command) => (
        <>
          <dt>To {command}</dt>
          <dd>
            <Copyable label={`the command to ${command}`} text={`iono jobs ${command} ${job.job}`} />
          </dd>
        </>
      ))}
    </dl>
  );
}

function Buttons({ news, run }: { news: JobNews; run: Run }) {
  const { state, cost, token } = news.summary;
  const [budget, setBudget] = useState(String(Math.ceil(Number(cost)) + 1));
  const [, commands] = explainState(news);
  const isAtWork = !news.ended && (state === "running" || state === "detached");
  if (commands.length === 0) return null;
  return (
    <div class="row">
      {commands.includes("resume") && (
        <>
          <TextField
            label="Budget"
            help={`${token} in all`}
            inputMode="decimal"
            value={budget}
            onChange={setBudget}
          />
          <ActionButton label="Resume" primary run={() => run("resume_job", { budget: budget.trim() })} />
        </>
      )}
      {/* Stopping a job that has ended only fetches its outputs. */}
      {news.ended && commands.includes("fetch") && (
        <ActionButton label="Fetch its outputs" primary run={() => run("stop_job")} />
      )}
      {isAtWork && (
        <ActionButton
          label="Stop"
          confirm="Stop this job? What it has written so far is fetched."
          run={() => run("stop_job")}
        />
      )}
      {state === "detached" && commands.includes("cancel") && (
        <ActionButton
          label="Cancel the job"
          confirm="Cancel this job? Its leases are closed, and outputs that were not fetched are lost."
          run={() => run("cancel_job")}
        />
      )}
    </div>
  );
}

function describeResult(result: TaskResult, job: JobSummary): string {
  if (result.error) return result.error;
  if (result.exit_code !== 0)
    return `failed${result.exit_code === null ? "" : ` with exit code ${result.exit_code}`}`;
  if (job.differing.includes(result.task)) return "differs at a second provider";
  if (job.unverified.includes(result.task)) return "done, not verified";
  return result.has_result ? "done, has the result" : "done";
}

function Tasks({ details: { summary, results } }: { details: JobDetails }) {
  const [opened, setOpened] = useState<number | null>(null);
  const hasOneTask = !summary.is_array;
  if (results.length === 0) {
    return hasOneTask && <TaskLog job={summary.job} task={0} isGrowing={summary.state === "running"} />;
  }
  // The results are only the first ones; failures come from all.
  const failed = new Set(summary.failed.map((result) => result.task));
  const shown = [...summary.failed, ...results.filter((result) => !failed.has(result.task))];
  const ended = summary.done + failed.size;
  return (
    <>
      <h2>Tasks</h2>
      {opened !== null && <TaskLog key={opened} job={summary.job} task={opened} />}
      <Table label="Tasks" head={["Task", "Log", "Provider", "Result"]}>
        {shown.map((result) => (
          <tr key={result.task}>
            <th scope="row">{taskName(result.task)}</th>
            <td>
              <button
                type="button"
                class="link"
                aria-label={`Show the log of task ${taskName(result.task)}`}
                onClick={() => setOpened(result.task)}
              >
                Show
              </button>
            </td>
            <td>{result.provider || "–"}</td>
            <td class={failed.has(result.task) ? "name mark failed" : ""}>
              {describeResult(result, summary)}
            </td>
          </tr>
        ))}
      </Table>
      {ended > shown.length && <p class="quiet">{ended - shown.length} more tasks are done.</p>}
    </>
  );
}

function TaskLog({ job, task, isGrowing }: { job: string; task: number; isGrowing?: boolean }) {
  const [log, setLog] = useState<{ text: string; isCut: boolean } | null>(null);
  const [failure, setFailure] = useState<Failure | null>(null);
  const section = useRef<HTMLElement>(null);
  const path = `runs/${job}/logs/${task}`;
  useEffect(() => {
    if (!isGrowing) section.current?.scrollIntoView({ block: "nearest" });
    const stop = new AbortController();
    const read = async () => {
      const all = await getFile(path, stop.signal);
      setLog({ text: await all.slice(-MAX_LOG_BYTES).text(), isCut: all.size > MAX_LOG_BYTES });
      setFailure(null);
    };
    const follow = async () => {
      await keepReading(read, setFailure, stop.signal);
      while (isGrowing && !stop.signal.aborted) {
        await pause(LOG_REFRESH_MS);
        if (mayRefresh(path)) await keepReading(read, setFailure, stop.signal);
      }
    };
    void follow();
    return () => stop.abort();
  }, [path, isGrowing]);
  return (
    <section ref={section} aria-label="Log">
      <div class="row">
        <strong>Log of task {taskName(task)}</strong>
        {log?.isCut && <span class="quiet">Its last {bytes(MAX_LOG_BYTES)}</span>}
        {log && <Download label="Download" path={path} name={`${job}-${taskName(task)}.log`} />}
      </div>
      <Problem failure={failure} />
      {log && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reachable with the keyboard.
        <pre role="log" tabIndex={0} aria-label="Lines">
          {log.text || "Nothing was written."}
        </pre>
      )}
    </section>
  );
}

function Outputs({ details: { summary, files, more_files } }: { details: JobDetails }) {
  if (!summary.output) return null;
  if (summary.bucket && files.length === 0) {
    return (
      <p>
        Its outputs go to <code>{summary.bucket}</code>, on the page <a href="#/storage">Storage</a>.
      </p>
    );
  }
  const pathOf = (file: string) =>
    `runs/${summary.job}/outputs/${file.split("/").map(encodeURIComponent).join("/")}`;
  return (
    <>
      <h2>Outputs</h2>
      <p>
        {files.length === 0 ? "No file is in" : more_files ? "The first files in" : "In"}{" "}
        <code>{summary.output}</code>
      </p>
      <ul class="files">
        {files.map((file) => (
          <li key={file}>
            <Download label={file} path={pathOf(file)} name={file.replaceAll("/", "-")} />
          </li>
        ))}
      </ul>
    </>
  );
}

function JobLeases({ news }: { news: JobNews }) {
  const job = news.summary;
  const isBilled = !hasBillingEnded(news);
  if (job.leases.length === 0) return null;
  return (
    <>
      <h2>Leases</h2>
      <Table label="Leases" head={["Lease", "Provider", "State", "Cost"]}>
        {job.leases.map(({ lease, provider, is_open, cost }, index) => (
          <tr key={index}>
            <th scope="row">{lease ?? "–"}</th>
            <td>{provider ?? "–"}</td>
            <td>{is_open && isBilled ? "open" : "closed"}</td>
            <td>
              {is_open && isBilled && "at most "}
              {amount(cost)} {job.token}
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}
