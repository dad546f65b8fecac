// Proposals of the network in words, and the account's votes.

import { short, spon } from "../format";
import { start } from "../jobs";
import { useLoaded } from "../load";
import { PendingPage } from "../states";
import type { Info, NetworkProposal } from "../types";
import { ActionButton, Problem } from "../ui";
import { CommitteeSections } from "./committees";

export function VotesPage({ info }: { info: Info }) {
  const { data, failure, reload } = useLoaded<NetworkProposal[]>("proposals", 60_000);
  if (!data) return <PendingPage title="Votes" failure={failure} />;
  const run = (action: string, more: object) => start(info, { action, ...more }, reload);
  return (
    <>
      <h1>Votes</h1>
      <p>
        SPON that is staked with providers governs the network. A title is the proposer's own text; the
        changes below it are what would be executed.
      </p>
      <Problem failure={failure} />
      {data.length === 0 && <p>There are no proposals.</p>}
      {data.map(({ proposal, title, proposer, changes, state, status, yes, no, abstain, quorum }) => (
        <section key={proposal} class="proposal" aria-label={`Proposal ${proposal}`}>
          <h2>
            {proposal}. {title}
          </h2>
          <p class="quiet">
            By {short(proposer)}; {status}
          </p>
          <ul>
            {changes.map((change, index) => (
              <li key={index}>{change}</li>
            ))}
          </ul>
          {quorum !== null && (
            <p>
              {spon(yes)} yes, {spon(no)} no, {spon(abstain)} abstain. The quorum is {spon(quorum)} SPON.
            </p>
          )}
          <div class="row">
            {state === "open" &&
              ["Yes", "No", "Abstain"].map((label) => (
                <ActionButton
                  key={label}
                  label={label}
                  run={() => run("cast_vote", { proposal, choice: label.toLowerCase() })}
                />
              ))}
            {state === "passed" && (
              <ActionButton label="Queue" run={() => run("queue_change", { proposal })} />
            )}
            {state === "ready" && (
              <ActionButton label="Execute" run={() => run("execute_change", { proposal })} />
            )}
          </div>
        </section>
      ))}
      <CommitteeSections info={info} />
    </>
  );
}
