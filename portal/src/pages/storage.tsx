// A vault of the key of `iono`: its health and costs, with its files and links.

import { Database } from "lucide-preact";
import { useState } from "preact/hooks";
import { Findings } from "../findings";
import { amount, bytes } from "../format";
import { useLoaded } from "../load";
import { Empty, Pending } from "../states";
import type { Failure, Shared, ShownVault } from "../types";
import { Copyable, Field, Problem, Table } from "../ui";
import { Files } from "./storage-files";
import { StorageKeys } from "./storage-keys";
import { Links, Sites } from "./storage-sharing";

const CENTURY_DAYS = 36_500;
export const DEFAULT_VAULT = "default";

export function StoragePage() {
  const [name, setName] = useState(DEFAULT_VAULT);
  return (
    <>
      <h1>Storage</h1>
      <p>Files are encrypted on this machine, and belong to the key of iono.</p>
      <Vault key={name} path={`vaults/${encodeURIComponent(name)}`} />
      <VaultChooser name={name} onChange={setName} />
    </>
  );
}

export function VaultChooser({ name, onChange }: { name: string; onChange: (name: string) => void }) {
  const [typed, setTyped] = useState(name);
  return (
    <>
      <h2>Another vault</h2>
      <div class="row">
        <Field label="Vault" value={typed} onInput={setTyped} />
        <button class="btn" type="button" disabled={!typed || typed === name} onClick={() => onChange(typed)}>
          Open
        </button>
      </div>
    </>
  );
}

export function PendingVault({ failure }: { failure: Failure | null }) {
  if (failure?.code !== "not_found") return <Pending failure={failure} doing="Opening the vault" />;
  return (
    <Empty Icon={Database} title="The key of iono has no vault of this name">
      <p>A vault keeps your files and snapshots, encrypted. Create one in the terminal:</p>
      <Copyable label="the command" text="iono storage init --deposit 20 --indexer KEY@HOST:PORT" />
    </Empty>
  );
}

function Vault({ path }: { path: string }) {
  const { data, failure, reload } = useLoaded<ShownVault>(path, 15_000);
  const shared = useLoaded<Shared>(data && `${path}/shared`, 15_000);
  if (!data) return <PendingVault failure={failure} />;
  return (
    <>
      <Problem failure={failure} />
      <Findings findings={data.findings} />
      <Files path={path} onChange={reload} onShare={shared.reload} />
      <Problem failure={shared.failure} />
      {shared.data && <Links path={path} links={shared.data.links} onChange={shared.reload} />}
      {shared.data && <Sites sites={shared.data.sites} />}
      <StorageKeys path={path} />
      <Health status={data} />
      <Costs status={data} />
    </>
  );
}

function Health({ status }: { status: ShownVault }) {
  const { objects, min_replicas, replicas, min_shards } = status;
  return (
    <>
      <h2>Health</h2>
      <p>
        {objects} {objects === 1 ? "file" : "files"}, {bytes(status.bytes)}.
        {min_replicas !== null && ` Each slice has ${min_replicas} of ${replicas} copies or more.`}
        {min_shards !== null && ` Each large slice has ${min_shards} of 10 shards or more, and needs 6.`}
      </p>
      <Table
        label="Holders"
        head={["Provider", "Health", "Billed", "Per TB", "A month", "Earned", "By traffic"]}
      >
        {status.holders.map((holder) => (
          <tr key={holder.provider}>
            <th scope="row">{holder.provider}</th>
            <td class={holder.health === "healthy" ? "" : "mark failed"}>{holder.health}</td>
            <td>{bytes(holder.bytes)}</td>
            <td>{holder.price === null ? "–" : `$${holder.price}`}</td>
            <td>{amount(holder.monthly_rent)}</td>
            <td>{amount(holder.earned)}</td>
            <td>{amount(holder.earned_by_traffic)}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}

function Costs({ status }: { status: ShownVault }) {
  const { token, days_left } = status;
  const lasts = days_left !== null && days_left < CENTURY_DAYS ? `, for ${days_left} days` : "";
  return (
    <>
      <h2>Costs</h2>
      <Table label="Costs" head={["What", token]}>
        {[
          ["Holders, a month", amount(status.monthly_rent)],
          ["Indexer, a month", amount(status.monthly_fee)],
          ["Money left", amount(status.money_left) + lasts],
        ].map(([what, value]) => (
          <tr key={what}>
            <th scope="row">{what}</th>
            <td>{value}</td>
          </tr>
        ))}
      </Table>
      <p>
        To add money:{" "}
        <Copyable label="the command" text={`iono usage top-up ${status.fund.slice(2, 10)} 10`} />
      </p>
    </>
  );
}
