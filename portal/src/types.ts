// The answers of the server, which are those of `iono --json`. Only the fields that the page uses.

export interface Failure {
  code: string;
  message: string;
  hint?: string;
}

export interface Info {
  chain_id: number;
  rpc: string;
  tokens: string[];
  /** The token that is used unless another one is chosen. */
  token: string | null;
  is_devnet: boolean;
  version: string;
  terminal_account: string | null;
  examples: { name: string; text: string }[];
}

export interface PriceRange {
  low: number;
  median: number;
  high: number;
  bids: number;
}

export interface Provider {
  provider: number;
  state: string;
  region: string;
  trust_tier: number;
  rating: number | null;
  free_units: number;
  total_units: number;
  offer: {
    gpus: { model: string; free: number; total: number }[];
    dollars_per_hour: { core: number; memory_gib: number } | null;
  } | null;
}

export interface PricePeriod {
  /** In unix seconds. */
  since: number;
  until: number;
  dollars_per_hour: PriceRange | null;
}

export interface Market {
  providers: Provider[];
  price_history: PricePeriod[];
  gpus: { model: string; region: string; free: number }[];
  unit: string;
}

export interface Finding {
  line: number;
  column: number;
  message: string;
}

export interface ManifestCheck {
  ok: boolean;
  name?: string | null;
  errors: Finding[];
  unavailable: Finding[];
  warnings: Finding[];
  missing_secrets?: Finding[] | null;
}

export interface Quote {
  token: string;
  duration_seconds: number;
  recent_bids: { dollars_per_hour: PriceRange; dollars_in_all: PriceRange } | null;
  price_lists: { dollars_per_hour: PriceRange | null } | null;
  max_rate_per_hour: string;
  max_cost: string;
  payer_fee: string;
  match_fee: string;
  reserve: string;
  wallet_needs: string;
  providers: { registered: number; eligible: number; lacking: Record<string, number> };
}

export interface Balances {
  account: { address: string; ether: string; tokens: { token: string; balance: string }[] };
  wallets: {
    wallet: number;
    balances: { token: string; free: string; reserved: string; locked: string }[];
  }[];
}

export interface Lease {
  order: number;
  lease: number | null;
  wallet: number;
  state: string;
  close_reason: string | { name?: string } | null;
  provider: number | null;
  token: string;
  rate_per_hour: string;
  ends_at: number | null;
  seconds_left: number | null;
  warning: { message: string } | null;
  name: string | null;
  ready: number | null;
  desired: number | null;
  urls: string[];
  provider_error: string | null;
}

export interface LeaseStatus {
  lease: number | null;
  state: string;
  services?: {
    name: string;
    ready: number;
    desired: number;
    restarts: number;
    problem?: { message: string } | null;
  }[];
  urls?: string[];
  ports?: { service: string; container_port: number; protocol: string; host: string; port: number }[];
  locked?: string;
  spent?: string;
  spent_at_end?: string;
  token?: string;
  provider_error?: Failure | null;
}

export interface Stakes {
  stakes: { provider: number; tokens: string }[];
  unbonding: { request: number; provider: number; tokens: string; until: number }[];
}

export interface Proposal {
  proposal: number;
  change: string;
  state: string;
  /** In the smallest unit, as `no` and `quorum`. */
  yes: string;
  no: string;
  quorum: string;
}

export interface Offer {
  cpu_millicores: number;
  memory_mib: number;
  storage_mib: number;
  gpus: number;
  dollars_per_hour: { core: string; memory_gib: string; storage_gib: string; gpu: string };
}

/** The list of light nodes has only the first fields. */
export interface LightNode {
  fizz: number;
  provider: number;
  state: string;
  why_not: string | null;
  share_bp: number;
  delegation: { needed: string; held: string };
  to_withdraw?: Record<string, string>;
  offer: Offer | null;
}

export interface License {
  license: number;
  tier: number;
  operator: number | null;
  offered_to: number | null;
  banned: boolean;
}

export interface LicenseTier {
  tier: number;
  for_sale: number;
  token: string | null;
  price: string | null;
}

export interface LeaseEvent {
  sequence: number;
  at_ms: number;
  service: string | null;
  message: string;
}

export interface LogLine {
  at_ms: number;
  service: string;
  replica: number;
  text: string;
}

export interface Prompt {
  id: number;
  purpose: string;
  request: { method: string; params: unknown[] };
  is_taken: boolean;
}

export interface Job {
  id: number;
  action: string;
  version: number;
  running: boolean;
  waiting: string | null;
  messages: { kind: "done" | "note" | "warning"; text: string }[];
  prompt: Prompt | null;
  result: Record<string, unknown> | null;
  error: Failure | null;
}

export interface RewardPool {
  provider: number;
  tier: number;
  staked: string;
  claimable: string;
  next_era: string | null;
  commission_bp: number;
  commission_changes: { from_era: number; bp: number }[];
  auto: "off" | "pay" | "restake";
}

export interface Rewards {
  era: number;
  pools: RewardPool[];
  licenses: { liquid: string; to_delegate: string; provider: number | null };
  earned: { era: number; provider: number | null; spon: string }[];
}

export interface TierMove {
  tier: number;
  eras: number;
  eras_needed: number;
  missing: string[];
}

export interface TierStanding {
  promotion: TierMove | null;
  demotion: TierMove | null;
}

export interface NetworkProposal {
  proposal: number;
  title: string;
  proposer: string;
  changes: string[];
  state: string;
  status: string;
  yes: string;
  no: string;
  abstain: string;
  quorum: string | null;
}
