// What the market's list says of a provider.
import type { Listing } from "./types";

/** The registry does not know that a provider is down, so its own answer counts too. */
export function takesOrders(provider: Listing): boolean {
  return provider.state === "open" && provider.offer_error === null;
}

/** By its own answer; 0 without one. */
export function freeCores({ offer }: Listing): number {
  return (offer?.free.cpu_millicores ?? 0) / 1_000;
}
