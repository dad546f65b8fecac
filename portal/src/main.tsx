// The page: navigation, the account, and running commands.
import { signal } from "@preact/signals";
import { render } from "preact";
import { KeyAccount, WalletButtons } from "./account-bar";
import { account, get, isOffline, isSignedOut, startSession, usesKey } from "./api";
import { FloatingJobs } from "./job-card";
import { loadJobs, toFailure } from "./jobs";
import { keepReading } from "./load";
import { MenuButton, Navigation } from "./navigation";
import { Page } from "./routes";
import type { Failure, Info } from "./types";
import { Problem } from "./ui";
import { findWallets } from "./wallet";

const OFFLINE: Failure = {
  code: "failed",
  message: "The portal does not answer.",
  hint: "This page keeps trying. Does `iono portal` still run in the terminal?",
};

const place = signal(location.hash || "#/");
const info = signal<Info | null>(null);
const failure = signal<Failure | null>(null);

function showFailure(error: unknown): void {
  failure.value = toFailure(error);
}

/** The keyboard then goes on in the page, and not in the navigation. */
function focusPage(): void {
  document.querySelector("main")?.focus({ preventScroll: true });
}

async function loadInfo(): Promise<void> {
  const loaded = await get<Info>("info");
  failure.value = null;
  place.value = location.hash || "#/";
  usesKey.value = loaded.key_account !== null;
  info.value = loaded;
  account.value = loaded.key_account;
  if (!usesKey.value) findWallets(loaded);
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
        <button type="button" class="btn skip" onClick={focusPage}>
          Skip to the page
        </button>
        <MenuButton />
        <span class="network quiet">
          {present && (present.is_devnet ? "Devnet" : `Chain ${present.chain_id}`)}
        </span>
        {present?.key_account && <KeyAccount address={present.key_account} />}
        {present && !present.key_account && <WalletButtons info={present} onFailure={showFailure} />}
      </header>
      <Navigation place={place.value} />
      <main tabIndex={-1}>
        <Problem failure={failure.value} />
        {present && <Page place={place.value} info={present} />}
      </main>
      <aside class="commands" aria-label="Running commands" aria-live="polite">
        <Problem failure={isOffline.value ? OFFLINE : null} />
        {present && <FloatingJobs info={present} />}
      </aside>
    </>
  );
}

window.addEventListener("hashchange", () => {
  // A new link in the same tab does not load the page again by itself.
  if (location.hash.startsWith("#key=")) return location.reload();
  place.value = location.hash || "#/";
  failure.value = null;
  window.scrollTo(0, 0);
  focusPage();
});

render(<App />, document.body);
startSession()
  .then(() =>
    keepReading(loadInfo, (shown) => {
      failure.value = shown;
    }),
  )
  .catch(showFailure);
// After a reload, an account may have commands that still run.
account.subscribe((owner) => {
  if (owner && info.value) void loadJobs(info.value);
});
