// The page: navigation, the connected wallet, and running commands.
import { signal } from "@preact/signals";
import { render } from "preact";
import { account, call, isSignedOut, startSession } from "./api";
import { short } from "./format";
import { jobs, loadJobs, toFailure } from "./jobs";
import { Deploy } from "./pages/deploy";
import { FunctionPage } from "./pages/function";
import { Functions } from "./pages/functions";
import { Gallery, TemplatePage } from "./pages/gallery";
import { LeasePage } from "./pages/lease";
import { Leases } from "./pages/leases";
import { LightNodes } from "./pages/light-nodes";
import { MarketPage } from "./pages/market";
import { Money } from "./pages/money";
import { RewardsPage } from "./pages/rewards";
import { RunPage } from "./pages/run";
import { Runs } from "./pages/runs";
import { Slark } from "./pages/slark";
import { StakePage } from "./pages/stake";
import { StoragePage } from "./pages/storage";
import { VotesPage } from "./pages/votes";
import { VpnPage } from "./pages/vpn";
import type { Failure, Info } from "./types";
import { JobCard, Problem } from "./ui";
import { connect, disconnect, findWallets, wallets } from "./wallet";

const GROUPS = {
  Rent: [
    ["#/", "Market"],
    ["#/deploy", "Deploy"],
    ["#/leases", "Leases"],
    ["#/jobs", "Jobs"],
    ["#/storage", "Storage"],
    ["#/functions", "Functions"],
    ["#/vpn", "VPN"],
    ["#/money", "Money"],
  ],
  Earn: [
    ["#/stake", "Stake"],
    ["#/rewards", "Rewards"],
    ["#/light-nodes", "Light nodes"],
    ["#/slark", "Slark"],
    ["#/votes", "Votes"],
  ],
} as const;

const place = signal(location.hash || "#/");
const info = signal<Info | null>(null);
const failure = signal<Failure | null>(null);

function isOpen(page: string): boolean {
  return page === "#/" ? place.value === page : place.value.startsWith(page);
}

function Page({ info }: { info: Info }) {
  const [, lease, update] = /^#\/leases\/(\d+)(\/update)?$/.exec(place.value) ?? [];
  if (lease && update) return <Deploy key={lease} info={info} lease={Number(lease)} />;
  if (lease) return <LeasePage key={lease} lease={Number(lease)} info={info} />;
  const [, template, yaml] = /^#\/deploy\/templates\/([\w-]+)(\/yaml)?$/.exec(place.value) ?? [];
  if (template && yaml) return <Deploy key={template} info={info} template={template} />;
  if (template) return <TemplatePage key={template} info={info} name={template} />;
  const [, job] = /^#\/jobs\/([\w-]+)$/.exec(place.value) ?? [];
  if (job) return <RunPage key={job} job={job} />;
  const [, name] = /^#\/functions\/(.+)$/.exec(place.value) ?? [];
  if (name) return <FunctionPage key={`${name} ${account.value}`} name={name} info={info} />;
  switch (place.value) {
    case "#/deploy":
      return <Gallery />;
    case "#/deploy/yaml":
      return <Deploy info={info} />;
    case "#/jobs":
      return <Runs />;
    case "#/storage":
      return <StoragePage />;
    case "#/functions":
      return <Functions info={info} />;
    case "#/vpn":
      return <VpnPage info={info} />;
    case "#/leases":
      return <Leases info={info} />;
    case "#/money":
      return <Money info={info} />;
    case "#/stake":
      return <StakePage info={info} />;
    case "#/rewards":
      return <RewardsPage info={info} />;
    case "#/votes":
      return <VotesPage info={info} />;
    case "#/light-nodes":
      return <LightNodes info={info} />;
    case "#/slark":
      return <Slark info={info} />;
    default:
      return <MarketPage />;
  }
}

function WalletButtons({ info }: { info: Info }) {
  if (account.value) {
    return (
      <button type="button" title={account.value} onClick={disconnect}>
        {short(account.value)} · disconnect
      </button>
    );
  }
  if (wallets.value.length === 0) return <span class="quiet">No browser wallet found</span>;
  return wallets.value.map((wallet) => (
    <button
      type="button"
      class="primary"
      key={wallet.info.uuid}
      onClick={() =>
        connect(wallet, info)
          .then(() => loadJobs(info))
          .catch((error) => {
            failure.value = toFailure(error);
          })
      }
    >
      Connect {wallet.info.name}
    </button>
  ));
}

function App() {
  if (isSignedOut.value) {
    return (
      <main>
        <h1>Open the portal's link</h1>
        <p>
          This page has no session any more. Open the link that <code>iono portal</code> printed last in the
          terminal.
        </p>
      </main>
    );
  }
  const present = info.value;
  return (
    <>
      <header class="top">
        <strong>Ionosphere</strong>
        <div class="groups">
          {Object.entries(GROUPS).map(([group, pages]) => (
            <nav key={group} aria-label={group}>
              <span>{group}</span>
              {pages.map(([to, name]) => (
                <a key={to} href={to} aria-current={isOpen(to) ? "page" : undefined}>
                  {name}
                </a>
              ))}
            </nav>
          ))}
        </div>
        {present && <WalletButtons info={present} />}
      </header>
      <main>
        <Problem failure={failure.value} />
        {present && <Page info={present} />}
      </main>
      <aside aria-label="Running commands" aria-live="polite">
        {present && jobs.value.map((job) => <JobCard key={job.id} job={job} info={present} />)}
      </aside>
    </>
  );
}

window.addEventListener("hashchange", () => {
  place.value = location.hash || "#/";
  failure.value = null;
  window.scrollTo(0, 0);
});

render(<App />, document.body);
startSession()
  .then(() => call<Info>("info"))
  .then((loaded) => {
    place.value = location.hash || "#/";
    info.value = loaded;
    findWallets(loaded);
  })
  .catch((error) => {
    failure.value = toFailure(error);
  });
// A wallet that connects again after a reload has jobs that may still run.
account.subscribe((owner) => {
  if (owner && info.value) void loadJobs(info.value);
});
