// One service: its replicas, its money and its log, and what can be done with it.
import { useState } from "preact/hooks";
import { usesKey } from "../api";
import { Badge } from "../badge";
import { loginOf } from "../deployments";
import { TextField } from "../fields";
import { Findings, needsAttention } from "../findings";
import { amount, date, dollars, rounded, roundedDown, span } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsKey, PendingPage } from "../states";
import type { Failure, Info, ReplicaLine, Service, ServiceReplica, SnapshotStatus } from "../types";
import { ActionButton, Figure, Message, Problem, Table, Title } from "../ui";
import { LoginDetails } from "./login";
import { replicaRange, WHY_KEY } from "./services";

const REFRESH_MS = 3_000;
const LOG_REFRESH_MS = 10_000;
const LINES_PER_REPLICA = 100;

export function ServicePage({ name, info }: { name: string; info: Info }) {
  const { data, failure, reload } = useLoaded<Service>(usesKey.value ? `services/${name}` : null, REFRESH_MS);
  if (!usesKey.value) {
    return (
      <>
        <h1>Service {name}</h1>
        <NeedsKey why={WHY_KEY} />
      </>
    );
  }
  if (!data) return <PendingPage title={`Service ${name}`} failure={failure} />;
  const run = (action: string, more: object = {}) => start(info, { action, name, ...more }, reload);
  const hasEnded = data.state === "ended";
  const troubles = (data.findings ?? []).filter(needsAttention);
  const isStateTrouble = troubles.some((finding) => finding.name === `service:${name}:${data.state}`);
  const vaultNote = data.snapshots
    ? ` Its snapshots stay in the vault ${data.snapshots.vault}, which goes on billing.`
    : "";
  return (
    <>
      <Title
        name={
          <>
            Service {name} <Badge state={data.state} />
          </>
        }
      >
        {(!hasEnded || troubles.length > 0) && (
          <ActionButton
            label="End the service"
            confirm={`End the service ${name}? Its replicas are closed, and the rest of its money returns to you.${vaultNote}`}
            run={() => run("end_service")}
          />
        )}
      </Title>
      {!isStateTrouble && (
        <p class="quiet">
          <Message text={data.message} />
        </p>
      )}
      <Problem failure={failure} />
      <Findings findings={troubles} />
      {!hasEnded && (
        <>
          <LoginDetails of={name} login={loginOf(info, name)} url={data.url ?? undefined} />
          <Figures service={data} />
          <h2>Replicas</h2>
          <Scale service={data} scale={(replicas) => run("scale_service", { replicas })} />
          <Replicas replicas={data.replicas} token={data.funds?.token ?? ""} />
          {data.snapshots && <SnapshotFacts snapshots={data.snapshots} />}
          {data.replicas.length > 0 && <ServiceLog name={name} />}
        </>
      )}
    </>
  );
}

function describeGas({ ether, gas_tokens, is_gas_sponsored }: NonNullable<Service["funds"]>): string {
  if (is_gas_sponsored) return "a sponsor pays the gas";
  const parts = [];
  if (Number(ether) > 0 || !gas_tokens) parts.push(`${ether} ether`);
  if (gas_tokens && (Number(gas_tokens.amount) > 0 || parts.length === 0)) {
    parts.push(`${roundedDown(Number(gas_tokens.amount))} ${gas_tokens.token}`);
  }
  return `and ${parts.join(" and ")} for gas`;
}

function Figures({ service }: { service: Service }) {
  const { serving, wanted, funds, daily_cost } = service;
  return (
    <div class="figures">
      <Figure title="Serving" value={wanted === null ? String(serving) : `${serving} of ${wanted}`}>
        replicas
      </Figure>
      {daily_cost && (
        <Figure title="Cost of a day" value={dollars(Number(daily_cost.total_dollars))}>
          with fees, and {dollars(Number(daily_cost.gas_dollars))} for gas
        </Figure>
      )}
      {funds && (
        <>
          <Figure title="Money left" value={`${roundedDown(Number(funds.free))} ${funds.token}`}>
            {describeGas(funds)}
          </Figure>
          <Figure title="Daily limit" value={`${amount(funds.daily_limit)} ${funds.token}`}>
            of which {rounded(Number(funds.used))} are used
          </Figure>
        </>
      )}
    </div>
  );
}

function Scale({
  service,
  scale,
}: {
  service: Service;
  scale: (replicas: string) => Promise<Failure | null>;
}) {
  const [typed, setTyped] = useState<string | null>(null);
  const present = replicaRange(service);
  const replicas = (typed ?? present).trim();
  return (
    <div class="row">
      <TextField label="Replicas" help="2, or 0-4 by load" value={typed ?? present} onChange={setTyped} />
      <ActionButton label="Scale" disabled={!replicas || replicas === present} run={() => scale(replicas)} />
    </div>
  );
}

function Replicas({ replicas, token }: { replicas: ServiceReplica[]; token: string }) {
  if (replicas.length === 0) return null;
  return (
    <Table label="Replicas" head={["Lease", "State", "Provider", "Price an hour", "Paid for", "Problem"]}>
      {replicas.map(({ lease, state, provider, rate_per_hour, seconds_left, problem }) => (
        <tr key={lease}>
          <th scope="row">{lease}</th>
          <td>
            <Badge state={state} />
          </td>
          <td>{provider ? <a href={`#/market/providers/${provider}`}>Provider {provider}</a> : "–"}</td>
          <td>{rate_per_hour ? `${amount(rate_per_hour)} ${token}` : "–"}</td>
          <td>{seconds_left ? span(seconds_left) : "–"}</td>
          <td class="name">{problem ?? "–"}</td>
        </tr>
      ))}
    </Table>
  );
}

function SnapshotFacts({ snapshots }: { snapshots: SnapshotStatus }) {
  const { every_secs, latest, taken_at, vault, failure } = snapshots;
  return (
    <>
      <h2>Snapshots</h2>
      {failure && (
        <p class="notice bad">
          <Message text={failure} />
        </p>
      )}
      <p>
        Every {span(every_secs)}, one goes into the vault <code>{vault}</code>.{" "}
        {latest && taken_at ? `The latest is ${latest}, of ${date(taken_at)}.` : "There is none yet."}
      </p>
    </>
  );
}

function ServiceLog({ name }: { name: string }) {
  const path = `services/${name}/logs?tail=${LINES_PER_REPLICA}`;
  const { data, failure } = useLoaded<ReplicaLine[]>(path, LOG_REFRESH_MS);
  const lines = (data ?? []).toSorted((a, b) => a.at_ms - b.at_ms);
  const text = lines.map((line) => `lease ${line.lease} | ${line.text}`).join("\n");
  return (
    <section aria-label="Log">
      <h2>Log</h2>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reachable with the keyboard. */}
      <pre role="log" tabIndex={0} aria-label="Lines">
        {text || (failure?.message ?? "Nothing was written yet.")}
      </pre>
    </section>
  );
}
