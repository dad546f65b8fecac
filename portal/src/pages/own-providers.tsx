// The providers that the account owns: what is wrong, what they earn against their gas, and their leases.
import { Server } from "lucide-preact";
import { account } from "../api";
import { Badge } from "../badge";
import { amount, dollars, rounded, span } from "../format";
import { useLoaded } from "../load";
import { Empty, NeedsWallet, Pending } from "../states";
import type { Business } from "../types";
import { Copyable, Figure, Problem, Table, useFirst } from "../ui";
import { EarningsByDay } from "./provider-earnings";

const REFRESH_MS = 30_000;

export function OwnProviders() {
  const { data, failure } = useLoaded<number[]>(account.value ? "own-providers" : null);
  if (!account.value) return <NeedsWallet title="Your providers" what="the providers that it owns" />;
  return (
    <>
      <h1>Your providers</h1>
      {!data && <Pending failure={failure} />}
      {data?.length === 0 && (
        <Empty Icon={Server} title="This account owns no provider">
          <p>To rent out a machine, begin there with:</p>
          <Copyable label="the command" text="iono provider --help" />
        </Empty>
      )}
      {data?.map((provider) => (
        <OwnProvider key={provider} provider={provider} />
      ))}
    </>
  );
}

function OwnProvider({ provider }: { provider: number }) {
  const { data, failure } = useLoaded<Business>(`providers/${provider}/business`, REFRESH_MS);
  return (
    <section aria-label={`Provider ${provider}`}>
      <h2>
        <a href={`#/market/providers/${provider}`}>Provider {provider}</a>{" "}
        {data && <Badge state={data.problems.length > 0 ? "needs attention" : "healthy"} />}
      </h2>
      {data ? <Problem failure={failure} /> : <Pending failure={failure} doing="Reading the chain" />}
      {data?.problems.map((problem) => (
        <p class="notice urgent" key={problem}>
          {problem}
        </p>
      ))}
      {data && <Figures business={data} />}
      <EarningsByDay provider={provider} />
      {data && data.leases.length > 0 && <HostedLeases provider={provider} leases={data.leases} />}
    </section>
  );
}

function inTokens(amounts: Record<string, string>): string {
  const parts = Object.entries(amounts).map(([token, tokens]) => `${rounded(Number(tokens))} ${token}`);
  return parts.join(", ") || "0";
}

function Figures({ business }: { business: Business }) {
  const { leases, days, earned, earned_dollars, gas, is_gas_complete, to_cash_out } = business;
  return (
    <div class="figures">
      <Figure title="Open leases" value={leases.length.toLocaleString("en")} />
      <Figure title={`Earned in ${days} days`} value={inTokens(earned)}>
        {dollars(earned_dollars)} settled, after fees
      </Figure>
      <Figure title={`Gas in ${days} days`} value={`${Number(gas).toFixed(6)} ether`}>
        {is_gas_complete
          ? "for bids, confirmations and settlements"
          : "or more: not all transactions are counted"}
      </Figure>
      <Figure title="To cash out" value={inTokens(to_cash_out)} />
    </div>
  );
}

function HostedLeases({ provider, leases }: { provider: number; leases: Business["leases"] }) {
  const { shown, more } = useFirst(leases.toReversed());
  return (
    <>
      <Table label={`Leases of provider ${provider}`} head={["Lease", "State", "Price an hour", "Left"]}>
        {shown.map(({ lease, state, rate_per_hour, token, seconds_left }) => (
          <tr key={lease}>
            <th scope="row">{lease}</th>
            <td>
              <Badge state={state} />
            </td>
            <td>
              {amount(rate_per_hour)} {token}
            </td>
            <td>{seconds_left === null ? "–" : span(seconds_left)}</td>
          </tr>
        ))}
      </Table>
      {more}
    </>
  );
}
