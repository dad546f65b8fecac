// Licenses of Slark nodes: buying, giving them to an operator, and tiers.
import { useState } from "preact/hooks";
import { account } from "../api";
import { amount } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import type { Info, License, LicenseTier } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";

const TIERS = [1, 2, 3, 4, 5, 6];

export function Slark({ info }: { info: Info }) {
  const tiers = useLoaded<LicenseTier[]>("licenses/tiers", 30_000);
  const own = useLoaded<License[]>(account.value ? "licenses" : null, 15_000);
  const reload = () => {
    tiers.reload();
    own.reload();
  };
  const forSale = (tiers.data ?? []).filter((tier) => tier.for_sale > 0);
  return (
    <>
      <h1>Slark licenses</h1>
      <p>
        Slark nodes check that providers have what they rent out. Each needs a license. If you do not run a
        node yourself, offer yours to an operator.
      </p>
      <Problem failure={tiers.failure ?? own.failure} />
      {account.value &&
        own.data?.map((license) => (
          <OwnLicense key={license.license} license={license} info={info} done={reload} />
        ))}
      <h2>For sale</h2>
      {forSale.length === 0 && <p class="quiet">No licenses are for sale now.</p>}
      {forSale.length > 0 && (
        <Table label="For sale" head={["Tier", "Price", "Left", "Action"]}>
          {forSale.map(({ tier, price, token, for_sale }) => (
            <tr key={tier}>
              <th scope="row">{tier}</th>
              <td>
                {amount(price ?? "")} {token}
              </td>
              <td>{for_sale}</td>
              <td>
                <ActionButton
                  label="Buy"
                  disabled={!account.value}
                  run={() => start(info, { action: "buy_license", tier, max_price: price }, reload)}
                />
              </td>
            </tr>
          ))}
        </Table>
      )}
    </>
  );
}

function OwnLicense({ license, info, done }: { license: License; info: Info; done: () => void }) {
  const { license: id, tier, operator, offered_to, banned } = license;
  const [chosen, setChosen] = useState("");
  const [highest, setHighest] = useState(tier);
  const run = (action: string, more: object = {}) => start(info, { action, license: id, ...more }, done);
  const use = banned
    ? "Banned"
    : operator
      ? `Used by operator ${operator}`
      : offered_to
        ? `Offered to operator ${offered_to}`
        : "Not used";
  return (
    <section aria-label={`License ${id}`}>
      <h2>License {id}</h2>
      <p>
        Tier {tier}. {use}.
      </p>
      <div class="row">
        {operator ? (
          <ActionButton label="End its use" run={() => run("release_license")} />
        ) : (
          <>
            <Field label="Operator" value={chosen} onInput={setChosen} />
            <ActionButton
              label="Offer"
              disabled={!chosen}
              run={() => run("offer_license", { operator: Number(chosen) })}
            />
          </>
        )}
        <label>
          Promote it up to tier{" "}
          <select
            class="select"
            value={highest}
            onChange={(event) => setHighest(Number(event.currentTarget.value))}
          >
            {TIERS.map((number) => (
              <option key={number}>{number}</option>
            ))}
          </select>
        </label>
        <ActionButton label="Agree" run={() => run("consent", { tier: highest })} />
      </div>
    </section>
  );
}
