// The GPUs that providers offer.
import { takesOrders } from "./providers";
import type { Listing } from "./types";

/** `price`: of one card in dollars an hour, if it is published. */
export type GpuOffer = { model: string; free: number; total: number; price: number | null };

/** By the provider's own answer, or else by the registry. The model is empty if it is not known. */
export function gpusOf({ offer, gpu_model, free_gpus, gpus }: Listing): GpuOffer[] {
  if (!offer) return gpus > 0 ? [{ model: gpu_model, free: free_gpus, total: gpus, price: null }] : [];
  return offer.gpus.map((gpu) => ({ ...gpu, price: priceOf(gpu.model, offer.dollars_per_hour?.gpus ?? {}) }));
}

/** A line for `h100` or `h100-80gi` also holds for `h100-sxm-80gi`. The most specific line counts. */
function priceOf(model: string, list: Record<string, number>): number | null {
  const parts = model.split("-");
  const fits = (line: string) => {
    const [name, ...more] = line.split("-");
    return name === parts[0] && more.every((part) => parts.includes(part));
  };
  const [line] = Object.keys(list)
    .filter(fits)
    .sort((a, b) => b.length - a.length);
  return line === undefined ? null : (list[line] ?? null);
}

/** Each model of the providers that take orders, with its lowest price. */
export function gpuOffers(providers: Listing[]): GpuOffer[] {
  const all = providers.filter(takesOrders).flatMap(gpusOf);
  const models = [...new Set(all.map((gpu) => gpu.model))].filter(Boolean).sort();
  return models.map((model) => {
    const same = all.filter((gpu) => gpu.model === model);
    const free = same.filter((gpu) => gpu.free > 0);
    const prices = (free.length > 0 ? free : same).flatMap((gpu) => gpu.price ?? []);
    const sum = (count: "free" | "total") => same.reduce((sum, gpu) => sum + gpu[count], 0);
    return {
      model,
      free: sum("free"),
      total: sum("total"),
      price: prices.length > 0 ? Math.min(...prices) : null,
    };
  });
}

/** The memory of one card, which a full name such as `h100-sxm-80gi` tells. */
export function memoryOf(model: string): string | null {
  const gib = /-(\d+)gi$/.exec(model)?.[1];
  return gib ? `${gib} GiB` : null;
}

/** The name as vendors write it: `h100-sxm-80gi` becomes `H100 SXM`. */
export function titleOf(model: string): string {
  return model
    .replace(/-\d+gi$/, "")
    .replaceAll("-", " ")
    .toUpperCase();
}

/** The median of what Slark operators have measured at the providers that have only this model, in products a second. */
export function measuredSpeed(providers: Listing[], model: string): number | null {
  const withModel = providers.filter((provider) => gpusOf(provider).every((gpu) => gpu.model === model));
  const speeds = withModel.flatMap((provider) => provider.gpu_check?.speed?.products_per_second ?? []);
  return speeds.toSorted((a, b) => a - b)[Math.floor(speeds.length / 2)] ?? null;
}
