// The page: navigation, the connected wallet, and running commands.
import { signal } from "@preact/signals";
import { render } from "preact";
import { account, call, isSignedOut, startSession } from "./api";
import { short } from "./format";
import { JobCard } from "./job-card";
import { jobs, loadJobs, toFailure } from "./jobs";
import { MenuButton, Navigation } from "./navigation";
import { Page } from "./routes";
import type { Failure, Info } from "./types";
import { Problem } from "./ui";
import { connect, disconnect, findWallets, wallets } from "./wallet";

const place = signal(location.hash || "#/");
const info = signal<Info | null>(null);
const failure = signal<Failure | null>(null);

function WalletButtons({ info }: { info: Info }) {
  if (account.value) {
    return (
      <button class="btn" type="button" title={account.value} onClick={disconnect}>
        {short(account.value)} · disconnect
      </button>
    );
  }
  if (wallets.value.length === 0) return <span class="quiet">No browser wallet found</span>;
  return wallets.value.map((wallet) => (
    <button
      type="button"
      class="btn btn-primary"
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
        <MenuButton />
        <span class="network quiet">
          {present && (present.is_devnet ? "Devnet" : `Chain ${present.chain_id}`)}
        </span>
        {present && <WalletButtons info={present} />}
      </header>
      <Navigation place={place.value} />
      <main>
        <Problem failure={failure.value} />
        {present && <Page place={place.value} info={present} />}
      </main>
      <aside class="commands" aria-label="Running commands" aria-live="polite">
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
