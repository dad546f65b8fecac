// All that a click will cost or move, before the click.
import { account, usesKey } from "../../api";
import { amount, dollarRange, dollars, rounded, roundedDown, span, words } from "../../format";
import { depositFor, held } from "../../lease-figures";
import { useLoaded } from "../../load";
import type { Funds, LeaseDetails, OrderQuote, Spending } from "../../types";
import { Fact } from "../../ui";
import { serviceMoney, type Terms } from "./terms";

const REFRESH_MS = 10_000;

function useFunds(): Funds | null {
  return useLoaded<Funds>(account.value ? "account" : null, REFRESH_MS).data;
}

/** The most that the tenant's own transactions for one lease cost. */
function ownGas(quote: OrderQuote): string {
  return dollars(Number(quote.whole_price.gas_dollars));
}

function ExpectedPrice({ quote, name }: { quote: OrderQuote; name: string }) {
  const prices = quote.recent_bids?.dollars_per_hour ?? quote.price_lists?.dollars_per_hour;
  const gas = quote.provider_gas_dollars;
  return (
    <Fact name={name}>
      {prices ? `${dollarRange(prices.low, prices.high)} an hour` : "not known yet"}
      <small>
        {gas > 0 &&
          `That includes ${dollars(gas)} for the provider's gas, spread over ${span(quote.duration_seconds)}. `}
        You pay the winning bid, at most {amount(quote.max_rate_per_hour)} {quote.token} an hour.
      </small>
      {prices && prices.low > quote.max_dollars_per_hour && (
        <small class="mark failed">That is less than providers ask, so the order may get no bid.</small>
      )}
    </Fact>
  );
}

function Providers({ quote: { providers } }: { quote: OrderQuote }) {
  const lacking = Object.entries(providers.lacking).map(([what, count]) => `${count} lack ${words(what)}`);
  return (
    <Fact name="Providers">
      {providers.eligible} of {providers.registered} can take it
      {lacking.length > 0 && <small>{lacking.join(", ")}</small>}
    </Fact>
  );
}

/** Without an account, the escrow counts as empty. */
function depositOf(quote: OrderQuote, funds: Funds | null): number {
  const needed = Number(quote.wallet_needs);
  return funds ? depositFor(needed, funds, quote.token) : needed;
}

function Deposit({ quote, funds }: { quote: OrderQuote; funds: Funds | null }) {
  const deposit = depositOf(quote, funds);
  const needs = `${amount(quote.wallet_needs)} ${quote.token}`;
  if (account.value && !funds) return <Fact name="Deposit">…</Fact>;
  return (
    <Fact name="Deposit">
      <strong>{deposit > 0 ? `${amount(deposit.toFixed(6))} ${quote.token}` : "none"}</strong>
      <small>
        {deposit > 0
          ? `This leaves your account now, since an order needs ${needs} in escrow. What is not used stays yours.`
          : `Your escrow account has the ${needs} that an order needs.`}
      </small>
    </Fact>
  );
}

/** Says so if the account cannot make a deposit, or the limit does not allow an amount. */
function Shortage(properties: { token: string; funds: Funds | null; deposit: number; counted: number }) {
  const { token, funds, deposit, counted } = properties;
  const spending = useLoaded<Spending>(usesKey.value ? "spending" : null, REFRESH_MS).data;
  if (spending && counted > Number(spending.left)) {
    return (
      <p class="notice urgent">
        Only {roundedDown(Number(spending.left))} {token} of the portal's limit are left. Order less, end what
        runs, or start the portal with a higher limit.
      </p>
    );
  }
  if (!funds || deposit <= held(funds, token)) return null;
  return (
    <p class="notice urgent">
      Your account has only {roundedDown(held(funds, token))} {token}. <a href="#/money">Get money</a> first.
    </p>
  );
}

export function LeaseCost({ quote }: { quote: OrderQuote }) {
  const funds = useFunds();
  const { token } = quote;
  return (
    <>
      <dl class="cost">
        <ExpectedPrice quote={quote} name="Expected price" />
        <Fact name="Cost at most">
          <strong>{dollars(Number(quote.whole_price.total_dollars))}</strong> for{" "}
          {span(quote.duration_seconds)}
          <small>
            That is {amount(quote.reserve)} {token}, with a match fee of {amount(quote.match_fee)} and a fee
            of {amount(quote.payer_fee)} on the rent, and {ownGas(quote)} for your gas.
          </small>
        </Fact>
        <Deposit quote={quote} funds={funds} />
        <Providers quote={quote} />
      </dl>
      <Shortage
        token={token}
        funds={funds}
        deposit={depositOf(quote, funds)}
        counted={Number(quote.reserve)}
      />
    </>
  );
}

/** What a change of a lease can add. */
export function UpdateCost({ quote, lease }: { quote: OrderQuote; lease: number }) {
  const status = useLoaded<LeaseDetails>(account.value ? `leases/${lease}` : null).data;
  const addedPerHour = Math.max(0, Number(quote.max_rate_per_hour) - Number(status?.rate_per_hour));
  const added = (addedPerHour * (status?.seconds_left ?? 0)) / 3_600;
  return (
    <p>
      With the same resources, the price stays. For others the provider names a new one, of at most{" "}
      {amount(quote.max_rate_per_hour)} {quote.token} an hour.{" "}
      {added > 0 &&
        `Until the lease ends, that adds at most ${rounded(added)} ${quote.token} and its fee, which are deposited if escrow lacks them.`}
    </p>
  );
}

export function JobCost({ quote, nodes, budget }: { quote: OrderQuote; nodes: number; budget: string }) {
  const funds = useFunds();
  const { token } = quote;
  return (
    <>
      <dl class="cost">
        <ExpectedPrice quote={quote} name={nodes > 1 ? `Each of ${nodes} nodes` : "Expected price"} />
        <Fact name="Cost at most">
          <strong>
            {budget} {token}
          </strong>
          <small>
            The job ends when its budget is spent. That includes a match fee of {amount(quote.match_fee)} for
            each lease. Your gas adds at most {ownGas(quote)} for each lease.
          </small>
        </Fact>
        <Deposit quote={quote} funds={funds} />
        <Providers quote={quote} />
      </dl>
      <Shortage token={token} funds={funds} deposit={depositOf(quote, funds)} counted={Number(budget)} />
    </>
  );
}

export function ServiceCost({ quote, terms }: { quote: OrderQuote; terms: Terms }) {
  const funds = useFunds();
  const gas = useLoaded<string | null>("service-gas").data;
  const { token } = quote;
  const { dailyLimit, deposit } = serviceMoney(terms, quote);
  const forVault = terms.snapshotSeconds ? Number(terms.vaultDeposit) || 0 : 0;
  const moved = Number(deposit) + forVault;
  return (
    <>
      <dl class="cost">
        <ExpectedPrice quote={quote} name="Each replica" />
        <Fact name="Cost at most">
          <strong>
            {dailyLimit} {token}
          </strong>{" "}
          a day
          <small>
            That includes a match fee of {amount(quote.match_fee)} for each replica. Gas adds at most{" "}
            {ownGas(quote)} to order, extend and close one.
          </small>
        </Fact>
        <Fact name="Deposit">
          <strong>
            {deposit} {token}
          </strong>
          {gas && ` and up to ${gas} for gas`}
          <small>
            The service pays its rent and its gas from this. When you end it, you get the rest back.
          </small>
        </Fact>
        {forVault > 0 && (
          <Fact name="For its vault">
            {forVault} {token}
            <small>
              The vault bills the snapshots on top of the daily limit, also after the service has ended.
            </small>
          </Fact>
        )}
        <Providers quote={quote} />
      </dl>
      <Shortage token={token} funds={funds} deposit={moved} counted={moved} />
    </>
  );
}
