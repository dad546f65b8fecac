// Which providers the market shows, and in which order.

import { gpuOffers, gpusOf } from "../gpus";
import { freeCores } from "../providers";
import type { Listing } from "../types";

export const NO_FILTER = { region: "", gpu: "", cores: "", order: "Number", isVerified: false };
type Filter = typeof NO_FILTER;

const LAST = Number.MAX_VALUE;

function freeGpus(provider: Listing, model: string) {
  return gpusOf(provider).filter((gpu) => gpu.free > 0 && ["", "any", gpu.model].includes(model));
}

/** The lowest value comes first. */
const ORDERS: Record<string, (provider: Listing, filter: Filter) => number> = {
  Number: (provider) => provider.provider,
  "Price of a core": (provider) => provider.offer?.dollars_per_hour?.core ?? LAST,
  "Price of a GPU": (provider, { gpu }) =>
    Math.min(LAST, ...freeGpus(provider, gpu).map((one) => one.price ?? LAST)),
  "Free cores": (provider) => -freeCores(provider),
  "Trust tier": (provider) => provider.trust_tier,
  Rating: (provider) => -(provider.rating ?? -1),
};

export function applyFilter(providers: Listing[], filter: Filter): Listing[] {
  const fits = (provider: Listing) =>
    (!filter.region || provider.region === filter.region) &&
    (!filter.gpu || freeGpus(provider, filter.gpu).length > 0) &&
    freeCores(provider) >= Number(filter.cores) &&
    (!filter.isVerified || provider.verified);
  const rank = (provider: Listing) => ORDERS[filter.order]?.(provider, filter) ?? 0;
  return providers.filter(fits).sort((a, b) => rank(a) - rank(b));
}

export function Filters(properties: {
  providers: Listing[];
  filter: Filter;
  onChange: (filter: Filter) => void;
}) {
  const { providers, filter, onChange } = properties;
  const field = (name: "region" | "gpu" | "cores" | "order") => ({
    value: filter[name],
    onInput: (event: { currentTarget: { value: string } }) =>
      onChange({ ...filter, [name]: event.currentTarget.value }),
  });
  const options = (names: string[]) => [...new Set(names)].map((name) => <option key={name}>{name}</option>);
  return (
    <>
      <div class="fields">
        <label>
          Region
          <select class="select" {...field("region")}>
            <option value="">all</option>
            {options(providers.map((provider) => provider.region).sort())}
          </select>
        </label>
        <label>
          Free GPU
          <select class="select" {...field("gpu")}>
            <option value="">not needed</option>
            <option value="any">any model</option>
            {options(gpuOffers(providers).map((gpu) => gpu.model))}
          </select>
        </label>
        <label>
          Least free cores
          <input class="input" type="number" min={0} {...field("cores")} />
        </label>
        <label>
          Sort by
          <select class="select" {...field("order")}>
            {options(Object.keys(ORDERS))}
          </select>
        </label>
      </div>
      <label>
        <input
          type="checkbox"
          checked={filter.isVerified}
          onChange={() => onChange({ ...filter, isVerified: !filter.isVerified })}
        />{" "}
        verified ones only
      </label>
    </>
  );
}
