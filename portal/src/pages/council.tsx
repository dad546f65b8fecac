// The council: its members, its election, and its motions in words.
import { useState } from "preact/hooks";
import { short, spon } from "../format";
import type { Council, Failure } from "../types";
import { ActionButton, Field, Table } from "../ui";

/** Starts an action, and reloads the page's data after it. */
export type Run = (action: string, more?: object) => Promise<Failure | null>;

export function CouncilSection({ council, run }: { council: Council; run: Run }) {
  const { members, has_power, phase, status, candidates, locked, motions } = council;
  const [candidate, setCandidate] = useState("");
  const [amount, setAmount] = useState("");
  const isRunning = phase === "nomination" || phase === "vote";
  return (
    <>
      <h2>Council</h2>
      <p>
        Members: {members.map(short).join(", ") || "none"}.{" "}
        {!has_power && "It decides nothing until a vote lets it."} Election: {status}.
      </p>
      {candidates.length > 0 && (
        <Table label="Candidates" head={["Candidate", "Named by", "Support", "Votes"]}>
          {candidates.map((one) => (
            <tr key={one.candidate}>
              <th scope="row">{one.candidate}</th>
              <td>{one.is_nominee ? "a nominator" : "holders"}</td>
              <td>{spon(one.support)}</td>
              <td>{spon(one.votes)}</td>
            </tr>
          ))}
        </Table>
      )}
      <div class="row">
        {isRunning && (
          <>
            <Field label="Candidate" value={candidate} onInput={setCandidate} />
            <Field label="SPON to lock until a week after the election" value={amount} onInput={setAmount} />
            <ActionButton
              label={phase === "vote" ? "Vote for the candidate" : "Support the candidate"}
              disabled={!candidate || !amount}
              run={() => run("vote_for_candidate", { candidate, amount })}
            />
          </>
        )}
        {(phase === "due" || phase === "counting") && (
          <ActionButton
            label={phase === "due" ? "Open an election" : "Count the votes"}
            run={() => run("advance_election")}
          />
        )}
        {!isRunning && Number(locked) > 0 && (
          <ActionButton label={`Withdraw ${spon(locked)} SPON`} run={() => run("withdraw_votes")} />
        )}
      </div>
      {motions.map(({ motion, title, changes, state, status, approvals, needed }) => (
        <section key={motion} class="proposal" aria-label={`Motion ${motion} of the council`}>
          <h3>
            {motion}. {title}
          </h3>
          <ul>
            {changes.map((change, index) => (
              <li key={index}>{change}</li>
            ))}
          </ul>
          <p>
            {approvals} of {needed} approvals; {status}.
          </p>
          {state === "open" && (
            <ActionButton label="Approve" run={() => run("approve_in_council", { motion })} />
          )}
          {state === "ready" && (
            <ActionButton label="Execute" run={() => run("execute_for_council", { motion })} />
          )}
        </section>
      ))}
    </>
  );
}
