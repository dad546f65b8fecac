// One provider as a tenant sees it: its machines, its record, its checks and its bids.
import { Badge } from "../badge";
import { PriceChart } from "../chart";
import { bytes, counted, date, dollars, scaled, span } from "../format";
import { gpusOf } from "../gpus";
import { useLoaded } from "../load";
import { freeCores } from "../providers";
import { Pending, PendingPage } from "../states";
import type { BidHistory, GpuCheck, Listing, ProviderCheck, ProviderDetails, TierStanding } from "../types";
import { Fact, Figure, Message, Problem, Table } from "../ui";

const REFRESH_MS = 30_000;
const MIB = 2 ** 20;

export function ProviderPage({ provider }: { provider: number }) {
  const { data, failure } = useLoaded<ProviderDetails>(`providers/${provider}`, REFRESH_MS);
  if (!data) return <PendingPage title={`Provider ${provider}`} failure={failure} />;
  const { listing } = data;
  return (
    <>
      <h1>
        Provider {provider} <ProviderBadges provider={listing} />
      </h1>
      <p>
        In the region {listing.region}. <a href="#/market">All providers</a>
      </p>
      <Problem failure={failure} />
      {listing.offer_error && (
        <p class="notice urgent">
          It does not answer from here. <Message text={listing.offer_error} />
        </p>
      )}
      <Record details={data} />
      <h2>Machines</h2>
      <Machines details={data} />
      <Checks provider={provider} />
      <Bids provider={provider} />
    </>
  );
}

export function ProviderBadges({ provider: { state, verified, offer_error } }: { provider: Listing }) {
  return (
    <>
      {state !== "open" && <Badge state={state} />} {verified && <Badge state="verified" />}{" "}
      {offer_error !== null && <Badge state="no answer" />}
    </>
  );
}

function Record({ details: { listing, ratings } }: { details: ProviderDetails }) {
  const era = useLoaded<TierStanding>(`tiers/${listing.provider}`).data?.latest;
  return (
    <div class="figures">
      <Figure title="Uptime" value={era ? `${era.uptime_bp / 100}%` : "–"}>
        {era ? `in era ${era.era}, by Slark's checks` : "no era has recorded it yet"}
      </Figure>
      <Figure title="Rating" value={listing.rating === null ? "–" : `${listing.rating.toFixed(2)} of 5`}>
        from {counted(ratings, "rating")}
      </Figure>
      <Figure title="Trust tier" value={String(listing.trust_tier)}>
        1 is the best of 7
      </Figure>
      <Figure title="Stake" value={`${listing.stake_spon.toLocaleString("en")} SPON`}>
        {listing.slashes === 0 ? "never slashed" : `slashed ${counted(listing.slashes, "time")}`}
      </Figure>
    </div>
  );
}

function Machines({ details: { listing, owner } }: { details: ProviderDetails }) {
  const { offer, cpu_speed, gpu_check } = listing;
  const prices = offer?.dollars_per_hour;
  const each = (price: number | null | undefined) => (price ? `, ${dollars(price)} an hour each` : "");
  return (
    <dl>
      {offer && (
        <>
          <Fact name="Cores">
            {freeCores(listing)} free{each(prices?.core)}
          </Fact>
          <Fact name="Memory">
            {bytes(offer.free.memory_mib * MIB)} free
            {prices && `, ${dollars(prices.memory_gib)} an hour for a GiB`}
          </Fact>
          <Fact name="Disk">{bytes(offer.free.storage_mib * MIB)} free</Fact>
          <Fact name="Sandbox">{offer.sandbox ?? "none beyond containers"}</Fact>
        </>
      )}
      {cpu_speed && <Fact name="Speed of a core">{cpu_speed.percent}% of the reference core</Fact>}
      {gpusOf(listing).map(({ model, free, total, price }) => (
        <Fact key={model} name={`GPU ${model}`}>
          {free} of {total} free{each(price)}
        </Fact>
      ))}
      {gpu_check && <Fact name="Measured GPUs">{describeCheck(gpu_check)}</Fact>}
      <Fact name="Address">{listing.endpoint}</Fact>
      <Fact name="Owner">
        <code>{owner}</code>
      </Fact>
    </dl>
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

function Checks({ provider }: { provider: number }) {
  const { data, failure } = useLoaded<ProviderCheck[]>(`providers/${provider}/checks`, REFRESH_MS);
  const measured = (value: number, unit: string) => (value > 0 ? `${value} ${unit}` : "–");
  return (
    <>
      <h2>Checks</h2>
      {!data && <Pending failure={failure} />}
      {data?.length === 0 && <p class="quiet">Slark operators have not checked it lately.</p>}
      {data && data.length > 0 && (
        <Table label="Checks" head={["Time", "Result", "Lacking", "Answer", "Download", "Upload"]}>
          {data
            .toSorted((a, b) => b.time - a.time)
            .map((check) => (
              <tr key={check.time}>
                <th scope="row">{date(check.time)}</th>
                <td>
                  <Badge state={check.result} />
                </td>
                <td>{check.missing.join(", ") || "–"}</td>
                <td>{measured(check.response_ms, "ms")}</td>
                <td>{measured(check.download_mbps, "Mbit/s")}</td>
                <td>{measured(check.upload_mbps, "Mbit/s")}</td>
              </tr>
            ))}
        </Table>
      )}
    </>
  );
}

function Bids({ provider }: { provider: number }) {
  const { data, failure } = useLoaded<BidHistory>(`providers/${provider}/bids`);
  const hasBids = data && [...data.units, ...data.gpus].some((period) => period.dollars_per_hour);
  return (
    <>
      <h2>Prices over time</h2>
      {!data && <Pending failure={failure} doing="Reading the chain" />}
      {data && !hasBids && <p class="quiet">It has not bid lately.</p>}
      {data && (
        <div class="charts wide">
          <PriceChart title="Its bids for a unit" periods={data.units} />
          <PriceChart title="Its bids for a GPU" periods={data.gpus} />
        </div>
      )}
    </>
  );
}
