// The orders and leases of the connected account.
import { Boxes } from "lucide-preact";
import { useState } from "preact/hooks";
import { account, usesKey } from "../api";
import { Badge } from "../badge";
import { amount, span } from "../format";
import { start } from "../jobs";
import { hasEnded } from "../lease-figures";
import { useLoaded } from "../load";
import { Empty, NeedsWallet, Pending } from "../states";
import type { Info, LeaseSummary } from "../types";
import { ActionButton, Problem, Table, Title, useFirst, WebLink } from "../ui";
import { UnfinishedLogins } from "./login";

export function Leases({ info }: { info: Info }) {
  const { data, failure } = useLoaded<LeaseSummary[]>(account.value ? "leases" : null, 10_000);
  const [search, setSearch] = useState("");
  const [showsEnded, setShowsEnded] = useState(false);
  if (!account.value) return <NeedsWallet title="Leases" what="its leases" />;
  const fits = (lease: LeaseSummary) =>
    `${lease.order} ${lease.name} ${lease.urls.join(" ")}`.toLowerCase().includes(search);
  const shown = (data ?? []).filter((lease) => fits(lease) && (showsEnded || !hasEnded(lease)));
  return (
    <>
      <Title name="Leases">
        <a class="btn btn-primary" href="#/deploy">
          Deploy a container
        </a>
      </Title>
      <div class="row">
        <label>
          Search{" "}
          <input
            class="input"
            type="search"
            onInput={(event) => setSearch(event.currentTarget.value.toLowerCase())}
          />
        </label>
        <label>
          <input type="checkbox" checked={showsEnded} onChange={() => setShowsEnded(!showsEnded)} /> ended
          ones too
        </label>
        {!usesKey.value && (
          <ActionButton
            label="Continue interrupted deployments"
            run={() => start(info, { action: "resume" })}
          />
        )}
      </div>
      {data ? <Problem failure={failure} /> : <Pending failure={failure} />}
      <UnfinishedLogins info={info} />
      {data && shown.length === 0 && (
        <Empty Icon={Boxes} title="No lease here">
          <p>A lease is a container that you rent from a provider, by the second.</p>
        </Empty>
      )}
      {shown.length > 0 && <LeaseTable leases={shown} />}
    </>
  );
}

/** The newest lease comes first. */
export function LeaseTable({ leases }: { leases: LeaseSummary[] }) {
  const { shown, more } = useFirst(leases.toReversed());
  return (
    <>
      <Table label="Leases" head={["Lease", "Name", "State", "Ready", "URL", "Left", "Price an hour"]}>
        {shown.map((lease) => (
          <tr key={lease.order}>
            <th scope="row">
              <a href={`#/leases/${lease.order}`}>{lease.order}</a>
            </th>
            <td class="name">{lease.name ?? "–"}</td>
            <td>
              <Badge state={lease.state} />
            </td>
            <td>{lease.desired === null ? "–" : `${lease.ready}/${lease.desired}`}</td>
            <td>{lease.urls[0] ? <WebLink url={lease.urls[0]} /> : "–"}</td>
            <td>{lease.seconds_left === null ? "–" : span(lease.seconds_left)}</td>
            <td>
              {amount(lease.rate_per_hour)} {lease.token}
            </td>
          </tr>
        ))}
      </Table>
      {more}
    </>
  );
}
