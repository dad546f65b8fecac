// The fields that the forms of leases and of jobs share.
import { wantedGpu } from "../../deployments";
import { binder, LinesField, type Option, SelectField, TextField } from "../../fields";
import { counted, dollars } from "../../format";
import { gpuOffers } from "../../gpus";
import { takesOrders } from "../../providers";
import type { Failure, Market, SizedTemplate, TemplateParameter } from "../../types";

const CPUS = ["0.25", "0.5", "1", "2", "4", "8", "16", "32", "64"];
const MEMORY = ["128m", "256m", "512m", "1g", "2g", "4g", "8g", "16g", "32g", "64g", "128g", "256g"];
const DISK = ["256m", "1g", "2g", "4g", "10g", "20g", "50g", "100g", "250g", "500g", "1000g"];
const GPUS = ["1", "2", "4", "8"];

type Controlled = { value: string; onChange: (value: string) => void };
type Resources = Pick<SizedTemplate, "cpus" | "memory" | "disk">;
export type Size = Resources & { gpu: string; gpus: string };

const withUnit = (text: string) => text.replace(/m$/, " MiB").replace(/g$/, " GiB");

export function describeSize({ cpus, memory, disk, gpus, nodes }: SizedTemplate): string {
  const parts = [
    `${cpus} ${cpus === "1" ? "core" : "cores"}`,
    `${withUnit(memory)} memory`,
    `${withUnit(disk)} disk`,
  ];
  if (gpus > 0) parts.unshift(counted(gpus, "GPU"));
  return `${nodes > 1 ? `${nodes} nodes of ` : ""}${parts.join(", ")}`;
}

export function firstSize({ cpus, memory, disk, gpus }: Resources & { gpus: number }): Size {
  const gpu = wantedGpu.peek() || (gpus > 0 ? "any" : "");
  return { cpus, memory, disk, gpu, gpus: String(Math.max(1, gpus)) };
}

/** The fields of a request for this size. */
export function sizeRequest({ gpu, gpus, ...rest }: Size) {
  return { ...rest, ...(gpu && { gpu, gpus: Number(gpus) }) };
}

export function SizeFields(properties: {
  size: Size;
  setSize: (change: (last: Size) => Size) => void;
  market: Market | null;
}) {
  const { size, setSize, market } = properties;
  const bind = binder(size, setSize);
  const options = (usual: string[], chosen: string) =>
    [...new Set([...usual, chosen])].map((value): Option => [value, withUnit(value)]);
  return (
    <>
      <h2>Size</h2>
      <div class="fields">
        <SelectField label="Cores" options={options(CPUS, size.cpus)} {...bind("cpus")} />
        <SelectField label="Memory" options={options(MEMORY, size.memory)} {...bind("memory")} />
        <SelectField label="Disk" options={options(DISK, size.disk)} {...bind("disk")} />
        <SelectField label="GPU" options={gpuOptions(market, size.gpu)} isWide {...bind("gpu")} />
        {size.gpu && (
          <SelectField label="Number of GPUs" options={options(GPUS, size.gpus)} {...bind("gpus")} />
        )}
      </div>
    </>
  );
}

/** The models that providers have, with their lowest listed price. */
function gpuOptions(market: Market | null, chosen: string): Option[] {
  const offered = gpuOffers(market?.providers ?? []).map(({ model, free, price }): Option => {
    return [model, `${model}: ${free} free${price === null ? "" : `, from ${dollars(price)} an hour`}`];
  });
  const options: Option[] = [["", "none"], ["any", "any model"], ...offered];
  return options.some(([model]) => model === chosen) ? options : [...options, [chosen, chosen]];
}

export function RegionField({ market, ...field }: Controlled & { market: Market | null }) {
  const regions = new Set(market?.providers.filter(takesOrders).map((provider) => provider.region));
  const options = [...regions].sort().map((region): Option => [region, region]);
  return <SelectField label="Region" options={[["", "any"], ...options]} {...field} />;
}

export function firstValues(parameters: TemplateParameter[]): Record<string, string> {
  return Object.fromEntries(parameters.map((one) => [one.name, one.default ?? ""]));
}

/** The names of the parameters that have to be set, and are not. */
export function missingValues(parameters: TemplateParameter[], values: Record<string, string>): string[] {
  return parameters.filter((one) => one.default === null && !values[one.name]).map((one) => one.name);
}

export function labelOf({ name }: TemplateParameter): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}

/** A template's help is also that of the terminal, so it may end with advice about a flag. */
export function helpOf({ help }: TemplateParameter): string {
  return help.replace(/[,;][^,;]* --[a-z].*$/, "");
}

export function ParameterField({ parameter, ...field }: Controlled & { parameter: TemplateParameter }) {
  const inputMode = parameter.kind === "port" || parameter.kind === "count" ? "numeric" : "text";
  return (
    <TextField label={labelOf(parameter)} help={helpOf(parameter)} inputMode={inputMode} isWide {...field} />
  );
}

export function VariablesField(field: Controlled) {
  return <LinesField label="Variables" help="one on each line" placeholder="NAME=value" {...field} />;
}

/** Reads lines of `NAME=value`. A value is taken as it is, also with its quotes. */
export function parseVariables(text: string): { env: Record<string, string>; failure: Failure | null } {
  const entries: [string, string][] = [];
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [, name, value] = /^\s*(?:export )?([A-Za-z_]\w*)=(.*)$/.exec(line) ?? [];
    if (name === undefined || value === undefined) {
      const message = `Line ${index + 1} of the variables is not written as NAME=value.`;
      return { env: {}, failure: { code: "usage", message } };
    }
    entries.push([name, value]);
  }
  return { env: Object.fromEntries(entries), failure: null };
}
