// The jobs of `iono run` on this machine.
import { ListChecks } from "lucide-preact";
import { Badge } from "../badge";
import { amount, date } from "../format";
import { useLoaded } from "../load";
import { Empty, Pending } from "../states";
import type { JobNews, JobSummary, NamedJob } from "../types";
import { Copyable, Problem, Table, Title, useFirst } from "../ui";

export function Runs() {
  const { data, failure } = useLoaded<NamedJob[]>("runs", 5_000);
  const { shown, more } = useFirst((data ?? []).toSorted((a, b) => b.created - a.created));
  return (
    <>
      <Title name="Jobs">
        <a class="btn btn-primary" href="#/deploy/job">
          New job
        </a>
      </Title>
      <p class="quiet">A job runs a command, fetches its outputs and stops paying.</p>
      {data ? <Problem failure={failure} /> : <Pending failure={failure} />}
      {data?.length === 0 && (
        <Empty Icon={ListChecks} title="No job yet">
          <p>Those of the terminal are listed here too:</p>
          <Copyable label="the command" text="iono run debian:13 -- uname -a" />
        </Empty>
      )}
      {data && data.length > 0 && (
        <Table label="Jobs" head={["Job", "State", "Tasks", "Image", "Started", "Cost"]}>
          {shown.map((job) => (
            <Row key={job.job} saved={job} />
          ))}
        </Table>
      )}
      {more}
    </>
  );
}

function Row({ saved }: { saved: NamedJob }) {
  const news = useNews(saved);
  const job = news.summary;
  return (
    <tr>
      <th scope="row">
        <a href={`#/jobs/${job.job}`}>{job.job}</a> {saved.name}
      </th>
      <td>
        <Badge state={stateOf(news)} />
      </td>
      <td>
        <Progress job={job} />
      </td>
      <td>{job.image}</td>
      <td>{date(job.created)}</td>
      <td>{costOf(news)}</td>
    </tr>
  );
}

/** The files of a detached job do not tell whether it has ended, so its chain and its provider are asked. */
export function useNews(saved: JobSummary): JobNews {
  const isDetached = saved.state === "detached";
  const { data } = useLoaded<JobNews>(isDetached ? `runs/${saved.job}/news` : null, 60_000);
  if (isDetached && data && data.summary.job === saved.job) return data;
  return { summary: saved, paid_until: null, ended: null, findings: [] };
}

export function stateOf({ summary, ended }: JobNews): string {
  if (!ended) return summary.state;
  if (ended.exit_code === null) return "ended";
  return ended.exit_code === 0 ? "finished" : "failed";
}

export function hasBillingEnded({ summary, paid_until, ended }: JobNews): boolean {
  return (ended !== null && paid_until === null) || summary.leases.every((lease) => !lease.is_open);
}

export function Progress({ job }: { job: JobSummary }) {
  return (
    <>
      <meter value={job.done} max={job.tasks} aria-label="tasks that are done" /> {job.done} of {job.tasks}{" "}
      done
      {job.failed.length > 0 && <span class="mark failed">, {job.failed.length} failed</span>}
    </>
  );
}

/** An open lease counts with the most that it can cost. */
export function costOf(news: JobNews): string {
  return `${hasBillingEnded(news) ? "" : "at most "}${amount(news.summary.cost)} ${news.summary.token}`;
}
