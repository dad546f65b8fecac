// What the account holds, and what orders and leases hold of it.

import { useState } from "preact/hooks";
import { account, usesKey } from "../api";
import { amount, short } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type { Failure, Funds, Info } from "../types";
import { ActionButton, Copyable, Field, Problem, Table } from "../ui";
import { ExchangeSections } from "./exchange";

const MONTH = 2_592_000;
const ESCROW_COLUMNS = ["Escrow account", "Token", "Free", "Reserved by orders", "Locked by leases"];

type Run = (action: string, more?: object) => Promise<Failure | null>;

export function Money({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<Funds>(account.value ? "account" : null, 10_000);
  if (!account.value) return <NeedsWallet title="Money" what="its money" />;
  if (!data) return <PendingPage title="Money" failure={failure} />;
  const run: Run = (action, more = {}) => start(info, { action, ...more }, reload);
  return (
    <>
      <h1>Money</h1>
      <Problem failure={failure} />
      <h2>Your account</h2>
      <p>
        <Copyable label="its address" text={data.account.address} />
      </p>
      <Table label="Account" head={["Token", "Amount"]}>
        <tr>
          <th scope="row">
            {usesKey.value && info.has_paymaster ? "Ether, which you do not need" : "Ether, for gas"}
          </th>
          <td>{Number(data.account.ether).toFixed(4)}</td>
        </tr>
        {data.account.tokens.map((token) => (
          <tr key={token.token}>
            <th scope="row">{token.token}</th>
            <td>{amount(token.balance)}</td>
          </tr>
        ))}
      </Table>
      {info.is_devnet && <ActionButton label="Get test money" run={() => run("faucet")} />}
      <h2>Escrow</h2>
      <p class="quiet">Orders and leases are paid from here. Deploying deposits what is missing by itself.</p>
      {data.wallets.length > 0 && (
        <Table label="Escrow" head={usesKey.value ? ESCROW_COLUMNS : [...ESCROW_COLUMNS, "Action"]}>
          {data.wallets.flatMap(({ wallet, balances }) =>
            balances.map((balance) => (
              <tr key={`${wallet} ${balance.token}`}>
                <th scope="row">{wallet}</th>
                <td>{balance.token}</td>
                <td>{amount(balance.free)}</td>
                <td>{amount(balance.reserved)}</td>
                <td>{amount(balance.locked)}</td>
                {!usesKey.value && (
                  <td>
                    <ActionButton
                      label="Withdraw all"
                      disabled={Number(balance.free) === 0}
                      run={() => run("withdraw", { amount: "all", wallet, token: balance.token })}
                    />
                  </td>
                )}
              </tr>
            )),
          )}
        </Table>
      )}
      {usesKey.value ? (
        <p>
          The portal never withdraws or sends with the key of iono. The terminal does:{" "}
          <Copyable label="the command" text="iono withdraw all" />
        </p>
      ) : (
        <WalletActions info={info} funds={data} run={run} onChange={reload} />
      )}
    </>
  );
}

function WalletActions(properties: { info: Info; funds: Funds; run: Run; onChange: () => void }) {
  const { info, funds, run, onChange } = properties;
  const [deposit, setDeposit] = useState("");
  const terminal = info.terminal_account;
  return (
    <>
      <div class="row">
        <Field label="Deposit" value={deposit} onInput={setDeposit} />
        <ActionButton label="Deposit" disabled={!deposit} run={() => run("deposit", { amount: deposit })} />
      </div>
      <ExchangeSections info={info} onChange={onChange} />
      {terminal && terminal !== account.value && funds.wallets[0] && (
        <>
          <h2>Terminal</h2>
          <p class="quiet">
            The key of iono on this machine, {short(terminal)}, can then reach the leases of this escrow
            account for 30 days. It cannot touch money.
          </p>
          <ActionButton
            label="Let the terminal reach my leases"
            run={() =>
              run("delegate", { account: terminal, wallet: funds.wallets[0]?.wallet, duration: MONTH })
            }
          />
        </>
      )}
    </>
  );
}
