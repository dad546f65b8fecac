// Who offers what, and at which price.
import { PriceChart } from "../chart";
import { dollars, scaled, span } from "../format";
import { useLoaded } from "../load";
import type { GpuCheck, Listing, Market } from "../types";
import { Problem, Table } from "../ui";

export function MarketPage() {
  const { data, failure } = useLoaded<Market>("market", 30_000);
  if (!data) {
    return (
      <>
        <h1>Market</h1>
        {failure ? <Problem failure={failure} /> : <p class="quiet">Asking the providers…</p>}
      </>
    );
  }
  const open = data.providers.filter((provider) => provider.state === "open");
  return (
    <>
      <h1>Market</h1>
      <p>
        {open.length} of {data.providers.length} providers take orders.{" "}
        <a href="#/deploy">Deploy a container</a>
      </p>
      <Problem failure={failure} />
      <PriceChart periods={data.price_history} unit={data.unit} />
      <Table
        label="Providers"
        head={[
          "Provider",
          "Region",
          "Free units",
          "Core speed",
          "Free GPUs",
          "Trust tier",
          "Rating",
          "Core an hour",
          "GiB of memory an hour",
        ]}
      >
        {open.map((provider) => (
          <ProviderRow key={provider.provider} provider={provider} />
        ))}
      </Table>
    </>
  );
}

function ProviderRow({ provider }: { provider: Listing }) {
  const prices = provider.offer?.dollars_per_hour;
  const gpus = provider.offer?.gpus.map((gpu) => `${gpu.free}/${gpu.total} ${gpu.model}`).join(", ");
  return (
    <tr>
      <th scope="row">{provider.provider}</th>
      <td>{provider.region}</td>
      <td>
        <meter value={provider.free_units} max={provider.total_units} aria-label="free units" />{" "}
        {provider.free_units}/{provider.total_units}
      </td>
      <td title="In percent of the reference core">
        {provider.cpu_speed ? `${provider.cpu_speed.percent}%` : "–"}
      </td>
      <td>
        {gpus || "–"}
        {provider.gpu_check && <div class="quiet">{describeCheck(provider.gpu_check)}</div>}
      </td>
      <td>{provider.trust_tier}</td>
      <td>{provider.rating?.toFixed(2) ?? "–"}</td>
      <td>{prices ? dollars(prices.core) : "–"}</td>
      <td>{prices ? dollars(prices.memory_gib) : "–"}</td>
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
