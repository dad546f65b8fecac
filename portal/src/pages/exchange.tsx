// The pool of SPON, STB, the swap reserve and locked allocations, where the market has them.
import { useState } from "preact/hooks";
import { amount, date, short, spon } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import type { Info, SponMarket } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";

export function ExchangeSections({ info, onChange }: { info: Info; onChange: () => void }) {
  const { data, failure, reload } = useLoaded<SponMarket>("exchange", 60_000);
  const [traded, setTraded] = useState("");
  if (!data) return <Problem failure={failure} />;
  const { exchange, has_stb, supply } = data;
  const run = (action: string, more: object = {}) =>
    start(info, { action, ...more }, () => {
      reload();
      onChange();
    });
  const trade = (label: string, action: string, more: object = {}) => (
    <ActionButton label={label} disabled={!traded} run={() => run(action, { amount: traded, ...more })} />
  );
  return (
    <>
      <Problem failure={failure} />
      {(exchange || has_stb) && (
        <>
          <h2>Exchange</h2>
          {exchange && (
            <p class="quiet">
              {exchange.price
                ? `A SPON costs ${amount(exchange.price)} ${exchange.dollar}.`
                : "The pool is empty."}{" "}
              The pool has {spon(exchange.pool_spon)} SPON and {spon(exchange.pool_dollars)} {exchange.dollar}
              . A swap loses at most 2% against this price.
            </p>
          )}
          <div class="row">
            <Field label="Amount to pay" value={traded} onInput={setTraded} />
            {exchange && trade("Buy SPON", "swap", { side: "buy" })}
            {exchange && trade("Sell SPON", "swap", { side: "sell" })}
            {has_stb && trade("Wrap as STB", "wrap")}
            {has_stb && trade("Unwrap STB", "unwrap")}
          </div>
        </>
      )}
      {exchange && (
        <>
          <h2>Swap reserve</h2>
          <p class="quiet">
            Call fees of new versions: {exchange.split ?? "not split"}. The reserve has{" "}
            {exchange.reserve.join(", ")}. Anybody can have it buy and burn SPON once an hour.
          </p>
          <ActionButton label="Buy and burn" run={() => run("buyback")} />
        </>
      )}
      {supply.locks.length > 0 && (
        <>
          <h2>Locked SPON</h2>
          <Table label="Locked SPON" head={["For", "Locked", "Releasable", "From", "Until", "Owner"]}>
            {supply.locks.map((lock) => (
              <tr key={lock.name}>
                <th scope="row">{lock.name}</th>
                <td>{spon(lock.held)}</td>
                <td>{spon(lock.releasable)}</td>
                <td>{date(lock.start)}</td>
                <td>{date(lock.end)}</td>
                <td>{short(lock.owner)}</td>
              </tr>
            ))}
          </Table>
          <ActionButton label="Pay the owners" run={() => run("release_allocations")} />
        </>
      )}
    </>
  );
}
