// The jobs of `iono run` on this machine.
import { amount, date } from "../format";
import { useLoaded } from "../load";
import type { JobSummary } from "../types";
import { Copyable, Problem, Table } from "../ui";

export function Runs() {
  const { data, failure } = useLoaded<JobSummary[]>("runs", 5_000);
  return (
    <>
      <h1>Jobs</h1>
      <p>
        A job runs a command, fetches its outputs and stops paying. Start one in the terminal, from a{" "}
        <a href="#/deploy">template</a> or with any image.
      </p>
      <Problem failure={failure} />
      {data?.length === 0 && (
        <p class="notice">
          No job yet. Try <Copyable label="the command" text="iono run debian:13 -- uname -a" />
        </p>
      )}
      {data && data.length > 0 && (
        <Table label="Jobs" head={["Job", "State", "Tasks", "Image", "Started", "Cost"]}>
          {data
            .toSorted((a, b) => b.created - a.created)
            .map((job) => (
              <tr key={job.job}>
                <th scope="row">
                  <a href={`#/jobs/${job.job}`}>{job.job}</a>
                </th>
                <td>{job.state}</td>
                <td>
                  <Progress job={job} />
                </td>
                <td>{job.image}</td>
                <td>{date(job.created)}</td>
                <td>{costOf(job)}</td>
              </tr>
            ))}
        </Table>
      )}
    </>
  );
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
export function costOf(job: JobSummary): string {
  return `${job.leases.some((lease) => lease.is_open) ? "at most " : ""}${amount(job.cost)} ${job.token}`;
}
