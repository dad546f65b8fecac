// Which page a place in the address shows.
import { account, usesKey } from "./api";
import { CostsPage } from "./pages/costs";
import { FunctionPage } from "./pages/function";
import { Functions } from "./pages/functions";
import { Gallery } from "./pages/gallery";
import { LeasePage } from "./pages/lease";
import { Leases } from "./pages/leases";
import { LightNodes } from "./pages/light-nodes";
import { MarketPage } from "./pages/market";
import { Money } from "./pages/money";
import { JobPage } from "./pages/order/job-form";
import { ManifestPage, UpdatePage } from "./pages/order/manifest-form";
import { TemplatePage } from "./pages/order/template-page";
import { Overview } from "./pages/overview";
import { OwnProviders } from "./pages/own-providers";
import { ProviderPage } from "./pages/provider";
import { RewardsPage } from "./pages/rewards";
import { RunPage } from "./pages/run";
import { Runs } from "./pages/runs";
import { ServicePage } from "./pages/service";
import { Services } from "./pages/services";
import { Slark } from "./pages/slark";
import { Snapshots } from "./pages/snapshots";
import { SpendingKeys } from "./pages/spending-keys";
import { StakePage } from "./pages/stake";
import { StoragePage } from "./pages/storage";
import { VotesPage } from "./pages/votes";
import { VpnPage } from "./pages/vpn";
import type { Info } from "./types";

/** The places whose buttons pay for something else than rent. */
const WALLET_PLACES = /^#\/(stake|rewards|votes|light-nodes|slark|vpn|functions\/)/;

type Properties = { place: string; info: Info };

export function Page({ place, info }: Properties) {
  return (
    <>
      {usesKey.value && WALLET_PLACES.test(place) && (
        <p class="notice">
          The portal uses the key of iono only to rent. To pay, stake or vote here, start it as{" "}
          <code>iono portal</code> and connect a browser wallet.
        </p>
      )}
      {pageOfOne(place, info) ?? pageOfMany(place, info)}
    </>
  );
}

/** The page of one lease, template, job, service, provider or function. */
function pageOfOne(place: string, info: Info) {
  const [, lease, update] = /^#\/leases\/(\d+)(\/update)?$/.exec(place) ?? [];
  if (lease && update) return <UpdatePage key={lease} info={info} lease={Number(lease)} />;
  if (lease) return <LeasePage key={lease} lease={Number(lease)} info={info} />;
  const [, template, yaml] = /^#\/deploy\/templates\/([\w-]+)(\/yaml)?$/.exec(place) ?? [];
  if (template && yaml) return <ManifestPage key={template} info={info} template={template} />;
  if (template) return <TemplatePage key={template} info={info} name={template} />;
  const [, job] = /^#\/jobs\/([\w-]+)$/.exec(place) ?? [];
  if (job) return <RunPage key={job} job={job} info={info} />;
  const [, service] = /^#\/services\/([\w.-]+)$/.exec(place) ?? [];
  if (service) return <ServicePage key={service} name={service} info={info} />;
  const [, provider] = /^#\/market\/providers\/(\d+)$/.exec(place) ?? [];
  if (provider) return <ProviderPage key={provider} provider={Number(provider)} />;
  const [, name] = /^#\/functions\/(.+)$/.exec(place) ?? [];
  if (name) return <FunctionPage key={`${name} ${account.value}`} name={name} info={info} />;
  return null;
}

function pageOfMany(place: string, info: Info) {
  switch (place) {
    case "#/deploy":
      return <Gallery />;
    case "#/deploy/yaml":
      return <ManifestPage info={info} />;
    case "#/deploy/job":
      return <JobPage info={info} />;
    case "#/leases":
      return <Leases info={info} />;
    case "#/services":
      return <Services />;
    case "#/jobs":
      return <Runs />;
    case "#/snapshots":
      return <Snapshots info={info} />;
    case "#/market":
      return <MarketPage />;
    case "#/costs":
      return <CostsPage key={account.value} />;
    case "#/money":
      return <Money info={info} />;
    case "#/spending-keys":
      return <SpendingKeys info={info} />;
    case "#/storage":
      return <StoragePage />;
    case "#/functions":
      return <Functions info={info} />;
    case "#/vpn":
      return <VpnPage info={info} />;
    case "#/own-providers":
      return <OwnProviders key={account.value} />;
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
      return <Overview key={account.value} info={info} />;
  }
}
