// What a list of leases adds up to, and which of them need their owner.
import { span } from "./format";
import type { Funds, LeaseSummary } from "./types";

const ENDED_STATES = ["closed", "void", "cancelled"];

export function hasEnded(lease: LeaseSummary): boolean {
  return ENDED_STATES.includes(lease.state);
}

/** The sum of the hourly prices of active leases, by token. Other leases are not billed. */
export function hourlyRates(leases: LeaseSummary[]): Map<string, number> {
  const rates = new Map<string, number>();
  for (const { state, token, rate_per_hour } of leases) {
    if (state === "active") rates.set(token, (rates.get(token) ?? 0) + Number(rate_per_hour));
  }
  return rates;
}

/** What the account can spend of a token: its own balance, and what is free in escrow. */
export function available(funds: Funds, token: string): number {
  const own = funds.account.tokens.filter((one) => one.token === token).map((one) => one.balance);
  const balances = funds.wallets.flatMap((wallet) => wallet.balances);
  const free = balances.filter((one) => one.token === token).map((one) => one.free);
  return [...own, ...free].reduce((sum, amount) => sum + Number(amount), 0);
}

/** The lease whose paid time ends first, with the seconds until then. */
export function nextEnd(leases: LeaseSummary[]): { lease: number; seconds: number } | undefined {
  const ends = leases.flatMap(({ order, seconds_left }) =>
    seconds_left === null ? [] : [{ lease: order, seconds: seconds_left }],
  );
  return ends.toSorted((a, b) => a.seconds - b.seconds)[0];
}

/** What is wrong with a lease that has not ended, as the rest of a sentence about it; `null` if nothing is. */
export function troubleOf(lease: LeaseSummary): string | null {
  if (lease.warning && lease.seconds_left !== null) return `ends in ${span(lease.seconds_left)}`;
  if (lease.state === "paused") return "is paused";
  if (lease.provider_error) return `cannot be checked: ${lease.provider_error}`;
  const problem = lease.services?.find((service) => service.problem)?.problem;
  return problem ? `has a problem: ${problem.message}` : null;
}
