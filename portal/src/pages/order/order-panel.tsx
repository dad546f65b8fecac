// The half of the form that is the same for a template, an image and a file: name, place, time, costs and the button.
import type { ComponentChildren } from "preact";
import { account, usesKey } from "../../api";
import { deploy, type Login, type Manifest, origin, type Price, startService } from "../../deployments";
import { binder, type Option, SelectField, TextField } from "../../fields";
import { amount, span } from "../../format";
import { FormJobs, isFormJobRunning } from "../../job-card";
import { KeyCommand, Pending } from "../../states";
import type { Info, Market, OrderQuote } from "../../types";
import { ActionButton, Problem } from "../../ui";
import { LeaseCost, ServiceCost } from "./cost";
import { type Answer, mistakesIn, type Priced } from "./quote";
import { orNull, serviceMoney, serviceRequest, type Terms } from "./terms";
import { RegionField } from "./workload-fields";

const DURATIONS = [7_200, 28_800, 86_400, 604_800, 2_592_000];
const SNAPSHOT_SECONDS = [3_600, 21_600, 86_400];
const MODES: Option[] = [
  ["lease", "One lease, for a fixed time"],
  ["service", "A service with replicas, until you end it"],
];

const asOption = (seconds: number): Option => [String(seconds), span(seconds)];

type TermsState = { terms: Terms; setTerms: (change: (last: Terms) => Terms) => void };

type Properties = TermsState & {
  info: Info;
  market: Market | null;
  /** `null` while the other half is incomplete. */
  manifest: Manifest | null;
  price: Price;
  priced: Answer<Priced>;
  /** Whether the manifest is that of the fields as they are now. */
  isManifestCurrent: boolean;
  /** Whether the manifest may give the time and the token. */
  isFile: boolean;
  usualName: string;
  login: Login | null;
  /** What keeps the other half from having a manifest. */
  notices?: ComponentChildren;
  otherButtons?: ComponentChildren;
};

export function OrderPanel(properties: Properties) {
  const { info, terms, manifest, price, priced, usualName, login } = properties;
  const isService = terms.mode === "service";
  const quote = manifest && (priced.value?.quote ?? null);
  const failure = priced.isCurrent ? (priced.failure ?? priced.value?.failure ?? null) : null;
  const isReady = properties.isManifestCurrent && priced.isCurrent && mistakesIn(priced.value).length === 0;
  const order = async () => {
    if (!manifest || !quote) return null;
    if (isService) {
      return startService(
        info,
        orNull(terms.name) ?? usualName,
        serviceRequest(terms, manifest, price, quote),
        login,
      );
    }
    return deploy(
      info,
      manifest,
      { ...price, name: orNull(terms.name), region: orNull(terms.region) },
      login,
    );
  };
  return (
    <section aria-label="Order">
      <h2>Order</h2>
      <Origin />
      <TermsFields {...properties} />
      {isService && <ServiceFields {...properties} quote={quote} />}
      {properties.notices}
      <Problem failure={failure} />
      {manifest && !priced.value && !failure && <Pending failure={null} doing="Asking for the price" />}
      {quote && (isService ? <ServiceCost quote={quote} terms={terms} /> : <LeaseCost quote={quote} />)}
      <div class="row">
        <ActionButton
          label="Deploy"
          primary
          run={order}
          disabled={!account.value || !quote || !isReady || isFormJobRunning()}
        />
        {properties.otherButtons}
      </div>
      {!account.value && (
        <p class="quiet">
          To deploy, connect a browser wallet, or start the portal with the key of iono: <KeyCommand />
        </p>
      )}
      <FormJobs info={info} />
    </section>
  );
}

function Origin() {
  if (!origin.value) return null;
  const forget = () => {
    origin.value = null;
  };
  return (
    <p class="notice">
      Its volumes are filled from the snapshot <strong>{origin.value.snapshot}</strong>.{" "}
      <button type="button" class="link" onClick={forget}>
        Start empty instead
      </button>
    </p>
  );
}

function TermsFields({ info, market, terms, setTerms, price, isFile, usualName }: Properties) {
  const bind = binder(terms, setTerms);
  const ofFile: Option[] = isFile ? [["", "as in the file"]] : [];
  const tokens = info.tokens.map((symbol): Option => [symbol, symbol]);
  const isService = terms.mode === "service";
  const usualRate = price.max_rate ? `${amount(price.max_rate)} (suggested)` : "";
  return (
    <div class="fields">
      {usesKey.value && !origin.value && (
        <SelectField label="Run as" options={MODES} isWide {...bind("mode")} />
      )}
      <TextField label="Name" placeholder={usualName} {...bind("name")} />
      <RegionField market={market} {...bind("region")} />
      <SelectField
        label={isService ? "Paid ahead for" : "For"}
        options={[...ofFile, ...DURATIONS.map(asOption)]}
        {...bind("duration")}
      />
      {!usesKey.value && (
        <SelectField
          label="Pay with"
          options={info.token ? tokens : [...ofFile, ...tokens]}
          {...bind("token")}
        />
      )}
      <TextField
        label="Highest price"
        help="an hour"
        placeholder={isFile ? "as in the file" : usualRate}
        inputMode="decimal"
        {...bind("maxRate")}
      />
    </div>
  );
}

function ServiceFields({ terms, setTerms, quote }: TermsState & { quote: OrderQuote | null }) {
  const bind = binder(terms, setTerms);
  const usual = quote && serviceMoney(terms, quote);
  return (
    <div class="fields">
      <TextField label="Replicas" help="2, or 0-4" {...bind("replicas")} />
      <TextField
        label="Daily limit"
        placeholder={usual?.dailyLimit ?? ""}
        inputMode="decimal"
        {...bind("dailyLimit")}
      />
      <TextField
        label="Deposit"
        placeholder={usual?.deposit ?? ""}
        inputMode="decimal"
        {...bind("deposit")}
      />
      <SelectField
        label="Snapshots every"
        options={[["", "no volume"], ...SNAPSHOT_SECONDS.map(asOption)]}
        {...bind("snapshotSeconds")}
      />
      {terms.snapshotSeconds && (
        <>
          <TextField label="The vault's indexer" placeholder="KEY@HOST:PORT" {...bind("vaultIndexer")} />
          <TextField label="The vault's deposit" inputMode="decimal" {...bind("vaultDeposit")} />
        </>
      )}
    </div>
  );
}
