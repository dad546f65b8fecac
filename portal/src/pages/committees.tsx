// Committees with their motions in words, where the market has them.
import { useState } from "preact/hooks";
import { date, short, spon } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import type { Committees, CommitteesAndCouncil, Info, Motion } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";
import { CouncilSection, type Run } from "./council";

export function CommitteeSections({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<CommitteesAndCouncil>("committees", 60_000);
  if (!data) return <Problem failure={failure} />;
  const run: Run = (action, more = {}) => start(info, { action, ...more }, reload);
  return (
    <>
      <Problem failure={failure} />
      {data.committees && <CommitteeTable all={data.committees} run={run} />}
      {data.motions.map((motion) => (
        <MotionSection key={motion.motion} one={motion} run={run} />
      ))}
      {data.council && <CouncilSection council={data.council} run={run} />}
    </>
  );
}

function CommitteeTable({ all, run }: { all: Committees; run: Run }) {
  const [amount, setAmount] = useState("");
  const powersOf = (committee: number) =>
    all.powers
      .filter((one) => one.committee === committee)
      .map(({ power, pool }) => (pool === null ? power : `${power}, with ${spon(pool)} SPON`));
  return (
    <>
      <h2>Committees</h2>
      <p class="quiet">
        A committee is active above 1% of all SPON. A motion needs more than half of its tokens, and a vote
        locks yours for five days.
      </p>
      <Field label="SPON to delegate" value={amount} onInput={setAmount} />
      <Table label="Committees" head={["Committee", "Decides", "SPON", "Yours", "Action"]}>
        {all.committees.map(({ committee, name, tokens, is_active, own, locked_until }) => (
          <tr key={committee}>
            <th scope="row">
              {committee}. {name}
            </th>
            <td>{powersOf(committee).join("; ") || "nothing"}</td>
            <td>
              {spon(tokens)}
              {!is_active && ", inactive"}
            </td>
            <td>
              {spon(own)}
              {locked_until && `, locked until ${date(locked_until)}`}
            </td>
            <td>
              <ActionButton
                label="Delegate"
                disabled={!amount}
                run={() => run("delegate_to_committee", { committee, amount })}
              />{" "}
              <ActionButton
                label="Withdraw"
                disabled={Number(own) === 0 || locked_until !== null}
                run={() => run("withdraw_from_committee", { committee })}
              />
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}

function MotionSection({ one, run }: { one: Motion; run: Run }) {
  const { motion, committee, effect, filer, evidence, state, status, yes, no, total, fee, apps } = one;
  const [app, setApp] = useState("");
  const vote = (choice: string) => run("vote_on_motion", { motion, choice });
  const isRound = one.power === "app-mining";
  const isDue = Number(fee) > 0 || apps.some(({ due }) => Number(due) > 0);
  const canClose = !one.is_closed && state !== "open" && state !== "waiting";
  return (
    <section class="proposal" aria-label={`Motion ${motion}`}>
      <h3>
        Motion {motion} of committee {committee}
      </h3>
      <p class="wraps">A vote for it is to {effect}.</p>
      {filer && (
        <p class="quiet wraps">
          {short(filer)} says: {evidence}
        </p>
      )}
      {apps.map(({ function: id, votes }) => (
        <p key={id} class="wraps">
          {spon(votes)} votes for {id}
        </p>
      ))}
      <p>
        {spon(yes)} yes and {spon(no)} no, of {spon(total)} SPON; {status}.
      </p>
      <div class="row">
        {one.takes_votes && isRound && (
          <>
            <Field label="Id of a function" value={app} onInput={setApp} />
            <ActionButton label="Vote" disabled={!app} run={() => vote(app)} />
          </>
        )}
        {one.takes_votes &&
          !isRound &&
          ["Yes", "No"].map((label) => <ActionButton key={label} label={label} run={() => vote(label)} />)}
        {(canClose || isDue) && (
          <ActionButton label={canClose ? "Close" : "Collect"} run={() => run("close_motion", { motion })} />
        )}
      </div>
    </section>
  );
}
