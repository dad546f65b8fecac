// One lease: what it runs and where, what it costs, and its log.
import { account, usesKey } from "../api";
import { Badge } from "../badge";
import { loginOf } from "../deployments";
import { Findings } from "../findings";
import { amount, counted, date, span, words } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type {
  HealthFinding,
  Info,
  LeaseDetails,
  LeaseEvent,
  LeaseFacts,
  OrderDetails,
  ServiceStatus,
  ShownLease,
} from "../types";
import { ActionButton, Fact, Figure, Problem, Table, Title, WebLink } from "../ui";
import { Extend, LeaseButtons, Rating, type Run } from "./lease-actions";
import { Log } from "./lease-log";
import { LoginDetails } from "./login";
import { Shell } from "./shell";
import { Usage } from "./usage";

const REFRESH_MS = 10_000;
const MAX_EVENTS = 50;

export function LeasePage({ lease, info }: { lease: number; info: Info }) {
  const { data, failure, reload } = useLoaded<ShownLease>(
    account.value ? `leases/${lease}` : null,
    REFRESH_MS,
  );
  if (!account.value) return <NeedsWallet title={`Lease ${lease}`} what="a lease that it pays" />;
  if (!data) return <PendingPage title={`Lease ${lease}`} failure={failure} />;
  const run: Run = (action, choices = {}) => start(info, { action, lease, ...choices }, reload);
  const cancel = () => start(info, { action: "cancel", order: lease }, reload);
  return (
    <>
      <Problem failure={failure} />
      {"services" in data ? (
        <Lease info={info} status={data} findings={data.findings} run={run} />
      ) : (
        <Order status={data} cancel={cancel} />
      )}
    </>
  );
}

/** An order that has no lease. */
function Order({ status, cancel }: { status: OrderDetails; cancel: () => ReturnType<Run> }) {
  const { order, state, bids, max_rate_per_hour } = status;
  const name = (
    <>
      Order {order} <Badge state={state} />
    </>
  );
  return (
    <>
      <Title name={name}>{state === "open" && <ActionButton label="Cancel the order" run={cancel} />}</Title>
      <dl>
        <Fact name="Bids">{counted(bids, "bid")}</Fact>
        <Fact name="Highest price">{amount(max_rate_per_hour)} an hour</Fact>
      </dl>
    </>
  );
}

type LeaseProps = { info: Info; status: LeaseDetails; findings: HealthFinding[]; run: Run };

function Lease({ info, status, findings, run }: LeaseProps) {
  const { lease, state, provider_error } = status;
  const services = status.services ?? [];
  // The facts change with the manifest.
  const facts = useLoaded<LeaseFacts>(`leases/${lease}/facts?manifest=${status.manifest_hash}`).data;
  const isLive = state !== "closed";
  // The contract takes no rating of a shorter lease.
  const hasRunAnHour = Number(status.spent) >= Number(status.rate_per_hour);
  const name = (
    <>
      Lease {lease} {facts?.name && <span class="quiet">{facts.name}</span>} <Badge state={state} />
    </>
  );
  return (
    <>
      <Title name={name}>{isLive && <LeaseButtons lease={lease} facts={facts} run={run} />}</Title>
      {/* The provider's error stands below, with the button that may mend it. */}
      <Findings findings={findings.filter((finding) => finding.kind !== "provider")} />
      <Notices status={status} run={run} />
      {isLive && <LoginDetails of={lease} login={loginOf(info, lease)} url={status.urls[0]} />}
      <Figures status={status} />
      {isLive && facts && <Extend hourWithFee={Number(facts.hour_with_fee)} token={status.token} run={run} />}
      <Facts status={status} facts={facts} />
      {!isLive && hasRunAnHour && <Rating provider={status.provider} run={run} />}
      <Problem failure={provider_error} />
      {provider_error && isLive && !usesKey.value && (
        <ActionButton label="Sign to reach the provider" primary run={() => run("connect")} />
      )}
      {!provider_error && (
        <>
          {isLive && <Containers services={services} />}
          {isLive && <Usage lease={lease} />}
          <Log lease={lease} isLive={isLive} />
          <Events lease={lease} />
          {isLive && <Shell lease={lease} services={services.map((service) => service.name)} />}
        </>
      )}
    </>
  );
}

function Notices({ status, run }: { status: LeaseDetails; run: Run }) {
  const { lease, paused_reason, volumes_kept_until } = status;
  return (
    <>
      {paused_reason && <p class="quiet">The reason for the pause: {words(paused_reason)}.</p>}
      {volumes_kept_until && (
        <div class="notice">
          <p>
            Until {date(volumes_kept_until)}, <code>iono cp</code> reads its persistent volumes.
          </p>
          <ActionButton
            label="Delete them now"
            confirm={`Delete the volumes of lease ${lease}?`}
            run={() => run("close")}
          />
        </div>
      )}
    </>
  );
}

function Figures({ status }: { status: LeaseDetails }) {
  const { token, state, cost, match_fee, spent_at_end, seconds_left, ends_at } = status;
  const isLive = state !== "closed";
  return (
    <div class="figures">
      <Figure title="Price of an hour" value={`${amount(status.rate_per_hour)} ${token}`}>
        before fees
      </Figure>
      {cost && (
        <Figure title={isLive ? "Cost so far" : "Cost"} value={`${amount(cost)} ${token}`}>
          with a match fee of {amount(match_fee)}
        </Figure>
      )}
      {isLive && spent_at_end && (
        <Figure title="Cost until its end" value={`${amount(spent_at_end)} ${token}`}>
          and the match fee
        </Figure>
      )}
      {isLive && seconds_left !== null && (
        <Figure title="Left" value={span(seconds_left)}>
          {ends_at && `until ${date(ends_at)}`}
        </Figure>
      )}
    </div>
  );
}

function Facts({ status, facts }: { status: LeaseDetails; facts: LeaseFacts | null }) {
  const { provider, close_reason, state } = status;
  const urls = state === "closed" ? [] : status.urls;
  return (
    <dl>
      {close_reason && <Fact name="Why it has ended">{words(close_reason)}</Fact>}
      {facts && facts.images.length > 0 && <Fact name="Image">{facts.images.join(", ")}</Fact>}
      <Fact name="Provider">
        <a href={`#/market/providers/${provider}`}>Provider {provider}</a>{" "}
        <span class="quiet">at {status.endpoint}</span>
      </Fact>
      {facts && <Fact name="Region">{facts.region}</Fact>}
      {urls.map((url) => (
        <Fact key={url} name="URL">
          <WebLink url={url} />
        </Fact>
      ))}
    </dl>
  );
}

function Containers({ services }: { services: ServiceStatus[] }) {
  if (services.length === 0) return null;
  return (
    <Table label="Containers" head={["Container", "Ready", "Restarts", "Problem"]}>
      {services.map((service) => (
        <tr key={service.name}>
          <th scope="row">{service.name}</th>
          <td>
            {service.ready}/{service.desired}
          </td>
          <td>{service.restarts}</td>
          <td class="name">{service.problem?.message ?? "–"}</td>
        </tr>
      ))}
    </Table>
  );
}

function Events({ lease }: { lease: number }) {
  const { data } = useLoaded<LeaseEvent[]>(`leases/${lease}/events`, REFRESH_MS);
  if (!data || data.length === 0) return null;
  return (
    <details>
      <summary>What happened</summary>
      <Table label="What happened" head={["Time", "Container", "Event"]}>
        {data.slice(-MAX_EVENTS).map((event) => (
          <tr key={event.sequence}>
            <td>{new Date(event.at_ms).toLocaleTimeString("en")}</td>
            <td>{event.service ?? "–"}</td>
            <td>{event.message}</td>
          </tr>
        ))}
      </Table>
    </details>
  );
}
