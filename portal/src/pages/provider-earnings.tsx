// What a provider has left after gas and penalties, by day, as its daemon has recorded it.
import { save } from "../download";
import { dollars } from "../format";
import { useLoaded } from "../load";
import type { ProfitAndLoss, ProviderEarnings } from "../types";
import { Table } from "../ui";

const REFRESH_MS = 30_000;
const AMOUNTS = ["rent", "lost_bids", "other_gas", "penalties", "left"] as const;
const HEAD = ["Day", "Rent after fees", "Lost bids", "Other gas", "Penalties", "Left"];

export function EarningsByDay({ provider }: { provider: number }) {
  const { data } = useLoaded<ProviderEarnings | null>(`providers/${provider}/earnings`, REFRESH_MS);
  if (!data) return null;
  return (
    <>
      <Table label={`Days of provider ${provider}`} head={HEAD}>
        <Row name="Last 30 days" amounts={data.total} />
        {data.days.toReversed().map((one) => (
          <Row key={one.day} name={one.day} amounts={one.dollars} />
        ))}
      </Table>
      <button type="button" class="link" onClick={() => save(asCsv(data), `provider-${provider}.csv`)}>
        Save the days as CSV
      </button>
    </>
  );
}

function Row({ name, amounts }: { name: string; amounts: ProfitAndLoss }) {
  return (
    <tr>
      <th scope="row">{name}</th>
      {AMOUNTS.map((amount) => (
        <td key={amount}>{signed(Number(amounts[amount]))}</td>
      ))}
    </tr>
  );
}

function signed(amount: number): string {
  return amount < 0 ? `−${dollars(-amount)}` : dollars(amount);
}

/** The cells come from the provider's machine, so only a date and numbers reach a spreadsheet. */
function asCsv({ days }: ProviderEarnings): string {
  const dated = days.filter((one) => /^\d{4}-\d\d-\d\d$/.test(one.day));
  const rows = dated.map((one) => [one.day, ...AMOUNTS.map((amount) => Number(one.dollars[amount]))]);
  return [["day", ...AMOUNTS], ...rows].map((cells) => `${cells.join(",")}\n`).join("");
}
