// Who offers what, and at which price. The first providers are shown while the others are still being asked.
import { Gpu } from "lucide-preact";
import { useState } from "preact/hooks";
import { Chart, PriceChart } from "../chart";
import { wantedGpu } from "../deployments";
import { bytes, counted, dollars, moment, scaled } from "../format";
import { type GpuOffer, gpuOffers, gpusOf, measuredSpeed, memoryOf, titleOf } from "../gpus";
import { useLoaded } from "../load";
import { freeCores, takesOrders } from "../providers";
import { Pending, PendingPage } from "../states";
import type { FirstProviders, Listing, Market, UsePeriod } from "../types";
import { Fact, Problem, Table, useFirst } from "../ui";
import { applyFilter, Filters, NO_FILTER } from "./market-filter";
import { ProviderBadges } from "./provider";

const REFRESH_MS = 30_000;
const COLUMNS = [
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
];

export function MarketPage() {
  const first = useLoaded<FirstProviders>("market/first");
  const hasFirstAnswer = first.data !== null || first.failure !== null;
  const { data, failure } = useLoaded<Market>(hasFirstAnswer ? "market" : null, REFRESH_MS);
  const providers = data?.providers ?? first.data?.providers;
  if (!providers) return <PendingPage title="Market" failure={failure} doing="Asking the providers" />;
  return (
    <>
      <h1>Market</h1>
      {data ? (
        <Summary providers={providers} />
      ) : (
        <Pending failure={failure} doing={`Asking all ${counted(first.data?.count ?? 0, "provider")}`} />
      )}
      {data && <Problem failure={failure} />}
      {data && <Gpus market={data} />}
      <Providers providers={providers.filter((provider) => provider.state === "open")} />
      {data && <History market={data} />}
    </>
  );
}

function Summary({ providers }: { providers: Listing[] }) {
  const open = providers.filter((provider) => provider.state === "open");
  const answering = open.filter(takesOrders).length;
  const silent = open.length - answering;
  return (
    <p>
      {answering} of {providers.length} providers take orders.{" "}
      {silent > 0 && `${silent} ${silent === 1 ? "does" : "do"} not answer. `}
      <a href="#/deploy">Deploy a container</a>
    </p>
  );
}

function Gpus({ market }: { market: Market }) {
  const offers = gpuOffers(market.providers);
  if (offers.length === 0) return null;
  return (
    <>
      <h2>GPUs</h2>
      <ul class="cards">
        {offers.map((offer) => (
          <GpuCard key={offer.model} offer={offer} market={market} />
        ))}
      </ul>
    </>
  );
}

function GpuCard({ offer: { model, free, total, price }, market }: { offer: GpuOffer; market: Market }) {
  const bids = market.prices[model];
  const speed = measuredSpeed(market.providers, model);
  const choose = () => {
    wantedGpu.value = model;
    location.hash = "#/deploy";
  };
  return (
    <li class="card">
      <strong class="card-title">
        <span class="symbol">
          <Gpu />
        </span>
        {free > 0 ? (
          <button type="button" class="link" onClick={choose}>
            {titleOf(model)}
          </button>
        ) : (
          titleOf(model)
        )}
      </strong>
      <dl>
        <Fact name="Memory">{memoryOf(model) ?? "not stated"}</Fact>
        <Fact name="Free">
          {free} of {total}
        </Fact>
        <Fact name="Speed">{speed ? `${scaled(speed)} products/s` : "not measured yet"}</Fact>
        {bids && <Fact name="Median bid">{dollars(bids.median)}</Fact>}
      </dl>
      <div class="card-end">
        {price === null ? (
          <span class="quiet">No published price</span>
        ) : (
          <span>
            From <strong>{dollars(price)}</strong> an hour
          </span>
        )}
      </div>
    </li>
  );
}

function Providers({ providers }: { providers: Listing[] }) {
  const [filter, setFilter] = useState(NO_FILTER);
  const fitting = applyFilter(providers, filter);
  const { shown, more } = useFirst(fitting);
  return (
    <>
      <h2>Providers</h2>
      <Filters providers={providers} filter={filter} onChange={setFilter} />
      <p class="quiet" role="status">
        {shown.length === 0
          ? "No provider fits."
          : `${shown.length} shown. Prices are for an hour. A provider adds its gas to each lease.`}
      </p>
      {shown.length > 0 && (
        <Table label="Providers" head={COLUMNS}>
          {shown.map((provider) => (
            <ProviderRow key={provider.provider} provider={provider} />
          ))}
        </Table>
      )}
      {more}
      <p class="quiet">
        Verified: Slark operators have checked the provider's hardware. Trust tier 1 is the best of 7.
      </p>
    </>
  );
}

function ProviderRow({ provider }: { provider: Listing }) {
  const prices = provider.offer?.dollars_per_hour;
  const gpus = gpusOf(provider);
  return (
    <tr>
      <th scope="row">
        <a href={`#/market/providers/${provider.provider}`}>Provider {provider.provider}</a>{" "}
        <ProviderBadges provider={provider} />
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
        {provider.gpu_check?.result === "wrong" && <div class="mark failed">Wrong cards or proofs</div>}
      </td>
      <td>{provider.trust_tier}</td>
      <td>{provider.rating?.toFixed(2) ?? "–"}</td>
    </tr>
  );
}

function History({ market }: { market: Market }) {
  const { data, failure } = useLoaded<UsePeriod[]>("market/use");
  if (!failure && !data?.length && !market.price_history.some((period) => period.dollars_per_hour))
    return null;
  return (
    <>
      <h2>Over time</h2>
      <Problem failure={failure} />
      <div class="charts wide">
        {data && data.length > 0 && <UseChart periods={data} />}
        <PriceChart title={`Bids for ${market.unit}`} periods={market.price_history} />
      </div>
    </>
  );
}

function UseChart({ periods }: { periods: UsePeriod[] }) {
  const series = [{ name: "Leases", values: periods.map((period) => period.leases) }];
  const gpus = periods.map((period) => period.gpus);
  if (gpus.some(Boolean)) series.push({ name: "GPUs", values: gpus });
  const labels = periods.map((period) => moment(period.since));
  const caption = `${counted(periods.at(-1)?.leases ?? 0, "lease")} ran in the latest period.`;
  return (
    <figure>
      <h3>Leases that run</h3>
      <Chart
        summary={`Leases that run. ${caption}`}
        plot={{ kind: "line", labels, series, format: String, hasWholeValues: true }}
      />
      <figcaption class="quiet">{caption}</figcaption>
    </figure>
  );
}
