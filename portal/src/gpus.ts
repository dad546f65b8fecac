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
