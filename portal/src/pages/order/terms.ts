// What a tenant chooses beside the workload, and the requests that follow from it.
import type { Manifest, Price } from "../../deployments";
import type { Info, OrderQuote, ServiceRequest } from "../../types";

const DAY_SECONDS = 86_400;

/** The texts of the fields. An empty one leaves the choice to the page or the server. */
export type Terms = {
  name: string;
  region: string;
  duration: string;
  token: string;
  maxRate: string;
  /** `lease`, or `service` for replicas behind one address. */
  mode: string;
  replicas: string;
  dailyLimit: string;
  deposit: string;
  snapshotSeconds: string;
  vaultIndexer: string;
  vaultDeposit: string;
};

export function firstTerms(info: Info, price: Partial<Price>): Terms {
  return {
    name: "",
    region: "",
    duration: String(price.duration ?? ""),
    token: price.token ?? info.token ?? "",
    maxRate: price.max_rate ?? "",
    mode: "lease",
    replicas: "1",
    dailyLimit: "",
    deposit: "",
    snapshotSeconds: "",
    vaultIndexer: "",
    vaultDeposit: "",
  };
}

export function orNull(text: string): string | null {
  return text.trim() || null;
}

export function priceOf(terms: Terms, suggestedRate: string | null): Price {
  return {
    token: orNull(terms.token),
    max_rate: orNull(terms.maxRate) ?? suggestedRate,
    duration: Number(terms.duration) || null,
  };
}

/** The money of a service in whole tokens: what the tenant has named, or else enough for a day of all replicas. */
export function serviceMoney(terms: Terms, quote: OrderQuote): { dailyLimit: string; deposit: string } {
  const mostReplicas = Math.max(1, Number(terms.replicas.split("-").at(-1)) || 1);
  // A replica is paid one period ahead, and may have to be replaced once.
  const periods = DAY_SECONDS / quote.duration_seconds + 2;
  const dailyLimit =
    orNull(terms.dailyLimit) ?? String(Math.ceil(Number(quote.reserve) * periods * mostReplicas));
  const deposit = orNull(terms.deposit) ?? String(Math.ceil(Number(quote.wallet_needs) + Number(dailyLimit)));
  return { dailyLimit, deposit };
}

export function serviceRequest(
  terms: Terms,
  manifest: Manifest,
  price: Price,
  quote: OrderQuote,
): ServiceRequest {
  const { dailyLimit, deposit } = serviceMoney(terms, quote);
  const snapshots = {
    every: Number(terms.snapshotSeconds),
    vault_indexer: orNull(terms.vaultIndexer),
    vault_deposit: orNull(terms.vaultDeposit),
  };
  return {
    manifest,
    replicas: terms.replicas.trim(),
    region: orNull(terms.region),
    duration: quote.duration_seconds,
    max_rate: price.max_rate,
    daily_limit: dailyLimit,
    deposit,
    snapshots: terms.snapshotSeconds ? snapshots : null,
    no_wait: true,
  };
}
