// The first page: what runs, what it costs and what needs attention. Without a lease it shows the next step.
import { Coins, Wallet } from "lucide-preact";
import { account, usesKey } from "../api";
import { byUrgency, Finding, needsAttention } from "../findings";
import { rounded, roundedDown, span } from "../format";
import { available, hasEnded, secondsOfMoney } from "../lease-figures";
import { useLoaded } from "../load";
import { Empty, KeyCommand, Pending, PendingPage } from "../states";
import type { Funds, Info, LeaseTotals, ListedLease, Service } from "../types";
import { Figure, Problem, Title } from "../ui";
import { wallets } from "../wallet";
import { RecentCosts } from "./costs";
import { FirstTemplates } from "./gallery";
import { LeaseTable } from "./leases";
import { ServiceTable } from "./services";

const REFRESH_MS = 10_000;
/** The overview shows so many entries of each list. */
const MAX_ENTRIES = 5;
const YEAR_SECONDS = 365 * 86_400;
const FIRST_TEMPLATES = ["web", "jupyter", "postgres"];

export function Overview({ info }: { info: Info }) {
  const totals = useLoaded<LeaseTotals>(account.value ? "overview" : null, REFRESH_MS);
  const funds = useLoaded<Funds>(account.value ? "account" : null, REFRESH_MS);
  const failure = totals.failure ?? funds.failure;
  if (!account.value) return <WithoutAccount />;
  if (!totals.data || !funds.data) return <PendingPage title="Overview" failure={failure} />;
  const isIdle = totals.data.active + totals.data.waiting === 0;
  return (
    <>
      <Title name="Overview">
        <a class="btn btn-primary" href="#/deploy">
          Deploy a container
        </a>
      </Title>
      <Problem failure={failure} />
      <Figures totals={totals.data} funds={funds.data} token={info.token ?? info.tokens[0] ?? ""} />
      {isIdle && <NextStep info={info} funds={funds.data} />}
      <Running hasLeases={!isIdle} />
      <RecentCosts />
    </>
  );
}

function WithoutAccount() {
  return (
    <>
      <h1>Overview</h1>
      <p>Rent containers and GPUs from any provider, and pay by the second.</p>
      <Empty Icon={Wallet} title="Choose who pays">
        <p>
          {wallets.value.length > 0
            ? "Connect your browser wallet at the top of the page, and it confirms each payment. Or start"
            : "This browser has no wallet, and needs none. Start"}{" "}
          the portal with the most that it may spend, and it rents with the key of iono:
        </p>
        <KeyCommand />
      </Empty>
      <h2>What you can start</h2>
      <FirstTemplates names={FIRST_TEMPLATES} />
    </>
  );
}

function NextStep({ info, funds }: { info: Info; funds: Funds }) {
  if (info.tokens.some((token) => available(funds, token) > 0)) {
    return (
      <>
        <h2>Start something</h2>
        <FirstTemplates names={FIRST_TEMPLATES} />
      </>
    );
  }
  const needsEther = !(usesKey.value && info.has_paymaster);
  return (
    <Empty Icon={Coins} title="Your account has no money yet">
      <p>
        {info.is_devnet
          ? "This network gives you test money."
          : `Send ${info.tokens.join(" or ")} to your account${needsEther ? ", and some ether for gas" : ""}.`}
      </p>
      <a class="btn" href="#/money">
        Get money
      </a>
    </Empty>
  );
}

function describeLasting(seconds: number | null): string {
  if (seconds === null) return "outside of leases";
  return `lasts ${seconds > YEAR_SECONDS ? "over a year" : span(seconds)} at this price`;
}

/** `token` is the one to show while no lease is billed. */
function Figures({ totals, funds, token }: { totals: LeaseTotals; funds: Funds; token: string }) {
  const { active, waiting, next_end } = totals;
  const rents = totals.rents.length > 0 ? totals.rents : [{ token, per_hour: "0" }];
  const prices = rents.map((rent) => `${rounded(Number(rent.per_hour))} ${rent.token}`);
  const money = rents.map((rent) => `${roundedDown(available(funds, rent.token))} ${rent.token}`);
  return (
    <div class="figures">
      <Figure title="Active leases" value={active.toLocaleString("en")}>
        {waiting > 0 && `and ${waiting} waiting or paused`}
      </Figure>
      <Figure title="Price of an hour" value={prices.join(", ")}>
        with fees
      </Figure>
      <Figure title="Available" value={money.join(", ")}>
        {describeLasting(secondsOfMoney(totals, funds))}
      </Figure>
      <Figure title="Next end" value={next_end ? span(next_end.seconds) : "–"}>
        {next_end && <a href={`#/leases/${next_end.lease}`}>Lease {next_end.lease}</a>}
      </Figure>
    </div>
  );
}

/** These lists take longer than the figures, since every provider is asked. */
function Running({ hasLeases }: { hasLeases: boolean }) {
  const { data, failure } = useLoaded<ListedLease[]>(hasLeases ? "leases" : null, REFRESH_MS);
  const services = useLoaded<Service[]>(usesKey.value ? "services" : null, REFRESH_MS).data ?? [];
  const leases = hasLeases ? (data ?? []).filter((lease) => !hasEnded(lease)) : [];
  return (
    <>
      <Troubles leases={leases} services={services} />
      {services.length > 0 && (
        <>
          <h2>Services</h2>
          <ServiceTable services={services.slice(0, MAX_ENTRIES)} />
          {services.length > MAX_ENTRIES && <a href="#/services">All {services.length} services</a>}
        </>
      )}
      {hasLeases && (
        <>
          <h2>Leases</h2>
          {data ? <Problem failure={failure} /> : <Pending failure={failure} doing="Asking the providers" />}
          {leases.length > 0 && <LeaseTable leases={leases.slice(-MAX_ENTRIES)} />}
          {leases.length > MAX_ENTRIES && <a href="#/leases">All {leases.length} leases</a>}
        </>
      )}
    </>
  );
}

function Troubles({ leases, services }: { leases: ListedLease[]; services: Service[] }) {
  const ofServices = services.flatMap(({ name, findings = [] }) =>
    findings.map((finding) => ({ finding, link: { to: `#/services/${name}`, name: `Service ${name}` } })),
  );
  const ofLeases = leases.flatMap(({ order, findings }) =>
    findings.map((finding) => ({ finding, link: { to: `#/leases/${order}`, name: `Lease ${order}` } })),
  );
  const all = [...ofServices, ...ofLeases]
    .filter(({ finding }) => needsAttention(finding))
    .sort((a, b) => byUrgency(a.finding, b.finding));
  if (all.length === 0) return null;
  return (
    <>
      <h2>Needs attention</h2>
      {all.slice(0, MAX_ENTRIES).map(({ finding, link }) => (
        <Finding key={`${link.to} ${finding.name}`} finding={finding} link={link} />
      ))}
      {all.length > MAX_ENTRIES && <p class="quiet">{all.length - MAX_ENTRIES} more need attention.</p>}
    </>
  );
}
