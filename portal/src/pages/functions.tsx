// The functions of the wallet and of the key of `iono`, and a field that opens anybody's.

import { useState } from "preact/hooks";
import { account, usesKey } from "../api";
import { Badge } from "../badge";
import { fileName, short } from "../format";
import { useLoaded } from "../load";
import { Pending } from "../states";
import type { FunctionRow, Info } from "../types";
import { Copyable, Field, Problem, Table } from "../ui";

const FIRST_COMMANDS = [
  "iono fn new hello",
  "cd hello && iono fn try Ada",
  "iono fn deploy --budget 20",
  "iono fn call hello Ada",
];

export function Functions({ info }: { info: Info }) {
  const { data, failure } = useLoaded<FunctionRow[]>("functions", 15_000);
  return (
    <>
      <h1>Functions</h1>
      <p>Several providers compute each call, and its result counts when more than two thirds agree.</p>
      <Problem failure={failure} />
      {!data && !failure && <Pending failure={null} doing="Looking for functions" />}
      {data?.length === 0 && <FirstSteps />}
      {data && data.length > 0 && (
        <Table label="Functions" head={["Function", "State", "Owner", "Requests on the chain", "Token"]}>
          {data.map((row) => (
            <tr key={row.id}>
              <th scope="row">
                <a href={`#/functions/${row.id}`}>{fileName(row.name) || short(row.id)}</a>
              </th>
              <td>
                <Badge state={row.state} />
              </td>
              <td>{nameOf(row.owner, info)}</td>
              <td>{row.requests}</td>
              <td>{row.token}</td>
            </tr>
          ))}
        </Table>
      )}
      {data && <Opener />}
    </>
  );
}

function FirstSteps() {
  return (
    <section class="notice" aria-label="First steps">
      No function yet. It is built from files of this machine, so it starts in the terminal:
      <ol>
        {FIRST_COMMANDS.map((command) => (
          <li key={command}>
            <Copyable label={command} text={command} />
          </li>
        ))}
      </ol>
    </section>
  );
}

function Opener() {
  const [typed, setTyped] = useState("");
  const open = (event: Event) => {
    event.preventDefault();
    location.hash = `#/functions/${encodeURIComponent(typed).replaceAll("%2F", "/")}`;
  };
  return (
    <>
      <h2>Anybody's function</h2>
      <form class="row" onSubmit={open}>
        <Field label="Id or OWNER/NAME" value={typed} onInput={setTyped} />
        <button class="btn" type="submit" disabled={!typed}>
          Open
        </button>
      </form>
    </>
  );
}

/** Wallets and the server write addresses in different cases. */
export function isSame(address: string, other: string | null): boolean {
  return address.toLowerCase() === other?.toLowerCase();
}

/** An account in words, if it is one of the user's. */
export function nameOf(address: string, info: Info, otherwise = short(address)): string {
  if (isSame(address, account.value) && !usesKey.value) return "your browser wallet";
  return isSame(address, info.terminal_account) ? "the key of iono" : otherwise;
}
