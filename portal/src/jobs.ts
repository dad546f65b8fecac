// Commands that run for this page. The server keeps them, so that they survive a reload.
import { signal } from "@preact/signals";
import { ApiError, get, post } from "./api";
import type { Failure, Info, JobView } from "./types";
import { sign, toWalletError } from "./wallet";

export const jobs = signal<JobView[]>([]);
/** Grows when a command ends, after which the limit and the money may have changed. */
export const endedCount = signal(0);
const watched = new Set<number>();
/** The requests of the commands that this page has started, and that have not ended. */
const runningRequests = new Set<string>();

function show(job: JobView): void {
  jobs.value = [...jobs.value.filter((other) => other.id !== job.id), job].sort((a, b) => b.id - a.id);
}

export function hide(id: number): void {
  jobs.value = jobs.value.filter((job) => job.id !== id);
}

/** Starts a command, and calls `done` when it has succeeded. */
export async function start(
  info: Info,
  action: { action: string } & Record<string, unknown>,
  done?: (result: Record<string, unknown>) => void,
): Promise<Failure | null> {
  const request = JSON.stringify(action);
  // An impatient second press would pay a second time.
  if (runningRequests.has(request)) return null;
  runningRequests.add(request);
  try {
    const job = await post<JobView>("jobs", action);
    // The cards of ended commands would pile up over the page.
    jobs.value = jobs.value.filter((other) => other.running);
    show(job);
    void watch(info, job.id, true).then((ended) => {
      runningRequests.delete(request);
      if (ended?.result) done?.(ended.result);
    });
    return null;
  } catch (error) {
    runningRequests.delete(request);
    return toFailure(error);
  }
}

/** Shows the jobs that were started before this page was loaded. */
export async function loadJobs(info: Info): Promise<void> {
  for (const job of await get<JobView[]>("jobs")) {
    if (!job.running) continue;
    show(job);
    void watch(info, job.id, false);
  }
}

/** Follows a job to its end. `signs`: this page passes requests to its wallet. */
async function watch(info: Info, id: number, signs: boolean): Promise<JobView | null> {
  if (watched.has(id)) return null;
  watched.add(id);
  let version = 0;
  for (;;) {
    try {
      const job = await get<JobView>(`jobs/${id}?version=${version}`);
      version = job.version;
      show(job);
      if (!job.running) {
        endedCount.value += 1;
        return job;
      }
      if (signs && job.prompt && !job.prompt.is_taken) void passOn(info, job, false);
    } catch {
      // The server knows the job or the session no more.
      return null;
    }
  }
}

/** Passes a job's request to the wallet, unless another page does. `again`: the user insists. */
export async function passOn(info: Info, job: JobView, again: boolean): Promise<void> {
  const prompt = job.prompt;
  if (!prompt || !(await post<boolean>(`jobs/${job.id}/take`, { prompt: prompt.id, again }))) return;
  let answer: unknown;
  try {
    // The server's schema says no more of the request than that it is an object.
    answer = { result: await sign(prompt.request as Parameters<typeof sign>[0], info) };
  } catch (error) {
    answer = { error: toWalletError(error) };
  }
  await post(`jobs/${job.id}/answer`, { prompt: prompt.id, answer });
}

export function toFailure(error: unknown): Failure {
  return error instanceof ApiError
    ? error.failure
    : { code: "failed", message: toWalletError(error).message };
}
