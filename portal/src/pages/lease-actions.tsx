// What a tenant can do with a lease.
import { useState } from "preact/hooks";
import { usesKey } from "../api";
import { type Option, SelectField } from "../fields";
import { counted, rounded, span } from "../format";
import type { Failure, LeaseFacts } from "../types";
import { ActionButton } from "../ui";

const HOUR_SECONDS = 3_600;
const EXTENSIONS = [1, 8, 24, 168, 720].map((hours): Option => [String(hours), span(hours * HOUR_SECONDS)]);
const STARS = [5, 4, 3, 2, 1].map((stars): Option => [String(stars), counted(stars, "star")]);

/** Starts an action on the lease. */
export type Run = (action: string, choices?: object) => Promise<Failure | null>;

export function LeaseButtons({ lease, facts, run }: { lease: number; facts: LeaseFacts | null; run: Run }) {
  return (
    <div class="row">
      <ActionButton label="Restart" run={() => run("restart")} />
      <a class="btn" href={`#/leases/${lease}/update`}>
        Change its manifest
      </a>
      {usesKey.value && facts?.has_persistent_volume && (
        <ActionButton
          label="Take a snapshot"
          confirm="The lease stands still while its volumes are copied into your default vault, which bills their size. Go on?"
          run={() => run("take_snapshot")}
        />
      )}
      <ActionButton
        label="Close"
        confirm={`End lease ${lease}? Its data is deleted. What was not used returns to your escrow account.`}
        run={() => run("close")}
      />
    </div>
  );
}

export function Extend({ hourWithFee, token, run }: { hourWithFee: number; token: string; run: Run }) {
  const [hours, setHours] = useState("24");
  return (
    <div class="row">
      <SelectField label="Extend by" options={EXTENSIONS} value={hours} onChange={setHours} />
      <ActionButton label="Extend" run={() => run("extend", { duration: Number(hours) * HOUR_SECONDS })} />
      <span class="quiet">
        That costs at most {rounded(hourWithFee * Number(hours))} {token} with fees.
      </span>
    </div>
  );
}

export function Rating({ provider, run }: { provider: number; run: Run }) {
  const [stars, setStars] = useState("5");
  return (
    <div class="row">
      <SelectField label={`Give provider ${provider}`} options={STARS} value={stars} onChange={setStars} />
      <ActionButton label="Rate" run={() => run("rate", { stars: Number(stars) })} />
    </div>
  );
}
