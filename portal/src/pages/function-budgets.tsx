// What pays for a function's calls: the budgets of the wallet and of the key of `iono` (SS-6).
import { useState } from "preact/hooks";
import { account, usesKey } from "../api";
import { amount, date } from "../format";
import { start } from "../jobs";
import type { BudgetSummary, FunctionDetails, FunctionSummary, Info } from "../types";
import { ActionButton, Copyable, Field, Table } from "../ui";
import { isSame, nameOf } from "./functions";

/** The ways in which calls come. */
export const KINDS: Record<string, string> = { http: "HTTP", chain: "chain", triggers: "triggers" };

const NOTICE = "Your budgets for this function take no more calls. You can withdraw them in three days.";

export function Budgets(properties: { details: FunctionDetails; info: Info; onChange: () => void }) {
  const { details, info, onChange } = properties;
  const { id, owner, budgets, state, max_price, token } = details.function;
  const rows = [
    ...(usesKey.value ? [] : budgets).map((budget) => ({ payer: "Your browser wallet", budget })),
    ...details.terminal_budgets.map((budget) => ({ payer: "The key of iono", budget })),
  ];
  const payer = usesKey.value ? null : account.value;
  const needsNotice = budgets.some((budget) => budget.closes_at === null);
  const paysTerminal = budgets.some(
    ({ kind, caller }) => kind === "http" && isSame(caller, info.terminal_account),
  );
  return (
    <>
      <h2>Budgets</h2>
      {rows.length === 0 && <p>You have no budget for this function.</p>}
      {rows.length > 0 && (
        <Table label="Budgets" head={["Payer", `Free ${token}`, "Reserved", "By", "Caller", "State"]}>
          {rows.map(({ payer, budget }) => (
            <tr key={`${payer} ${budget.kind} ${budget.caller}`}>
              <th scope="row">{payer}</th>
              <td>{amount(budget.balance)}</td>
              <td>{amount(budget.reserved)}</td>
              <td>{KINDS[budget.kind]}</td>
              <td title={budget.caller}>{budget.kind === "triggers" ? "–" : nameOf(budget.caller, info)}</td>
              <td>{stateOf(budget, max_price)}</td>
            </tr>
          ))}
        </Table>
      )}
      {payer && budgets.length > 0 && !isSame(owner, payer) && (
        <ActionButton
          label={needsNotice ? "Give notice" : "Withdraw"}
          confirm={needsNotice ? NOTICE : ""}
          run={() => start(info, { action: "withdraw_budgets", function: id }, onChange)}
        />
      )}
      {paysTerminal && needsNotice && (
        <p>
          To call at your browser wallet's cost:{" "}
          <Copyable label="the command with the payer" text={`iono fn call ${id} INPUT --payer ${payer}`} />
        </p>
      )}
      {state !== "closed" && payer && <Filling summary={details.function} info={info} onChange={onChange} />}
      {state !== "closed" && !payer && (
        <p>
          Connect a browser wallet to fill a budget, or use the terminal:{" "}
          <Copyable label="the command to fill" text={`iono fn budget ${id} 10`} />
        </p>
      )}
    </>
  );
}

function stateOf(budget: BudgetSummary, price: string): string {
  if (budget.closes_at !== null) return `notice until ${date(budget.closes_at)}`;
  if (budget.kind !== "triggers" && Number(budget.price_limit) < Number(price))
    return "the price has risen: fill it with a higher limit";
  // Only a request on the chain reserves the highest price.
  return budget.kind === "chain" && Number(budget.balance) < Number(price) ? "too low for a request" : "open";
}

function Filling({
  summary,
  info,
  onChange,
}: {
  summary: FunctionSummary;
  info: Info;
  onChange: () => void;
}) {
  const [kind, setKind] = useState("http");
  const [caller, setCaller] = useState(info.terminal_account ?? "");
  const [tokens, setTokens] = useState("");
  const [limit, setLimit] = useState("");
  const triggers = kind === "triggers";
  const isAddress = /^0x[\da-fA-F]{40}$/.test(caller);
  const spender = triggers ? { triggers } : { caller, chain: kind === "chain", max_price: limit || null };
  const fill = () =>
    start(info, { action: "fill_budget", function: summary.id, amount: tokens, ...spender }, onChange);
  return (
    <>
      <h2>Fill a budget</h2>
      <div class="fields filling">
        <label>
          For calls by
          <select class="select" value={kind} onChange={(event) => setKind(event.currentTarget.value)}>
            <option value="http">HTTP</option>
            <option value="chain">chain</option>
            {isSame(summary.owner, account.value) && <option value="triggers">triggers</option>}
          </select>
        </label>
        <Field label={`Amount in ${summary.token}`} value={tokens} onInput={setTokens} />
        {!triggers && <Field label="Limit for a call (optional)" value={limit} onInput={setLimit} />}
        {!triggers && (
          <div class="whole">
            <Field label="Key or contract that may spend it" value={caller} onInput={setCaller} />
          </div>
        )}
      </div>
      {!triggers && caller && !isAddress && (
        <p class="mark failed">An address is 0x and 40 hexadecimal digits.</p>
      )}
      <ActionButton label="Fill" primary disabled={!tokens || !(triggers || isAddress)} run={fill} />
      <p class="quiet">
        Without a limit, a new budget accepts twice the present price on the chain, or ten times over HTTP.
      </p>
    </>
  );
}
