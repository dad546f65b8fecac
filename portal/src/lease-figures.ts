// How long money lasts, and which leases have ended.
import type { Funds, LeaseSummary, LeaseTotals } from "./types";

const ENDED_STATES = ["closed", "void", "cancelled"];

export function hasEnded(lease: LeaseSummary): boolean {
  return ENDED_STATES.includes(lease.state);
}

/** What the account holds of a token outside of escrow. */
export function held(funds: Funds, token: string): number {
  return Number(funds.account.tokens.find((one) => one.token === token)?.balance ?? 0);
}

function freeIn(wallet: Funds["wallets"][number], token: string): number {
  return Number(wallet.balances.find((one) => one.token === token)?.free ?? 0);
}

/** What the account can spend of a token: its own balance, and what is free in escrow. */
export function available(funds: Funds, token: string): number {
  return funds.wallets.reduce((sum, wallet) => sum + freeIn(wallet, token), held(funds, token));
}

/** What an order moves into escrow. It is paid from the fullest escrow account that is no spending key's. */
export function depositFor(needed: number, funds: Funds, token: string): number {
  const own = funds.wallets.filter((wallet) => wallet.owner === funds.account.address);
  return Math.max(0, needed - Math.max(0, ...own.map((wallet) => freeIn(wallet, token))));
}

/** The seconds for which the money pays what runs now, if that is extended; `null` while nothing is billed. */
export function secondsOfMoney(totals: LeaseTotals, funds: Funds): number | null {
  const billed = totals.rents.filter((rent) => Number(rent.per_hour) > 0);
  const hours = billed.map(
    ({ token, per_hour, paid_ahead }) => (available(funds, token) + Number(paid_ahead)) / Number(per_hour),
  );
  return hours.length > 0 ? Math.min(...hours) * 3_600 : null;
}
