// The snapshots in a vault, from which new leases start.
import { Camera } from "lucide-preact";
import { useState } from "preact/hooks";
import { usesKey } from "../api";
import { origin } from "../deployments";
import { bytes, date } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { Empty, NeedsKey } from "../states";
import type { Info, Snapshot } from "../types";
import { ActionButton, Problem, Table, useFirst } from "../ui";
import { DEFAULT_VAULT, PendingVault, VaultChooser } from "./storage";

export function Snapshots({ info }: { info: Info }) {
  const [vault, setVault] = useState(DEFAULT_VAULT);
  return (
    <>
      <h1>Snapshots</h1>
      <p>
        A snapshot is a copy of a lease's volumes in your vault. A new lease can start from it at any
        provider.
      </p>
      {usesKey.value ? (
        <>
          <VaultSnapshots key={vault} info={info} vault={vault} />
          <VaultChooser name={vault} onChange={setVault} />
        </>
      ) : (
        <NeedsKey why="Snapshots are encrypted with that key, and a lease that starts from one is filled by this machine." />
      )}
    </>
  );
}

function VaultSnapshots({ info, vault }: { info: Info; vault: string }) {
  const { data, failure, reload } = useLoaded<Snapshot[]>(
    `snapshots?vault=${encodeURIComponent(vault)}`,
    15_000,
  );
  const { shown, more } = useFirst((data ?? []).toSorted((a, b) => b.taken_at - a.taken_at));
  if (!data) return <PendingVault failure={failure} />;
  if (data.length === 0) {
    return (
      <Empty Icon={Camera} title="No snapshot in this vault">
        <p>
          Take one on the page of a <a href="#/leases">lease</a> that has a persistent volume.
        </p>
      </Empty>
    );
  }
  const startFrom = (snapshot: string) => {
    origin.value = { snapshot, vault };
    location.hash = "#/deploy";
  };
  return (
    <>
      <Problem failure={failure} />
      <Table label="Snapshots" head={["Snapshot", "Taken", "Size", "Of lease", "Volumes", "Actions"]}>
        {shown.map(({ snapshot, series, number, taken_at, lease, volumes, bytes: size }) => (
          <tr key={snapshot}>
            <th scope="row">{snapshot}</th>
            <td>{date(taken_at)}</td>
            <td>{bytes(size)}</td>
            <td>{lease}</td>
            <td class="name">{volumes.join(", ")}</td>
            <td>
              <button type="button" class="btn" onClick={() => startFrom(snapshot)}>
                Start a lease from it
              </button>{" "}
              <ActionButton
                label="Remove"
                confirm={`Remove the snapshot ${snapshot}?`}
                run={() => start(info, { action: "remove_snapshot", series, number, vault }, reload)}
              />
            </td>
          </tr>
        ))}
      </Table>
      {more}
    </>
  );
}
