// What the account has paid. The figures and the CSV file are those of `iono costs`.
import { ChartColumn } from "lucide-preact";
import { useState } from "preact/hooks";
import { account } from "../api";
import { Chart } from "../chart";
import { Download } from "../download";
import { type Option, SelectField } from "../fields";
import { amount, dollars, rounded } from "../format";
import { useLoaded } from "../load";
import { Empty, NeedsWallet, Pending } from "../states";
import type { CostGap, CostKind, CostReport, CostTotal } from "../types";
import { Figure, Problem, Table, useFirst } from "../ui";

const REFRESH_MS = 60_000;
const DAY_MS = 86_400_000;
const USUAL_DAYS = 30;
const PERIODS: Option[] = [7, USUAL_DAYS, 90, 365].map((days) => [String(days), `The last ${days} days`]);
const KINDS: Record<CostKind, string> = {
  lease: "Leases",
  job: "Jobs",
  service: "Services",
  spending_key: "Spending keys",
  storage: "Storage",
  function: "Functions",
  vpn: "VPN",
  account: "Account",
};
const GAPS: Record<CostGap["part"], string> = {
  rent: "the rent of leases by day",
  funds: "the payments of vaults and passes",
  fund_days: "the days of payments for vaults and passes",
  calls: "the calls of functions",
  gas: "the gas of some transactions",
  signers: "the gas of former signers",
};

/** A time in milliseconds as its day in UTC, such as `2026-01-31`. */
function dayOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

function daysOf({ since, until }: CostReport): string[] {
  const first = Date.parse(since ?? until);
  const count = (Date.parse(until) - first) / DAY_MS + 1;
  return Array.from({ length: count }, (_, index) => dayOf(first + index * DAY_MS));
}

function shortDay(day: string): string {
  return new Date(day).toLocaleDateString("en", { month: "short", day: "numeric", timeZone: "UTC" });
}

/** The costs of one token by day, with a part of each bar for each kind of thing. */
function CostChart({ report, total: { token, total } }: { report: CostReport; total: CostTotal }) {
  const days = daysOf(report);
  const rows = report.rows.filter((row) => row.token === token);
  const series = Object.entries(KINDS).flatMap(([kind, name]) => {
    const ofKind = rows.filter((row) => row.kind === kind);
    const byDay = new Map(ofKind.map((row) => [row.day, Number(row.total)]));
    return ofKind.length > 0 ? [{ name, values: days.map((day) => byDay.get(day) ?? 0) }] : [];
  });
  const caption = `${amount(total)} ${token} in the last ${days.length} days, with fees.`;
  return (
    <figure>
      <Chart
        summary={`Spending by day. ${caption}`}
        plot={{ kind: "bar", labels: days.map(shortDay), series, format: rounded }}
      />
      <figcaption class="quiet">{caption}</figcaption>
    </figure>
  );
}

function Gaps({ gaps }: { gaps: CostGap[] }) {
  if (gaps.length === 0) return null;
  return (
    <p class="notice urgent">
      The chain's RPC could not tell {gaps.map((gap) => GAPS[gap.part]).join(", or ")} exactly.
    </p>
  );
}

/** The part of the overview. It is left out until the account has paid anything. */
export function RecentCosts() {
  const { data, failure } = useLoaded<CostReport>("costs?by=day,kind", REFRESH_MS);
  if (!failure && !data?.totals.length) return null;
  return (
    <section aria-label="Spending">
      <h2>Spending</h2>
      <Problem failure={failure} />
      <Gaps gaps={data?.gaps ?? []} />
      {data?.totals.map((total) => (
        <CostChart key={total.token} report={data} total={total} />
      ))}
      <div class="row">
        <a href="#/costs">Costs by name</a>
        <Download label="Download as CSV" path="costs.csv" name="costs.csv" />
      </div>
    </section>
  );
}

export function CostsPage() {
  const [days, setDays] = useState(String(USUAL_DAYS));
  if (!account.value) return <NeedsWallet title="Costs" what="what it has paid" />;
  // Without a first day, the server counts from the chain's clock.
  const since = Number(days) === USUAL_DAYS ? "" : `since=${dayOf(Date.now() - (Number(days) - 1) * DAY_MS)}`;
  return (
    <>
      <h1>Costs</h1>
      <p>All that this account has paid, also in the terminal. Days are those of UTC.</p>
      <div class="row">
        <SelectField label="Period" options={PERIODS} value={days} onChange={setDays} />
        <Download label="Download as CSV" path={`costs.csv?${since}`} name="costs.csv" />
      </div>
      <Period key={since} query={since} />
    </>
  );
}

function Period({ query }: { query: string }) {
  const byDay = useLoaded<CostReport>(`costs?by=day,kind&${query}`, REFRESH_MS);
  const byName = useLoaded<CostReport>(`costs?by=kind,name&${query}`, REFRESH_MS);
  const failure = byDay.failure ?? byName.failure;
  const daily = byDay.data;
  const report = byName.data;
  if (!daily || !report) return <Pending failure={failure} doing="Reading the chain" />;
  if (report.rows.length === 0) {
    return (
      <Empty Icon={ChartColumn} title="Nothing was paid in these days">
        <a class="btn" href="#/deploy">
          Deploy a container
        </a>
      </Empty>
    );
  }
  return (
    <>
      <Problem failure={failure} />
      <Gaps gaps={report.gaps} />
      <div class="figures">
        <Figure title="Total" value={dollars(Number(report.dollars.total))}>
          with all fees and gas
        </Figure>
        {report.totals.map(({ token, total, fees }) => (
          <Figure key={token} title={`Total in ${token}`} value={amount(total)}>
            of which {amount(fees)} are fees
          </Figure>
        ))}
        <Figure title="Gas" value={dollars(Number(report.dollars.gas))}>
          of your key and of its signers
        </Figure>
      </div>
      {daily.totals.map((total) => (
        <CostChart key={total.token} report={daily} total={total} />
      ))}
      <h2>By name</h2>
      <CostTable report={report} />
    </>
  );
}

function CostTable({ report }: { report: CostReport }) {
  const { shown, more } = useFirst(
    report.rows.toSorted((a, b) => Number(b.total_dollars) - Number(a.total_dollars)),
  );
  return (
    <>
      <Table label="Costs" head={["Name", "Total", "Kind", "Usage", "Fees", "Gas"]}>
        {shown.map(({ name, kind, token, total_dollars, usage, fees, gas_dollars }) => (
          <tr key={`${kind} ${name} ${token}`}>
            <th scope="row" class="name">
              {name ?? "–"}
            </th>
            <td>{dollars(Number(total_dollars))}</td>
            <td>{kind && KINDS[kind]}</td>
            <td>{usage === null ? "–" : `${amount(usage)} ${token}`}</td>
            <td>{amount(fees ?? "–")}</td>
            <td>{dollars(Number(gas_dollars))}</td>
          </tr>
        ))}
      </Table>
      {more}
    </>
  );
}
