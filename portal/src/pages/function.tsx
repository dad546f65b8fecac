// One function: what it runs, how often each node agreed, its calls and its costs (SS-10).

import { Findings } from "../findings";
import { amount, date, fileName, short, span, spon } from "../format";
import { useLoaded } from "../load";
import { Pending } from "../states";
import type { CallSummary, FunctionDetails, FunctionSummary, Info, NodeSummary } from "../types";
import { Copyable, Problem, Table } from "../ui";
import { WaitingCalls } from "./function-backlog";
import { Budgets, KINDS } from "./function-budgets";
import { isSame, nameOf } from "./functions";

const ENDS: Record<CallSummary["status"], string> = {
  ok: "agreed",
  failed: "agreed on an error",
  disagreed: "no agreement",
  expired: "expired",
};

/** `name` is an id, OWNER/NAME or a name, encoded for a URL. */
export function FunctionPage({ name, info }: { name: string; info: Info }) {
  const { data, failure, reload } = useLoaded<FunctionDetails>(`function?name=${name}`, 15_000);
  if (!data) {
    return (
      <>
        <h1>Function</h1>
        <Pending failure={failure} doing="Asking its nodes" />
        <a href="#/functions">All functions</a>
      </>
    );
  }
  const summary = data.function;
  return (
    <>
      <h1 class="wraps">Function {fileName(summary.name)}</h1>
      <Problem failure={failure} />
      <Findings findings={data.findings} />
      <Facts summary={summary} info={info} />
      <Nodes summary={summary} info={info} />
      <WaitingCalls backlog={data.backlog} />
      <Calls summary={summary} />
      <Costs summary={summary} rent={data.life.rent_a_month} />
      <Budgets details={data} info={info} onChange={reload} />
    </>
  );
}

function Facts({ summary, info }: { summary: FunctionSummary; info: Info }) {
  const { state, number, id, owner, code, hosts, delay, reputation } = summary;
  const { flag, is_open_source, bond, rating } = reputation;
  return (
    <dl>
      <dt>State</dt>
      <dd>
        {state}, version {number}
      </dd>
      <dt>Id</dt>
      <dd>
        <Copyable label="the id" text={id} />
      </dd>
      <dt>Owner</dt>
      <dd>{nameOf(owner, info, owner)}</dd>
      <dt>Code</dt>
      <dd>{fileName(code)}</dd>
      <dt>Hosts</dt>
      <dd>{fileName(hosts.join(", ")) || "none"}</dd>
      <dt>Reputation</dt>
      <dd>
        {flag && <strong>Flagged for {flag}: providers refuse it. </strong>}
        Its source is {is_open_source ? "" : "not "}attested, and it has a bond of {spon(bond)} SPON.
        {rating !== null && ` Its nodes give it ${rating.toFixed(1)} stars.`}
      </dd>
      <dt>Changes</dt>
      <dd>A new version can start {delay ? `${span(delay)} after it is published` : "at once"}.</dd>
    </dl>
  );
}

function Nodes({ summary, info }: { summary: FunctionSummary; info: Info }) {
  const { nodes, state, owner, id } = summary;
  const hasLeases = state === "running" || state === "unavailable";
  const needsRepair = hasLeases && nodes.some((node) => node.state !== "ready");
  return (
    <>
      <h2>Agreement by node</h2>
      <p class="quiet">
        Of this version's calls with a result. Minority: another output, or too late. Absent: no valid answer.
      </p>
      <Table
        label="Nodes"
        head={["Provider", "Agreed", "Minority", "Absent", "State", "Stake", "Slashes", "Lease until"]}
      >
        {nodes.map((node, index) => (
          <NodeRow key={index} node={node} />
        ))}
      </Table>
      {needsRepair && isSame(owner, info.terminal_account) && (
        <p class="notice">
          To replace lost nodes: <Copyable label="the command to repair" text={`iono fn repair ${id}`} />
        </p>
      )}
    </>
  );
}

function NodeRow({ node }: { node: NodeSummary }) {
  const { agreed, minority, absent, state, slashes } = node;
  const calls = agreed + minority + absent;
  const markIf = (isBad: unknown) => (isBad ? "mark failed" : "");
  return (
    <tr>
      <th scope="row">{node.provider}</th>
      <td>
        {calls > 0 && <meter value={agreed} max={calls} aria-label="calls in which it agreed" />} {agreed} of{" "}
        {calls}
      </td>
      <td class={markIf(minority)}>{minority}</td>
      <td class={markIf(absent)}>{absent}</td>
      <td class={state === "ready" ? "" : "mark failed name"}>{fileName(state)}</td>
      <td>{node.stake.toLocaleString("en")} SPON</td>
      <td class={markIf(slashes)}>{slashes}</td>
      <td>{date(node.ends_at)}</td>
    </tr>
  );
}

function Calls({ summary }: { summary: FunctionSummary }) {
  const { calls, nodes, token, id, state } = summary;
  return (
    <>
      <h2>Latest calls</h2>
      {calls.length === 0 && (
        <p>
          This version has no call yet.{" "}
          {state === "running" && <Copyable label="the command to call" text={`iono fn call ${id} INPUT`} />}
        </p>
      )}
      {calls.length > 0 && (
        <Table label="Calls" head={["Call", "End", "By", "Paid nodes", token, "Time"]}>
          {calls.map((call, index) => (
            <tr key={index}>
              <th scope="row" title={call.call}>
                {short(call.call)}
              </th>
              <td class={call.status === "ok" && !call.callback_failed ? "mark" : "mark failed"}>
                {ENDS[call.status]}
                {call.callback_failed && ", its callback failed"}
              </td>
              <td>{KINDS[call.kind]}</td>
              <td>
                {call.paid} of {nodes.length}
              </td>
              <td>{amount(call.price)}</td>
              <td>{date(call.time)}</td>
            </tr>
          ))}
        </Table>
      )}
      {calls.some((call) => call.kind !== "chain") && (
        <p class="quiet">Calls without a transaction are listed and counted as one node reports them.</p>
      )}
    </>
  );
}

function Costs({ summary, rent }: { summary: FunctionSummary; rent: string }) {
  return (
    <>
      <h2>Costs</h2>
      <Table label="Costs" head={["What", summary.token]}>
        {[
          ["A call, at most", amount(summary.max_price)],
          ["Paid for this version's calls", amount(summary.spent)],
          ["Owner's fees to claim", amount(summary.fees)],
          ["Rent for a month", amount(rent)],
        ].map(([what, value]) => (
          <tr key={what}>
            <th scope="row">{what}</th>
            <td>{value}</td>
          </tr>
        ))}
      </Table>
      <p class="quiet">Calls over HTTP are paid some time later. The owner pays the rent.</p>
    </>
  );
}
