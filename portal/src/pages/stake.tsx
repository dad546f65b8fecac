// SPON that the account delegates to providers, and votes of the subnets in which it has a stake.

import { useState } from "preact/hooks";
import { account } from "../api";
import { amount, remaining, shares } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type { Info, Stakes, SubnetProposal } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";

export function StakePage({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<Stakes>(account.value ? "stakes" : null, 10_000);
  const [provider, setProvider] = useState("");
  const [tokens, setTokens] = useState("");
  if (!account.value) return <NeedsWallet title="Stake" what="its stakes" />;
  if (!data) return <PendingPage title="Stake" failure={failure} />;
  const run = (action: string, more: object = {}) => start(info, { action, ...more }, reload);
  return (
    <>
      <h1>Stake</h1>
      <p>
        SPON that you delegate lets a provider take more orders, earns a part of its rewards, and votes. It
        counts from the next era on. A provider that breaks the rules loses a part of it.
      </p>
      <Problem failure={failure} />
      {data.stakes.length > 0 && (
        <Table label="Stakes" head={["Provider", "SPON", "Action"]}>
          {data.stakes.map((stake) => (
            <tr key={stake.provider}>
              <th scope="row">{stake.provider}</th>
              <td>{amount(stake.tokens)}</td>
              <td>
                <ActionButton
                  label="Take all back"
                  run={() => run("undelegate_stake", { provider: stake.provider, amount: "all" })}
                />
              </td>
            </tr>
          ))}
        </Table>
      )}
      <div class="row">
        <Field label="Provider" value={provider} onInput={setProvider} />
        <Field label="SPON" value={tokens} onInput={setTokens} />
        <ActionButton
          label="Delegate"
          primary
          disabled={!provider || !tokens}
          run={() => run("delegate_stake", { provider: Number(provider), amount: tokens })}
        />
        {info.is_devnet && (
          <ActionButton label="Get test SPON" run={() => run("faucet", { token: "SPON" })} />
        )}
      </div>
      {data.unbonding.length > 0 && (
        <>
          <h2>On its way back</h2>
          <Table label="On its way back" head={["From provider", "SPON", "Can be withdrawn"]}>
            {data.unbonding.map((request) => (
              <tr key={request.request}>
                <th scope="row">{request.provider}</th>
                <td>{amount(request.tokens)}</td>
                <td>{remaining(request.until)}</td>
              </tr>
            ))}
          </Table>
          <ActionButton label="Withdraw" run={() => run("withdraw_stake")} />
        </>
      )}
      {data.stakes.map((stake) => (
        <Votes key={stake.provider} provider={stake.provider} info={info} />
      ))}
    </>
  );
}

function Votes({ provider, info }: { provider: number; info: Info }) {
  const { data, reload } = useLoaded<SubnetProposal[]>(`subnets/${provider}/proposals`, 30_000);
  if (!data || data.length === 0) return null;
  const run = (action: string, more: object) => start(info, { action, ...more }, reload);
  return (
    <>
      <h2>Votes of provider {provider}'s light nodes</h2>
      <Table
        label={`Votes of provider ${provider}`}
        head={["Change", "State", "Yes", "No", "Needed", "Action"]}
      >
        {data.map(({ proposal, change, state, yes, no, quorum }) => (
          <tr key={proposal}>
            <th scope="row">{change}</th>
            <td>{state}</td>
            <td>{shares(yes)}</td>
            <td>{shares(no)}</td>
            <td>{shares(quorum)}</td>
            <td>
              {state.startsWith("open") && (
                <>
                  <ActionButton label="Yes" run={() => run("vote", { proposal, support: true })} />{" "}
                  <ActionButton label="No" run={() => run("vote", { proposal, support: false })} />
                </>
              )}
              {state === "passed" && (
                <ActionButton label="Carry out" run={() => run("execute_proposal", { proposal })} />
              )}
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}
