// What the account's stakes and licenses earn, and what keeps its providers from the next tier.

import { useState } from "preact/hooks";
import { account } from "../api";
import { spon } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type { Failure, Info, RewardPool, RewardStatement, TierMove, TierStanding } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";

type Run = (action: string, more?: object) => Promise<Failure | null>;

/** Rewards change once an era. */
const RELOAD = 300_000;
const MODES = [
  { mode: "off", button: "Let me claim", text: "Rewards wait for your claim." },
  { mode: "pay", button: "Pay out each era", text: "Rewards are paid to you after each era." },
  { mode: "restake", button: "Restake each era", text: "Rewards are staked again after each era." },
];

export function RewardsPage({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<RewardStatement>(account.value ? "rewards" : null, RELOAD);
  if (!account.value) return <NeedsWallet title="Rewards" what="its rewards" />;
  if (!data) return <PendingPage title="Rewards" failure={failure} />;
  const run: Run = (action, more = {}) => start(info, { action, ...more }, reload);
  const { pools, licenses, earned } = data;
  const fromLicenses = Number(licenses.liquid) + (licenses.provider ? Number(licenses.to_delegate) : 0);
  const claimable = pools.reduce((sum, pool) => sum + Number(pool.claimable), fromLicenses);
  return (
    <>
      <h1>Rewards</h1>
      <p>
        This is era {data.era}. SPON that is staked throughout an era earns a part of its provider's rewards.
        They can be slashed until they are claimed.
      </p>
      <Problem failure={failure} />
      <div class="row">
        <strong>{spon(String(claimable))} SPON to claim</strong>
        <ActionButton label="Claim" primary disabled={claimable === 0} run={() => run("claim_rewards")} />
      </div>
      {earned.length > 0 && (
        <Table label="Rewards by era" head={["Era", "From", "SPON"]}>
          {earned.map((one) => (
            <tr key={`${one.era} ${one.provider}`}>
              <th scope="row">{one.era}</th>
              <td>{one.provider ? `Provider ${one.provider}` : "Licenses"}</td>
              <td>{spon(one.spon)}</td>
            </tr>
          ))}
        </Table>
      )}
      {pools.map((pool) => (
        <Pool key={pool.provider} pool={pool} run={run} />
      ))}
      {(licenses.provider !== null || Number(licenses.to_delegate) > 0) && (
        <Licenses licenses={licenses} run={run} />
      )}
    </>
  );
}

function Pool({ pool, run }: { pool: RewardPool; run: Run }) {
  const { provider } = pool;
  const { data, failure } = useLoaded<TierStanding>(`tiers/${provider}`, RELOAD);
  return (
    <section aria-label={`Provider ${provider}`}>
      <h2>
        Provider {provider}, trust tier {pool.tier}
      </h2>
      <p>
        You have staked {spon(pool.staked)} SPON
        {pool.next_era !== null && `, and would earn about ${spon(pool.next_era)} in the next era`}. Its
        commission is {pool.commission_bp / 100}%
        {pool.commission_changes.map((change) => `, and ${change.bp / 100}% from era ${change.from_era} on`)}.
      </p>
      <Problem failure={failure} />
      {data?.promotion && <Move name="Promotion" move={data.promotion} />}
      {data?.demotion && <Move name="Demotion" move={data.demotion} />}
      <p>{MODES.find(({ mode }) => mode === pool.auto)?.text}</p>
      <div class="row">
        {MODES.filter(({ mode }) => mode !== pool.auto).map(({ mode, button }) => (
          <ActionButton key={mode} label={button} run={() => run("set_auto_claim", { provider, mode })} />
        ))}
      </div>
    </section>
  );
}

function Move({ name, move }: { name: string; move: TierMove }) {
  return (
    <p>
      {name} to tier {move.tier}: {move.eras} of {move.eras_needed} eras in a row.
      {move.missing.length > 0 && ` It lacks ${move.missing.join("; ")}.`}
    </p>
  );
}

function Licenses({ licenses, run }: { licenses: RewardStatement["licenses"]; run: Run }) {
  const [provider, setProvider] = useState("");
  return (
    <section aria-label="Licenses">
      <h2>Licenses</h2>
      <p>
        A fifth of their earnings is paid to you. The rest, now {spon(licenses.to_delegate)} SPON,{" "}
        {licenses.provider
          ? `is delegated to provider ${licenses.provider}`
          : "waits until you choose a provider to delegate it to"}
        .
      </p>
      <div class="row">
        <Field label="Provider" value={provider} onInput={setProvider} />
        <ActionButton
          label="Choose"
          disabled={!provider}
          run={() => run("delegate_earnings", { provider: Number(provider) })}
        />
      </div>
    </section>
  );
}
