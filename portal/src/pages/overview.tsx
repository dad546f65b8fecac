// The first page: what runs, what it costs and what needs attention. Without a lease it shows the next step.
import { Check, Coins, type LucideIcon, Rocket, Wallet } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { account } from "../api";
import { rounded, span } from "../format";
import { available, hasEnded, hourlyRates, nextEnd, troubleOf } from "../lease-figures";
import { useLoaded } from "../load";
import { PendingPage } from "../states";
import type { Funds, Info, LeaseSummary } from "../types";
import { Problem } from "../ui";
import { wallets } from "../wallet";
import { LeaseTable } from "./leases";

const REFRESH_MS = 10_000;

export function Overview({ info }: { info: Info }) {
  const leases = useLoaded<LeaseSummary[]>(account.value ? "leases" : null, REFRESH_MS);
  const funds = useLoaded<Funds>(account.value ? "account" : null, REFRESH_MS);
  const failure = leases.failure ?? funds.failure;
  if (!account.value) {
    return (
      <>
        <h1>Overview</h1>
        <p>Rent containers and GPUs from any provider, and pay by the second.</p>
        <NextSteps info={info} funds={null} />
      </>
    );
  }
  if (!leases.data || !funds.data) return <PendingPage title="Overview" failure={failure} />;
  const live = leases.data.filter((lease) => !hasEnded(lease));
  return (
    <>
      <h1>Overview</h1>
      <Problem failure={failure} />
      <Figures leases={live} funds={funds.data} token={info.token ?? info.tokens[0] ?? ""} />
      <Troubles leases={live} />
      {live.length === 0 && <NextSteps info={info} funds={funds.data} />}
      {live.length > 0 && (
        <>
          <h2>What runs</h2>
          <LeaseTable leases={live} />
        </>
      )}
    </>
  );
}

/** `token` is the one to show while no lease is billed. */
function Figures({ leases, funds, token }: { leases: LeaseSummary[]; funds: Funds; token: string }) {
  const rates = hourlyRates(leases);
  const tokens = rates.size > 0 ? [...rates.keys()] : [token];
  const amounts = (of: (token: string) => number) =>
    tokens.map((one) => `${rounded(of(one))} ${one}`).join(", ");
  const active = leases.filter((lease) => lease.state === "active").length;
  const end = nextEnd(leases);
  return (
    <div class="figures">
      <Figure title="Active leases" value={String(active)}>
        {leases.length > active && `and ${leases.length - active} waiting or paused`}
      </Figure>
      <Figure title="Price of an hour" value={amounts((one) => rates.get(one) ?? 0)}>
        before fees
      </Figure>
      <Figure title="Available" value={amounts((one) => available(funds, one))}>
        beside what leases hold
      </Figure>
      <Figure title="Next end" value={end ? span(end.seconds) : "–"}>
        {end && `of the paid time of lease ${end.lease}`}
      </Figure>
    </div>
  );
}

function Figure({ title, value, children }: { title: string; value: string; children: ComponentChildren }) {
  return (
    <section class="stat" aria-label={title}>
      <div class="stat-title">{title}</div>
      <div class="stat-value">{value}</div>
      <div class="stat-desc">{children}</div>
    </section>
  );
}

function Troubles({ leases }: { leases: LeaseSummary[] }) {
  const troubled = leases.filter(troubleOf);
  if (troubled.length === 0) return null;
  return (
    <>
      <h2>Needs attention</h2>
      {troubled.map((lease) => (
        <p class="notice urgent" key={lease.order}>
          <a href={`#/leases/${lease.order}`}>Lease {lease.order}</a> {troubleOf(lease)}
        </p>
      ))}
    </>
  );
}

/** `funds` is `null` while no browser wallet is connected. */
function NextSteps({ info, funds }: { info: Info; funds: Funds | null }) {
  const hasMoney = funds !== null && info.tokens.some((token) => available(funds, token) > 0);
  return (
    <>
      <h2>Start a container</h2>
      <ol class="cards">
        <Step Icon={Wallet} isDone={funds !== null} title="1. Connect a browser wallet">
          {wallets.value.length > 0
            ? "It holds your key, and confirms each payment. Its button is at the top of the page."
            : "This browser has none. Install one, or rent in the terminal with the key of iono."}
        </Step>
        <Step Icon={Coins} isDone={hasMoney} title={<a href="#/money">2. Get money</a>}>
          {info.is_devnet
            ? "This network gives you test money."
            : `Send ${info.tokens.join(" or ")} to your account, and some ether for gas.`}
        </Step>
        <Step Icon={Rocket} isDone={false} title={<a href="#/deploy">3. Choose what to run</a>}>
          A notebook, a language model, a database, or any image.
        </Step>
      </ol>
    </>
  );
}

function Step(properties: {
  Icon: LucideIcon;
  isDone: boolean;
  title: ComponentChildren;
  children: ComponentChildren;
}) {
  const { Icon, isDone, title, children } = properties;
  return (
    <li class="card">
      <strong class="card-title">
        <span class="symbol">{isDone ? <Check /> : <Icon />}</span>
        {title}
      </strong>
      <span class="quiet">{isDone ? "Done." : children}</span>
    </li>
  );
}
