// The passes of this machine, and the exits at which the wallet can buy one (ST-5).

import { useState } from "preact/hooks";
import { account } from "../api";
import { amount, bytes } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { Pending } from "../states";
import type { Info, LocatedExit, PassReport } from "../types";
import { ActionButton, Copyable, Field, Problem, Table } from "../ui";
import { isSame, nameOf } from "./functions";
import { Devices } from "./vpn-devices";

const CLOSING = "Its devices are disconnected, and the unused money comes back.";

export function VpnPage({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<PassReport[]>("vpn/passes", 10_000);
  return (
    <>
      <h1>VPN</h1>
      <p>A pass pays one exit by the byte, up to your limit. The exit sees where your traffic goes.</p>
      <Problem failure={failure} />
      {data?.map((pass) => (
        <Pass key={pass.pass} pass={pass} info={info} onChange={reload} />
      ))}
      <Exits info={info} onBought={reload} />
    </>
  );
}

function Pass({ pass, info, onChange }: { pass: PassReport; info: Info; onChange: () => void }) {
  const [tokens, setTokens] = useState("");
  const id = pass.pass.slice(2, 10);
  const act = (action: string, more = {}) => start(info, { action, pass: pass.pass, ...more }, onChange);
  const used = pass.used_bytes === null ? "?" : bytes(pass.used_bytes);
  const cost = pass.used_bytes === null ? "?" : amount(pass.cost);
  return (
    <section aria-label={`Pass ${id}`}>
      <h2>
        Pass {id} at provider {pass.provider}
      </h2>
      {pass.reason && <p class="notice">No traffic flows: {pass.reason}</p>}
      {pass.warning && <p class="notice">Traffic flows, but {pass.warning}</p>}
      <p>
        {used} of {bytes(pass.limit_bytes)} cost {cost} of {amount(pass.limit)} {pass.token}.{" "}
        {pass.mode === "metered" ? "The exit counts, and signs the bill." : "You sign what both ends count."}
      </p>
      {pass.state !== "ended" && pass.mode === "metered" && <Devices pass={pass} onChange={onChange} />}
      {pass.state !== "ended" && (
        <p>
          SOCKS5 on this machine: <Copyable label="the command" text={`iono vpn socks --pass ${id}`} />
        </p>
      )}
      {isSame(pass.owner, account.value) ? (
        <div class="row">
          <Field label={`More ${pass.token}`} value={tokens} onInput={setTokens} />
          <ActionButton
            label="Top up"
            disabled={!tokens}
            run={() => act("top_up_pass", { amount: tokens })}
          />
          <ActionButton label="Close" confirm={CLOSING} run={() => act("close_pass")} />
        </div>
      ) : (
        <p class="quiet">Only {nameOf(pass.owner, info)} can top it up or close it.</p>
      )}
    </section>
  );
}

function Exits({ info, onBought }: { info: Info; onBought: () => void }) {
  const { data, failure } = useLoaded<LocatedExit[]>("vpn/exits", 30_000);
  const [limit, setLimit] = useState("2");
  const [token, setToken] = useState("");
  const [mode, setMode] = useState("metered");
  const buy = ({ provider, price }: LocatedExit) =>
    start(
      info,
      { action: "buy_pass", provider, limit, token: token || null, mode, max_price: price },
      onBought,
    );
  return (
    <>
      <h2>Buy a pass</h2>
      <Problem failure={failure} />
      {!data && !failure && <Pending failure={null} doing="Asking the providers" />}
      {data?.length === 0 && <p>No exit has answered. The page asks again every 30 seconds.</p>}
      {data && data.length > 0 && (
        <>
          <div class="fields">
            <Field label="Limit in tokens" value={limit} onInput={setLimit} />
            <Field label="Token, if not the default" value={token} onInput={setToken} />
            <label>
              For
              <select class="select" value={mode} onChange={(event) => setMode(event.currentTarget.value)}>
                <option value="metered">any client; the exit counts</option>
                <option value="verified">SOCKS5 alone; both count</option>
              </select>
            </label>
          </div>
          {!account.value && <p>Connect a browser wallet to buy a pass.</p>}
          <Table
            label="Exits"
            head={["Provider", "Region", "Tier", "A gigabyte", "Least limit", "IPv6", "Pass"]}
          >
            {data.map((exit) => (
              <tr key={exit.provider}>
                <th scope="row">{exit.provider}</th>
                <td>{exit.country ? `${exit.region}, ${exit.country}` : exit.region}</td>
                <td>{exit.trust_tier}</td>
                <td>${amount(exit.price)}</td>
                <td>${amount(exit.min_limit)}</td>
                <td>{exit.ipv6 ? "yes" : "no"}</td>
                <td>
                  {exit.has_room ? (
                    <ActionButton label="Buy" disabled={!account.value || !limit} run={() => buy(exit)} />
                  ) : (
                    "full"
                  )}
                </td>
              </tr>
            ))}
          </Table>
        </>
      )}
    </>
  );
}
