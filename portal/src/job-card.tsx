// The commands that run for this page.
import { signal } from "@preact/signals";
import { X } from "lucide-preact";
import { useEffect } from "preact/hooks";
import { Badge } from "./badge";
import { words } from "./format";
import { hide, jobs, passOn } from "./jobs";
import type { Info, JobView } from "./types";
import { Message, Problem, WebLink } from "./ui";

const FORM_ACTIONS = ["deploy", "start_service", "update"];
/** While a form is open, the commands with a higher number than this are its own. */
const lastBeforeForm = signal<number | null>(null);

function isInForm(job: JobView): boolean {
  return lastBeforeForm.value !== null && job.id > lastBeforeForm.value && FORM_ACTIONS.includes(job.action);
}

/** The commands at the bottom of the window. */
export function FloatingJobs({ info }: { info: Info }) {
  return jobs.value
    .filter((job) => !isInForm(job))
    .map((job) => <JobCard key={job.id} job={job} info={info} />);
}

/** A form shows its own commands below its button, so that a failure does not cover the fields to correct. */
export function FormJobs({ info }: { info: Info }) {
  useEffect(() => {
    lastBeforeForm.value = Math.max(0, ...jobs.value.map((job) => job.id));
    return () => {
      lastBeforeForm.value = null;
    };
  }, []);
  return (
    <div aria-live="polite">
      {jobs.value.filter(isInForm).map((job) => (
        <JobCard key={job.id} job={job} info={info} />
      ))}
    </div>
  );
}

/** A second click would order, and pay, a second time. */
export function isFormJobRunning(): boolean {
  return jobs.value.some((job) => job.running && isInForm(job));
}

function stateOf(job: JobView): string {
  if (job.running) return "running";
  return job.error ? "failed" : "done";
}

/** What a command has done, waits for and needs to be signed. */
function JobCard({ job, info }: { job: JobView; info: Info }) {
  const name = words(job.action);
  // A manifest is read more than once, and each time gives the same warnings.
  const kindsByText = new Map(job.messages.map(({ text, kind }) => [text, kind]));
  const url = (job.result?.urls as string[] | undefined)?.[0];
  return (
    <article class="command" aria-label={name}>
      <header>
        <strong>{name}</strong>
        <Badge state={stateOf(job)} />
        {!job.running && (
          <button
            type="button"
            class="btn btn-ghost btn-square btn-sm"
            aria-label={`Hide ${name}`}
            onClick={() => hide(job.id)}
          >
            <X />
          </button>
        )}
      </header>
      <ul>
        {[...kindsByText].map(([text, kind]) => (
          <li key={text} class={kind}>
            <Message text={text} />
          </li>
        ))}
      </ul>
      {job.prompt && (
        <p class="notice">
          Your browser wallet asks you to <strong>{job.prompt.purpose}</strong>.{" "}
          <button class="btn" type="button" onClick={() => job.prompt && void passOn(info, job, true)}>
            The browser wallet shows nothing: ask again
          </button>
        </p>
      )}
      {job.running && !job.prompt && job.waiting && <p class="quiet">{job.waiting}…</p>}
      <Problem failure={job.error} />
      {url && (
        <p>
          Your service answers: <WebLink url={url} />
        </p>
      )}
    </article>
  );
}
