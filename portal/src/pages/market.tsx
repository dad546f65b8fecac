// Who offers what, and at which price.
import { Gpu } from "lucide-preact";
import { useState } from "preact/hooks";
import { Badge } from "../badge";
import { PriceChart } from "../chart";
import { bytes, dollars, scaled, span } from "../format";
import { gpuOffers, gpusOf } from "../gpus";
import { useLoaded } from "../load";
import { freeCores, takesOrders } from "../providers";
import { PendingPage } from "../states";
import type { GpuCheck, Listing, Market } from "../types";
import { Problem, Table } from "../ui";
import { applyFilter, Filters, NO_FILTER } from "./market-filter";

export function MarketPage() {
  const { data, failure } = useLoaded<Market>("market", 30_000);
  const [filter, setFilter] = useState(NO_FILTER);
  if (!data) return <PendingPage title="Market" failure={failure} doing="Asking the providers" />;
  const open = data.providers.filter((provider) => provider.state === "open");
  const answering = open.filter(takesOrders).length;
  const silent = open.length - answering;
  const shown = applyFilter(open, filter);
  return (
    <>
      <h1>Market</h1>
      <p>
        {answering} of {data.providers.length} providers take orders.{" "}
        {silent > 0 && `${silent} ${silent === 1 ? "does" : "do"} not answer. `}
        <a href="#/deploy">Deploy a container</a>
      </p>
      <Problem failure={failure} />
      <Gpus market={data} />
      <h2>Providers</h2>
      <Filters providers={open} filter={filter} onChange={setFilter} />
      <p class="quiet" role="status">
        {shown.length === 0 ? "No provider fits." : `${shown.length} shown. Prices are for an hour.`}
      </p>
      {shown.length > 0 && (
        <Table
          label="Providers"
          head={[
            "Provider",
            "Region",
            "Core",
            "GiB of memory",
            "Free cores",
            "Free memory",
            "Core speed",
            "Free GPUs",
            "Trust tier",
            "Rating",
          ]}
        >
          {shown.map((provider) => (
            <ProviderRow key={provider.provider} provider={provider} />
          ))}
        </Table>
      )}
      <p class="quiet">
        Verified: Slark operators have checked the provider's hardware. Trust tier 1 is the best of 7.
      </p>
      <PriceChart periods={data.price_history} unit={data.unit} />
    </>
  );
}

function Gpus({ market }: { market: Market }) {
  const offers = gpuOffers(market.providers);
  if (offers.length === 0) return null;
  return (
    <>
      <h2>GPUs</h2>
      <ul class="cards">
        {offers.map(({ model, free, total, price }) => {
          const bids = market.prices[model];
          return (
            <li class="card" key={model}>
              <strong class="card-title">
                <span class="symbol">
                  <Gpu />
                </span>
                {model}
              </strong>
              <span>{price === null ? "No published price" : `From ${dollars(price)} an hour`}</span>
              <small class="quiet">
                {free} of {total} free{bids && `; median of recent bids ${dollars(bids.median)}`}
              </small>
            </li>
          );
        })}
      </ul>
    </>
  );
}

function ProviderRow({ provider }: { provider: Listing }) {
  const prices = provider.offer?.dollars_per_hour;
  const gpus = gpusOf(provider);
  return (
    <tr>
      <th scope="row">
        Provider {provider.provider} {provider.verified && <Badge state="verified" />}{" "}
        {provider.offer_error !== null && <Badge state="no answer" />}
      </th>
      <td>{provider.region}</td>
      <td>{prices ? dollars(prices.core) : "–"}</td>
      <td>{prices ? dollars(prices.memory_gib) : "–"}</td>
      <td>{provider.offer ? freeCores(provider) : "–"}</td>
      <td>{provider.offer ? bytes(provider.offer.free.memory_mib * 2 ** 20) : "–"}</td>
      <td title="In percent of the reference core">
        {provider.cpu_speed ? `${provider.cpu_speed.percent}%` : "–"}
      </td>
      <td>
        {gpus.length === 0 && "–"}
        {gpus.map(({ model, free, total, price }) => (
          <div key={model}>
            {free}/{total} {model}
            {price !== null && `, ${dollars(price)}`}
          </div>
        ))}
        {provider.gpu_check && <div class="quiet">{describeCheck(provider.gpu_check)}</div>}
      </td>
      <td>{provider.trust_tier}</td>
      <td>{provider.rating?.toFixed(2) ?? "–"}</td>
    </tr>
  );
}

/** What Slark operators have measured of the slowest card. */
function describeCheck({ result, age_seconds, speed }: GpuCheck): string {
  if (!speed) {
    return `${result === "wrong" ? "Wrong cards or proofs" : "Not measured"} ${span(age_seconds)} ago`;
  }
  const compared =
    speed.products_percent === null
      ? "the model has no median yet"
      : `${speed.products_percent}% and ${speed.steps_percent}% of the model's median`;
  const speeds = `${scaled(speed.products_per_second)} products/s, ${scaled(speed.steps_per_second)} steps/s`;
  return `${speeds} (${compared}), ${span(speed.age_seconds)} ago`;
}
