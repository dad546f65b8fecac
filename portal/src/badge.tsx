// The state of a lease, a job, a service or a command, with a colour for how it is doing.
import { words } from "./format";

/** The states of each colour, with commas between them. */
const STATES_BY_TONE = {
  success: "active, running, done, finished, verified, passed, serving, open, ready, healthy",
  info: `bidding, pending, detached, starting, updating, scaling, ordered, idle, waking, replacing, moving,
    leaving, closing`,
  warning: `paused, stopped, interrupted, no answer, no controller, draining, expired, needs attention, rolled back,
    limit reached, no capacity, chain away, blind, superseded, down`,
  error: `failed, void, suspended, barred, understaked, key revoked, key expired, out of ether, version failed,
    no funds, orders fail, handover fails, starts fail`,
};

export function toneOf(state: string): string | undefined {
  const hasState = ([, states]: [string, string]) => states.split(/,\s+/).includes(words(state));
  return Object.entries(STATES_BY_TONE).find(hasState)?.[0];
}

export function Badge({ state }: { state: string }) {
  const tone = toneOf(state);
  return <span class={`badge badge-sm badge-soft ${tone ? `badge-${tone}` : ""}`}>{words(state)}</span>;
}
