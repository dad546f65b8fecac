// A command that runs for this page.
import { X } from "lucide-preact";
import { Badge } from "./badge";
import { hide, passOn } from "./jobs";
import type { Info, JobView } from "./types";
import { Problem } from "./ui";

function stateOf(job: JobView): string {
  if (job.running) return "running";
  return job.error ? "failed" : "done";
}

/** What a command has done, waits for and needs to be signed. */
export function JobCard({ job, info }: { job: JobView; info: Info }) {
  const name = job.action.replaceAll("_", " ");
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
        {job.messages.map((message, index) => (
          <li key={index} class={message.kind}>
            {message.text}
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
          Your service answers: <a href={url}>{url}</a>
        </p>
      )}
    </article>
  );
}
