// Texts for people.

export function span(seconds: number): string {
  const units: [number, string][] = [
    [86_400, "day"],
    [3_600, "hour"],
    [60, "minute"],
    [1, "second"],
  ];
  const at = units.findIndex(([size]) => seconds >= size);
  if (at < 0) return "0 seconds";
  const parts = [];
  let rest = seconds;
  for (const [size, name] of units.slice(at, at + 2)) {
    const count = Math.floor(rest / size);
    rest -= count * size;
    if (count > 0) parts.push(`${count} ${name}${count === 1 ? "" : "s"}`);
  }
  return parts.join(" ");
}

/** When a time in unix seconds comes. */
export function remaining(until: number): string {
  const seconds = until - Date.now() / 1_000;
  return seconds > 0 ? `in ${span(seconds)}` : "now";
}

/** Shares of a stake, which the chain counts in units of 1e-18. */
export function shares(units: string): string {
  return (Number(units) / 1e18).toLocaleString("en", { maximumFractionDigits: 2 });
}

export function dollars(amount: number): string {
  return `$${amount.toFixed(amount < 1 ? 4 : 2)}`;
}

export function dollarRange(low: number, high: number): string {
  return dollars(low) === dollars(high) ? dollars(low) : `${dollars(low)} to ${dollars(high)}`;
}

/** A time in unix seconds. */
export function date(seconds: number): string {
  return new Date(seconds * 1_000).toLocaleString("en", { dateStyle: "medium", timeStyle: "short" });
}

/** A time in unix seconds without its year, for the axis of a chart. */
export function moment(seconds: number): string {
  const parts = { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" } as const;
  return new Date(seconds * 1_000).toLocaleString("en", parts);
}

/** A number with its noun, such as `1 lease` or `3 leases`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/** A name of the server's for people: `tenant_closed` becomes `tenant closed`. */
export function words(name: string): string {
  return name.replaceAll("_", " ");
}

/** An amount of tokens without zeros at its end. */
export function amount(text: string): string {
  return text.includes(".") ? text.replace(/0+$/, "").replace(/\.$/, "") : text;
}

/** An estimate of an amount of tokens. Small prices keep four decimals. */
export function rounded(tokens: number): string {
  return tokens.toLocaleString("en", { maximumFractionDigits: tokens < 1 ? 4 : 2 });
}

/** What is left of an amount, which must not look like more than it is. */
export function roundedDown(tokens: number): string {
  return tokens.toLocaleString("en", { maximumFractionDigits: 2, roundingMode: "floor" });
}

export function short(address: string): string {
  return `${address.slice(0, 6)}…${address.slice(-4)}`;
}

/** An amount of SPON, which has 18 decimals, with at most four. */
export function spon(text: string): string {
  return Number(text).toLocaleString("en", { maximumFractionDigits: 4 });
}

/** A large number with the prefix of its unit: `41.2 T`. */
export function scaled(value: number): string {
  const power = Math.floor(Math.log10(Math.max(value, 1)) / 3);
  return `${(value / 1_000 ** power).toFixed(1)}${["", " k", " M", " G", " T", " P", " E"][power]}`;
}

/** A size in binary units, such as `1.5 GiB`. */
export function bytes(count: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, count)) / 10));
  return `${(count / 1_024 ** power).toFixed(power && 1)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** Without the characters that would reverse its letters, and so fake its extension. */
export function fileName(name: string): string {
  return name.replace(/[\p{Cc}\p{Bidi_Control}]/gu, "\ufffd");
}
