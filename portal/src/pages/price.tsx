// The price of an order: what the tenant chooses, and what it costs.
import { useEffect, useRef, useState } from "preact/hooks";
import { call } from "../api";
import type { Manifest, Price } from "../deployments";
import { amount, dollarRange, span } from "../format";
import { toFailure } from "../jobs";
import type { Failure, Info, ManifestCheck, ManifestSummary, Quote } from "../types";

/** Only a valid manifest has a summary. */
type Check = ManifestCheck & Partial<ManifestSummary>;

export const CHECK_DELAY = 600;
const DURATIONS = [7_200, 28_800, 86_400, 604_800, 2_592_000];

export function PriceFields(properties: {
  info: Info;
  price: Price;
  /** What counts while the highest price is empty. */
  usualRate: string;
  /** Whether the manifest may give the time. */
  isOptional?: boolean;
  onChange: (price: Price) => void;
}) {
  const { info, price, usualRate, isOptional, onChange } = properties;
  return (
    <div class="fields">
      <label>
        For
        <select
          class="select"
          value={price.duration ?? 0}
          onChange={(event) => onChange({ ...price, duration: Number(event.currentTarget.value) || null })}
        >
          {isOptional && <option value={0}>as in the manifest</option>}
          {DURATIONS.map((seconds) => (
            <option key={seconds} value={seconds}>
              {span(seconds)}
            </option>
          ))}
        </select>
      </label>
      <label>
        Pay with
        <select
          class="select"
          value={price.token ?? ""}
          onChange={(event) => onChange({ ...price, token: event.currentTarget.value || null })}
        >
          {isOptional && !info.token && <option value="">as in the manifest</option>}
          {info.tokens.map((symbol) => (
            <option key={symbol}>{symbol}</option>
          ))}
        </select>
      </label>
      <label class="whole">
        Most you pay an hour, in {price.token ?? "whole tokens"}
        <input
          class="input"
          inputMode="decimal"
          placeholder={usualRate}
          value={price.max_rate ?? ""}
          onInput={(event) => onChange({ ...price, max_rate: event.currentTarget.value.trim() || null })}
        />
      </label>
    </div>
  );
}

/** Checks the manifest and asks for its price after each pause in typing. Until the answer, the last one is shown. */
export function useQuote(manifest: Manifest | null, price: Price, delay = CHECK_DELAY) {
  const [state, setState] = useState<{
    check?: Check;
    quote?: Quote;
    failure: Failure | null;
    /** What it is the answer to. */
    input?: string;
  }>({ failure: null });
  const last = useRef(0);
  const input = JSON.stringify({ manifest, ...price });
  useEffect(() => {
    last.current += 1;
    if (!manifest) return;
    const number = last.current;
    const show = (next: typeof state) => number === last.current && setState({ ...next, input });
    const ask = async () => {
      const check = await call<Check>("manifest/check", JSON.parse(input).manifest);
      show({ check, failure: null });
      if (check.errors.length > 0) return;
      try {
        show({ check, quote: await call<Quote>("manifest/quote", JSON.parse(input)), failure: null });
      } catch (error) {
        show({ check, failure: toFailure(error) });
      }
    };
    const timer = setTimeout(() => ask().catch((error) => show({ failure: toFailure(error) })), delay);
    return () => clearTimeout(timer);
  }, [input]);
  return { ...state, isCurrent: state.input === input };
}

export function Cost({ quote }: { quote: Quote }) {
  const { token, providers } = quote;
  const prices = quote.recent_bids?.dollars_per_hour ?? quote.price_lists?.dollars_per_hour;
  const lacking = Object.entries(providers.lacking).map(
    ([what, count]) => `${count} lack ${what.replace("_", " ")}`,
  );
  return (
    <dl>
      <dt>At most</dt>
      <dd>
        {amount(quote.max_cost)} {token} for {span(quote.duration_seconds)}
      </dd>
      <dt>Fees</dt>
      <dd>
        {amount(quote.payer_fee)} and {amount(quote.match_fee)} {token}
      </dd>
      <dt>Usual price</dt>
      <dd>{prices ? `${dollarRange(prices.low, prices.high)} an hour` : "not known yet"}</dd>
      <dt>Held until the end</dt>
      <dd>
        {amount(quote.reserve)} {token}; what is not used stays yours
      </dd>
      <dt>Providers</dt>
      <dd>
        {providers.eligible} of {providers.registered} can take it
        {lacking.length > 0 && ` (${lacking.join(", ")})`}
      </dd>
    </dl>
  );
}
