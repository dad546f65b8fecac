// The server's messages are those of the terminal. Here they name the fields of the page's forms.

const LABELS: Record<string, string> = {
  "--budget": "Budget",
  "--cpus": "Cores",
  "--daily-limit": "Daily limit",
  "--deposit": "Deposit",
  "--disk": "Disk",
  "--duration": "For",
  "--gpu": "GPU",
  "--in": "Files",
  "--max-rate": "Highest price",
  "--memory": "Memory",
  "--region": "Region",
  "--replicas": "Replicas",
  "--snapshot-every": "Snapshots every",
  "--vault-deposit": "The vault's deposit",
  "--vault-indexer": "The vault's indexer",
  "`max_rate`": "Highest price",
  "`replicas`": "Replicas",
  "`vault_deposit`": "The vault's deposit",
  "`vault_indexer`": "The vault's indexer",
};
/** A text in backticks, or a flag with its article and its placeholder, as in `a --deposit` and `--budget AMOUNT`. */
const NAMED = /`[^`]*`|(?:\b(?:an?|the) )?(?<![\w-])(--[a-z][a-z-]*)(?: [A-Z]{2,}\b)?/g;
const FLAG = /(?<![\w-])--[a-z]/;

export function withFieldNames(text: string): string {
  return text.replace(NAMED, (found, flag?: string) => {
    const label = LABELS[flag ?? found];
    return label ? `the field “${label}”` : found;
  });
}

/** A hint without the advice that needs a flag which no form has. Whole commands stay. */
export function adviceForPage(hint: string): string {
  const needsFlag = (part: string) => FLAG.test(part.replace(/`iono [^`]*`/g, ""));
  const parts = withFieldNames(hint).split(/; |\n/);
  return parts.filter((part) => !needsFlag(part)).join("; ");
}

/** The server's messages begin in lower case, and end without a full stop. */
export function asSentence(text: string): string {
  const capitalised = /^[a-z]+[,:;]? /.test(text) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return /[.?!]$/.test(text) ? capitalised : `${capitalised}.`;
}
