// Which account pays: the key of `iono` with what is left of its limit, or a browser wallet.
import { KeyRound, Wallet } from "lucide-preact";
import { useEffect } from "preact/hooks";
import { account } from "./api";
import { amount, roundedDown, short } from "./format";
import { endedCount } from "./jobs";
import { useLoaded } from "./load";
import type { Info, Spending } from "./types";
import { connect, disconnect, wallets } from "./wallet";

export function KeyAccount({ address }: { address: string }) {
  const { data, reload } = useLoaded<Spending>("spending", 5_000);
  useEffect(reload, [endedCount.value]);
  return (
    <div class="payer" title={address}>
      <KeyRound />
      <span>
        Key of iono <span class="quiet">{short(address)}</span>
      </span>
      {data && (
        <span class="quiet">
          {roundedDown(Number(data.left))} of {amount(data.limit)} {data.token} left
        </span>
      )}
    </div>
  );
}

export function WalletButtons({ info, onFailure }: { info: Info; onFailure: (error: unknown) => void }) {
  if (account.value) {
    return (
      <div class="payer" title={account.value}>
        <Wallet />
        <span>
          Browser wallet <span class="quiet">{short(account.value)}</span>
        </span>
        <button class="btn btn-sm" type="button" onClick={disconnect}>
          Disconnect
        </button>
      </div>
    );
  }
  if (wallets.value.length === 0) return <span class="quiet">No browser wallet found</span>;
  return wallets.value.map((wallet) => (
    <button
      type="button"
      class="btn btn-primary"
      key={wallet.info.uuid}
      onClick={() => connect(wallet, info).catch(onFailure)}
    >
      Connect {wallet.info.name}
    </button>
  ));
}
