// The orders and leases of the connected account.
import { useState } from "preact/hooks";
import { account } from "../api";
import { amount, span } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import type { Info, LeaseSummary } from "../types";
import { ActionButton, Problem, Table } from "../ui";
import { UnfinishedLogins } from "./login";

const ENDED = ["closed", "void", "cancelled"];

export function Leases({ info }: { info: Info }) {
  const { data, failure } = useLoaded<LeaseSummary[]>(account.value ? "leases" : null, 10_000);
  const [search, setSearch] = useState("");
  const [showsEnded, setShowsEnded] = useState(false);
  if (!account.value) return <p>Connect a browser wallet to see its leases.</p>;
  const fits = (lease: LeaseSummary) =>
    `${lease.order} ${lease.name} ${lease.urls.join(" ")}`.toLowerCase().includes(search);
  const shown = (data ?? [])
    .filter((lease) => fits(lease) && (showsEnded || !ENDED.includes(lease.state)))
    .reverse();
  return (
    <>
      <h1>Leases</h1>
      <div class="row">
        <label>
          Search{" "}
          <input type="search" onInput={(event) => setSearch(event.currentTarget.value.toLowerCase())} />
        </label>
        <label>
          <input type="checkbox" checked={showsEnded} onChange={() => setShowsEnded(!showsEnded)} /> ended
          ones too
        </label>
        <ActionButton
          label="Continue interrupted deployments"
          run={() => start(info, { action: "resume" })}
        />
      </div>
      <Problem failure={failure} />
      <UnfinishedLogins info={info} />
      {data && shown.length === 0 && (
        <p>
          No lease here. <a href="#/deploy">Deploy a container</a>
        </p>
      )}
      {shown.length > 0 && (
        <Table label="Leases" head={["Lease", "Name", "State", "Ready", "URL", "Left", "Price an hour"]}>
          {shown.map((lease) => (
            <tr key={lease.order}>
              <th scope="row">
                <a href={`#/leases/${lease.order}`}>{lease.order}</a>
              </th>
              <td>{lease.name ?? "–"}</td>
              <td>{lease.state}</td>
              <td>{lease.desired === null ? "–" : `${lease.ready}/${lease.desired}`}</td>
              <td>{lease.urls[0] ? <a href={lease.urls[0]}>{lease.urls[0]}</a> : "–"}</td>
              <td>{lease.seconds_left === null ? "–" : span(lease.seconds_left)}</td>
              <td>
                {amount(lease.rate_per_hour)} {lease.token}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </>
  );
}
