// One lease: its state, its services, its log, and what can be done with it.
import { useEffect, useRef, useState } from "preact/hooks";
import { account, send } from "../api";
import { loginOf } from "../deployments";
import { amount, span } from "../format";
import { start, toFailure } from "../jobs";
import { useLoaded } from "../load";
import type { Failure, Info, LeaseEvent, LeaseSummary, LogLine, Status } from "../types";
import { ActionButton, Problem, Table } from "../ui";
import { LoginDetails } from "./login";
import { Shell } from "./shell";
import { Usage } from "./usage";

const MAX_LINES = 2_000;
const MAX_EVENTS = 50;

export function LeasePage({ lease, info }: { lease: number; info: Info }) {
  const { data: all, failure, reload } = useLoaded<LeaseSummary[]>(account.value ? "leases" : null, 10_000);
  const { data: answer, reload: reloadStatus } = useLoaded<Status>(
    account.value ? `leases/${lease}` : null,
    10_000,
  );
  if (!account.value) return <p>Connect the browser wallet that pays for lease {lease}.</p>;
  const found = all?.find((one) => one.order === lease);
  if (!found) return all ? <p>This account has no lease {lease}.</p> : <Problem failure={failure} />;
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
        Lease {lease} {found.name && <span class="quiet">{found.name}</span>}
      </h1>
      <Problem failure={failure} />
      {found.warning && found.seconds_left !== null && (
        <p class="notice">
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
        <dt>State</dt>
        <dd>{found.state}</dd>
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
          <a href={`#/leases/${lease}/update`}>Change its manifest</a>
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
            {isLive && <Log lease={lease} />}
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

function Log({ lease }: { lease: number }) {
  const [lines, setLines] = useState<LogLine[]>([]);
  const [search, setSearch] = useState("");
  const [failure, setFailure] = useState<Failure | null>(null);
  const end = useRef<HTMLPreElement>(null);
  useEffect(() => {
    const stop = new AbortController();
    const add = (more: LogLine[]) => setLines((known) => [...known, ...more].slice(-MAX_LINES));
    follow(lease, add, stop.signal).catch((error) => !stop.signal.aborted && setFailure(toFailure(error)));
    return () => stop.abort();
  }, [lease]);
  const shown = lines.filter((line) => line.text.toLowerCase().includes(search));
  useEffect(() => end.current?.scrollTo(0, end.current.scrollHeight), [shown.length]);
  const text = shown.map((line) => line.text).join("\n");
  return (
    <section aria-label="Log">
      <h2>Log</h2>
      <div class="row">
        <label>
          Search{" "}
          <input type="search" onInput={(event) => setSearch(event.currentTarget.value.toLowerCase())} />
        </label>
        <a download={`lease-${lease}.log`} href={`data:text/plain;charset=utf-8,${encodeURIComponent(text)}`}>
          Download
        </a>
      </div>
      <Problem failure={failure} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reachable with the keyboard. */}
      <pre ref={end} role="log" tabIndex={0} aria-label="Lines">
        {text || "Nothing was written yet."}
      </pre>
    </section>
  );
}

/** Reads the newest lines and then those that come. */
async function follow(lease: number, add: (lines: LogLine[]) => void, signal: AbortSignal): Promise<void> {
  const response = await send(`leases/${lease}/logs?follow=true&tail=200`, undefined, signal);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const piece = await reader?.read();
    if (!piece || piece.done) return;
    const documents = (rest + piece.value).split("\n");
    rest = documents.pop() ?? "";
    add(documents.filter(Boolean).map((text) => JSON.parse(text) as LogLine));
  }
}
