// Browser wallets: found by EIP-6963, asked by EIP-1193.
import { signal } from "@preact/signals";
import { account } from "./api";
import type { Info } from "./types";

interface Provider {
  request(request: { method: string; params?: unknown[] }): Promise<unknown>;
  on?(event: string, listener: (value: unknown) => void): void;
}

export interface Wallet {
  info: { uuid: string; name: string; icon: string; rdns: string };
  provider: Provider;
}

export interface WalletError {
  code: number;
  message: string;
}

const CHOSEN = "ionosphere-wallet";
/** The wallet does not know the chain. */
const UNKNOWN_CHAIN = 4902;

export const wallets = signal<Wallet[]>([]);
const connected = signal<Wallet | null>(null);

/** Looks for wallets, and connects again to the one that was used last. */
export function findWallets(info: Info): void {
  window.addEventListener("eip6963:announceProvider", (event) => {
    const wallet = (event as CustomEvent<Wallet>).detail;
    if (wallets.value.some((known) => known.info.uuid === wallet.info.uuid)) return;
    wallets.value = [...wallets.value, wallet];
    if (!connected.value && localStorage.getItem(CHOSEN) === wallet.info.rdns) void reconnect(wallet, info);
  });
  window.dispatchEvent(new Event("eip6963:requestProvider"));
}

async function reconnect(wallet: Wallet, info: Info): Promise<void> {
  const accounts = (await wallet.provider.request({ method: "eth_accounts" })) as string[];
  if (accounts.length > 0) use(wallet, accounts, info);
}

/** Asks the wallet for an account on the right chain. */
export async function connect(wallet: Wallet, info: Info): Promise<void> {
  const accounts = (await wallet.provider.request({ method: "eth_requestAccounts" })) as string[];
  await switchChain(wallet, info);
  localStorage.setItem(CHOSEN, wallet.info.rdns);
  use(wallet, accounts, info);
}

export function disconnect(): void {
  localStorage.removeItem(CHOSEN);
  connected.value = null;
  account.value = null;
}

function use(wallet: Wallet, accounts: string[], info: Info): void {
  if (connected.value !== wallet) {
    wallet.provider.on?.("accountsChanged", (changed) => {
      if (connected.value === wallet) use(wallet, changed as string[], info);
    });
  }
  connected.value = accounts.length > 0 ? wallet : null;
  account.value = accounts[0] ?? null;
}

async function switchChain(wallet: Wallet, info: Info): Promise<void> {
  const chainId = `0x${info.chain_id.toString(16)}`;
  if ((await wallet.provider.request({ method: "eth_chainId" })) === chainId) return;
  try {
    await wallet.provider.request({ method: "wallet_switchEthereumChain", params: [{ chainId }] });
  } catch (error) {
    if (toWalletError(error).code !== UNKNOWN_CHAIN) throw error;
    const chain = {
      chainId,
      chainName: `Ionosphere ${info.chain_id}`,
      rpcUrls: [info.rpc],
      nativeCurrency: { name: "Ether", symbol: "ETH", decimals: 18 },
    };
    await wallet.provider.request({ method: "wallet_addEthereumChain", params: [chain] });
  }
}

/** Passes a request of the server to the wallet. Only signatures and transactions are. */
export async function sign(request: { method: string; params: unknown[] }, info: Info): Promise<string> {
  const wallet = connected.value;
  if (!wallet) throw { code: -1, message: "no browser wallet is connected" };
  if (!["eth_sendTransaction", "eth_signTypedData_v4"].includes(request.method)) {
    throw { code: -1, message: `${request.method} is not allowed` };
  }
  await switchChain(wallet, info);
  return (await wallet.provider.request(request)) as string;
}

export function toWalletError(error: unknown): WalletError {
  const { code, message } = (error ?? {}) as Partial<WalletError>;
  return { code: typeof code === "number" ? code : -1, message: message ?? String(error) };
}
