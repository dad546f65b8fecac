// One lease: its state, its services, its log, and what can be done with it.

import { account } from "../api";
import { Badge } from "../badge";
import { loginOf } from "../deployments";
import { amount, span } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type { Failure, Info, LeaseEvent, LeaseSummary, Status } from "../types";
import { ActionButton, Problem, Table } from "../ui";
import { Log } from "./lease-log";
import { LoginDetails } from "./login";
import { Shell } from "./shell";
import { Usage } from "./usage";

const MAX_EVENTS = 50;
const NOT_OWN: Failure = { code: "not_found", message: "This account has no such lease." };

export function LeasePage({ lease, info }: { lease: number; info: Info }) {
  const { data: all, failure, reload } = useLoaded<LeaseSummary[]>(account.value ? "leases" : null, 10_000);
  const { data: answer, reload: reloadStatus } = useLoaded<Status>(
    account.value ? `leases/${lease}` : null,
    10_000,
  );
  if (!account.value) return <NeedsWallet title={`Lease ${lease}`} what="a lease that it pays" />;
  const found = all?.find((one) => one.order === lease);
  if (!found) return <PendingPage title={`Lease ${lease}`} failure={all ? NOT_OWN : failure} />;
  const run = (action: string, more: object = {}) =>
    start(info, { action, lease, ...more }, () => {
      reload();
      reloadStatus();
    });
  const status = answer && "services" in answer ? answer : null;
  const isLive = found.lease !== null && found.state !== "closed";
  const login = loginOf(info, lease);
  return (
    <>
      <h1>
        Lease {lease} {found.name && <span class="quiet">{found.name}</span>} <Badge state={found.state} />
      </h1>
      <Problem failure={failure} />
      {found.warning && found.seconds_left !== null && (
        <p class="notice urgent">
          This lease ends in {span(found.seconds_left)}. Extend it to keep it running and to keep its data.
        </p>
      )}
      {status?.volumes_kept_until && (
        <div class="notice">
          <p>
            Until {new Date(status.volumes_kept_until * 1_000).toLocaleString("en")}, <code>iono cp</code>{" "}
            reads its persistent volumes.
          </p>
          <ActionButton
            label="Delete them now"
            confirm={`Delete the volumes of lease ${lease}?`}
            run={() => run("close")}
          />
        </div>
      )}
      {isLive && login && <LoginDetails lease={lease} login={login} url={status?.urls[0]} />}
      <dl>
        {found.close_reason && (
          <>
            <dt>Why it has ended</dt>
            <dd>{found.close_reason}</dd>
          </>
        )}
        {status && (
          <>
            <dt>Provider</dt>
            <dd>
              {status.provider} <span class="quiet">at {status.endpoint}</span>
            </dd>
          </>
        )}
        <dt>Price</dt>
        <dd>
          {amount(found.rate_per_hour)} {found.token} an hour
        </dd>
        {status?.cost && (
          <>
            <dt>Cost so far</dt>
            <dd>
              <meter
                value={Number(status.spent)}
                max={Number(status.spent_at_end)}
                aria-label="part of the whole price"
              />{" "}
              {amount(status.cost)} {found.token}, of which {amount(status.match_fee)} is the match fee
            </dd>
            <dt>Cost until its end</dt>
            <dd>
              {amount(status.spent_at_end ?? "")} {found.token} and the match fee
            </dd>
          </>
        )}
        {found.seconds_left !== null && (
          <>
            <dt>Left</dt>
            <dd>{span(found.seconds_left)}</dd>
          </>
        )}
        {status?.urls?.map((url) => (
          <>
            <dt>URL</dt>
            <dd>
              <a href={url}>{url}</a>
            </dd>
          </>
        ))}
      </dl>
      {isLive && (
        <div class="row">
          <ActionButton label="Extend by a day" run={() => run("extend", { duration: 86_400 })} />
          <ActionButton label="Restart" run={() => run("restart")} />
          <a class="btn" href={`#/leases/${lease}/update`}>
            Change its manifest
          </a>
          <ActionButton
            label="Close"
            confirm={`End lease ${lease}? Its data is deleted. What was not used returns to your escrow account.`}
            run={() => run("close")}
          />
        </div>
      )}
      {status?.provider_error ? (
        <>
          <Problem failure={status.provider_error} />
          {isLive && <ActionButton label="Sign to reach the provider" primary run={() => run("connect")} />}
        </>
      ) : (
        status?.services && (
          <>
            <Table label="Services" head={["Service", "Ready", "Restarts", "Problem"]}>
              {status.services.map((service) => (
                <tr key={service.name}>
                  <th scope="row">{service.name}</th>
                  <td>
                    {service.ready}/{service.desired}
                  </td>
                  <td>{service.restarts}</td>
                  <td>{service.problem?.message ?? "–"}</td>
                </tr>
              ))}
            </Table>
            {isLive && <Usage lease={lease} />}
            <Events lease={lease} />
            <Log lease={lease} isLive={isLive} />
            {isLive && <Shell lease={lease} services={status.services.map((service) => service.name)} />}
          </>
        )
      )}
    </>
  );
}

function Events({ lease }: { lease: number }) {
  const { data } = useLoaded<LeaseEvent[]>(`leases/${lease}/events`, 10_000);
  if (!data || data.length === 0) return null;
  return (
    <details>
      <summary>What happened</summary>
      <Table label="What happened" head={["Time", "Service", "Event"]}>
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
