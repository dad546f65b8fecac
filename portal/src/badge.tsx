// The state of a lease, a job or a command, with a colour for how it is doing.

const STATES_BY_TONE = {
  success: ["active", "running", "done", "finished", "verified", "passed"],
  info: ["bidding", "pending", "detached"],
  warning: ["paused", "stopped", "interrupted", "no answer"],
  error: ["failed", "void"],
};

export function Badge({ state }: { state: string }) {
  const [tone] = Object.entries(STATES_BY_TONE).find(([, states]) => states.includes(state)) ?? [];
  return <span class={`badge badge-sm badge-soft ${tone ? `badge-${tone}` : ""}`}>{state}</span>;
}
