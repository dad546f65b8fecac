// Which page a place in the address shows.
import { account } from "./api";
import { Deploy } from "./pages/deploy";
import { FunctionPage } from "./pages/function";
import { Functions } from "./pages/functions";
import { Gallery, TemplatePage } from "./pages/gallery";
import { LeasePage } from "./pages/lease";
import { Leases } from "./pages/leases";
import { LightNodes } from "./pages/light-nodes";
import { MarketPage } from "./pages/market";
import { Money } from "./pages/money";
import { Overview } from "./pages/overview";
import { RewardsPage } from "./pages/rewards";
import { RunPage } from "./pages/run";
import { Runs } from "./pages/runs";
import { Slark } from "./pages/slark";
import { StakePage } from "./pages/stake";
import { StoragePage } from "./pages/storage";
import { VotesPage } from "./pages/votes";
import { VpnPage } from "./pages/vpn";
import type { Info } from "./types";

export function Page({ place, info }: { place: string; info: Info }) {
  const [, lease, update] = /^#\/leases\/(\d+)(\/update)?$/.exec(place) ?? [];
  if (lease && update) return <Deploy key={lease} info={info} lease={Number(lease)} />;
  if (lease) return <LeasePage key={lease} lease={Number(lease)} info={info} />;
  const [, template, yaml] = /^#\/deploy\/templates\/([\w-]+)(\/yaml)?$/.exec(place) ?? [];
  if (template && yaml) return <Deploy key={template} info={info} template={template} />;
  if (template) return <TemplatePage key={template} info={info} name={template} />;
  const [, job] = /^#\/jobs\/([\w-]+)$/.exec(place) ?? [];
  if (job) return <RunPage key={job} job={job} />;
  const [, name] = /^#\/functions\/(.+)$/.exec(place) ?? [];
  if (name) return <FunctionPage key={`${name} ${account.value}`} name={name} info={info} />;
  switch (place) {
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
    case "#/market":
      return <MarketPage />;
    default:
      return <Overview key={account.value} info={info} />;
  }
}
