// The keys with which others rent at the account's cost, within a daily limit.
import { KeyRound } from "lucide-preact";
import { useState } from "preact/hooks";
import { account, usesKey } from "../api";
import { Badge } from "../badge";
import { binder, TextField } from "../fields";
import { amount, short } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { Empty, NeedsWallet, Pending } from "../states";
import type { Failure, Info, SpendingKeyRow } from "../types";
import { ActionButton, Copyable, Problem, Table } from "../ui";

type Run = (action: string, choices: object) => Promise<Failure | null>;

export function SpendingKeys({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<SpendingKeyRow[]>(
    account.value ? "spending-keys" : null,
    15_000,
  );
  if (!account.value) return <NeedsWallet title="Spending keys" what="its spending keys" />;
  const run: Run = (action, choices) => start(info, { action, ...choices }, reload);
  return (
    <>
      <h1>Spending keys</h1>
      <p>
        A spending key lets CI or a colleague rent with your money, within a daily limit. It can never
        withdraw.
      </p>
      {data ? <Problem failure={failure} /> : <Pending failure={failure} />}
      {data?.length === 0 && (
        <Empty Icon={KeyRound} title="No spending key yet">
          <p>Each service gets one of its own, too.</p>
        </Empty>
      )}
      {data && data.length > 0 && <KeyTable keys={data} run={run} />}
      <h2>Add a key</h2>
      {usesKey.value ? (
        <p>
          The portal gives nobody rights to the money of the key of iono. Add one in the terminal:{" "}
          <Copyable label="the command" text="iono spending-key add ci --daily-limit 5" />
        </p>
      ) : (
        <NewKey token={info.token ?? info.tokens[0] ?? ""} run={run} />
      )}
    </>
  );
}

function KeyTable({ keys, run }: { keys: SpendingKeyRow[]; run: Run }) {
  const fill = async ({ name, token }: SpendingKeyRow) => {
    const typed = window.prompt(`How many ${token} go from your account to the key ${name}?`)?.trim();
    return typed ? run("fill_spending_key", { name, amount: typed }) : null;
  };
  const head = ["Key", "State", "Used in 24 hours", "Money left", "Signer", "Escrow account", "Actions"];
  return (
    <Table label="Spending keys" head={head}>
      {keys.map((key) => (
        <tr key={key.wallet}>
          <th scope="row">{key.name}</th>
          <td>
            <Badge state={key.state} />
          </td>
          <td>
            {amount(key.used)} {key.daily_limit && `of ${amount(key.daily_limit)}`} {key.token}
          </td>
          <td>
            {amount(key.free)} {key.token}
          </td>
          <td title={key.signer ?? ""}>{key.signer ? short(key.signer) : "–"}</td>
          <td>{key.wallet}</td>
          <td>
            {!usesKey.value && key.state === "active" && (
              <ActionButton label="Add money" run={() => fill(key)} />
            )}{" "}
            {key.signer && (
              <ActionButton
                label="Revoke"
                confirm={`Revoke ${key.name}? Its leases run until their paid time ends. A service that pays with it stops renewing them.`}
                run={() => run("revoke_spending_key", { name: key.name })}
              />
            )}
          </td>
        </tr>
      ))}
    </Table>
  );
}

function NewKey({ token, run }: { token: string; run: Run }) {
  const [texts, setTexts] = useState({ name: "", signer: "", daily_limit: "", deposit: "" });
  const bind = binder(texts, setTexts);
  const choices = Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text.trim()]));
  return (
    <section class="panel" aria-label="New spending key">
      <div class="fields">
        <TextField label="Name" placeholder="ci" {...bind("name")} />
        <TextField label="Daily limit" help={token} inputMode="decimal" {...bind("daily_limit")} />
        <TextField label="Deposit" help={token} inputMode="decimal" {...bind("deposit")} />
        <TextField
          label="Signer"
          help="the account that will rent"
          placeholder="0x…"
          isWide
          {...bind("signer")}
        />
      </div>
      <p class="quiet">
        The deposit leaves your account now. The signer pays its own gas, and names the key's escrow account
        as <code>wallet</code> in its configuration.
      </p>
      <ActionButton
        label="Add the key"
        primary
        disabled={Object.values(choices).includes("")}
        run={() => run("add_spending_key", { ...choices, token })}
      />
    </section>
  );
}
