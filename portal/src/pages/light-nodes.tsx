// The account's light nodes: what is missing, earnings and announced prices.

import { useState } from "preact/hooks";
import { account } from "../api";
import { amount } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { NeedsWallet, PendingPage } from "../states";
import type { AnnouncedOffer, Info, LightNode, LightNodeStatus } from "../types";
import { ActionButton, Field, Problem } from "../ui";

/** An offer as its owner writes it. */
type WrittenOffer = Record<keyof typeof OFFER_FIELDS, string> & { gpus?: number; gpu?: string };

const OFFER_FIELDS = {
  cpu: "Cores",
  memory: "Memory",
  storage: "Disk",
  core: "Dollars an hour for a core",
  memory_gib: "Dollars an hour for a GiB of memory",
  storage_gib: "Dollars an hour for a GiB of disk",
};
const FIRST_OFFER: WrittenOffer = {
  cpu: "4",
  memory: "8Gi",
  storage: "50Gi",
  core: "0.01",
  memory_gib: "0.002",
  storage_gib: "0.0001",
};

export function LightNodes({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<LightNode[]>(account.value ? "light-nodes" : null, 15_000);
  if (!account.value) return <NeedsWallet title="Light nodes" what="its light nodes" />;
  if (!data) return <PendingPage title="Light nodes" failure={failure} />;
  return (
    <>
      <h1>Light nodes</h1>
      <p>
        A light node is a computer at home that runs containers for tenants through a provider, and gets a
        share of what they pay.
      </p>
      <Problem failure={failure} />
      {data.map((node) => (
        <Node key={node.fizz} fizz={node.fizz} info={info} />
      ))}
      <NewNode info={info} done={reload} />
    </>
  );
}

function Node({ fizz, info }: { fizz: number; info: Info }) {
  const { data, failure, reload } = useLoaded<LightNodeStatus>(`light-nodes/${fizz}`, 15_000);
  if (!data) return <Problem failure={failure} />;
  const run = (action: string, more: object = {}) => start(info, { action, fizz, ...more }, reload);
  const earned = Object.entries(data.to_withdraw ?? {});
  return (
    <section aria-label={`Light node ${fizz}`}>
      <h2>Light node {fizz}</h2>
      <dl>
        <dt>Provider</dt>
        <dd>{data.provider}</dd>
        <dt>New leases</dt>
        <dd>{data.why_not ? `None: ${data.why_not}` : "Possible"}</dd>
        <dt>Your share</dt>
        <dd>{(data.share_bp / 100).toFixed(0)}% of what tenants pay</dd>
        <dt>Delegated</dt>
        <dd>
          {amount(data.delegation.held)} of {amount(data.delegation.needed)} SPON
        </dd>
        <dt>Earned</dt>
        <dd>{earned.map(([token, sum]) => `${amount(sum)} ${token}`).join(", ") || "Nothing to withdraw"}</dd>
      </dl>
      {earned.map(([token]) => (
        <ActionButton
          key={token}
          label={`Withdraw ${token}`}
          run={() => run("withdraw_earnings", { token })}
        />
      ))}
      {data.state !== "left" && (
        <OfferForm
          first={data.offer ? written(data.offer) : FIRST_OFFER}
          label="Announce"
          submit={(offer) => run("announce_prices", { offer })}
        />
      )}
    </section>
  );
}

function NewNode({ info, done }: { info: Info; done: () => void }) {
  const [provider, setProvider] = useState("");
  const [pin, setPin] = useState("");
  return (
    <section class="panel" aria-label="New light node">
      <h2>Add a light node</h2>
      <p class="quiet">
        Install fizz on the computer first. The command <code>fizz pin</code> shows the pin of its key.
      </p>
      <div class="fields">
        <Field label="Provider" value={provider} onInput={setProvider} />
        <Field label="Pin" value={pin} onInput={setPin} />
      </div>
      <OfferForm
        first={FIRST_OFFER}
        label="Register"
        disabled={!provider || !pin}
        submit={(offer) =>
          start(info, { action: "register_light_node", provider: Number(provider), pin, offer }, done)
        }
      />
    </section>
  );
}

function OfferForm(properties: {
  first: WrittenOffer;
  label: string;
  disabled?: boolean;
  submit: (offer: WrittenOffer) => ReturnType<typeof start>;
}) {
  const { first, label, disabled, submit } = properties;
  const [offer, setOffer] = useState(first);
  return (
    <>
      <div class="fields">
        {Object.entries(OFFER_FIELDS).map(([key, name]) => (
          <Field
            key={key}
            label={name}
            value={offer[key as keyof typeof OFFER_FIELDS]}
            onInput={(value) => setOffer({ ...offer, [key]: value })}
          />
        ))}
      </div>
      <ActionButton label={label} primary disabled={disabled ?? false} run={() => submit(offer)} />
    </>
  );
}

function size(mebibytes: number): string {
  return mebibytes % 1_024 === 0 ? `${mebibytes / 1_024}Gi` : `${mebibytes}Mi`;
}

/** What the form does not show stays as it is. */
function written(offer: AnnouncedOffer): WrittenOffer {
  return {
    cpu: `${offer.cpu_millicores / 1_000}`,
    memory: size(offer.memory_mib),
    storage: size(offer.storage_mib),
    gpus: offer.gpus,
    ...offer.dollars_per_hour,
  };
}
