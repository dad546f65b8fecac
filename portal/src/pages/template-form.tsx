// The form of a service's template. The server writes the manifest.
import { useEffect, useState } from "preact/hooks";
import { account, call } from "../api";
import { deploy, editTemplate, type Price } from "../deployments";
import { amount, dollars } from "../format";
import { gpuOffers } from "../gpus";
import { toFailure } from "../jobs";
import { useLoaded } from "../load";
import type { Failure, Info, Market, ServiceManifest, Template } from "../types";
import { ActionButton, Problem } from "../ui";
import { CHECK_DELAY, Cost, PriceFields, useQuote } from "./price";

const FIRST_DURATION = 7_200;
const CPUS = ["0.25", "0.5", "1", "2", "4", "8", "16", "32", "64"];
const MEMORY = ["128m", "256m", "512m", "1g", "2g", "4g", "8g", "16g", "32g", "64g", "128g", "256g"];
const DISK = ["256m", "1g", "4g", "10g", "20g", "50g", "100g", "250g", "500g", "1000g"];
const GPUS = ["1", "2", "4", "8"];

const size = (text: string) => text.replace(/m$/, " MiB").replace(/g$/, " GiB");

export function describeSize({ cpus, memory, disk }: Template): string {
  return `${cpus} ${cpus === "1" ? "core" : "cores"}, ${size(memory)} memory, ${size(disk)} disk`;
}

export function TemplateForm({ info, template }: { info: Info; template: Template }) {
  const { image, cpus, memory, disk, parameters } = template;
  const [choices, setChoices] = useState({ image, cpus, memory, disk, gpu: "", gpus: "1" });
  const [values, setValues] = useState(
    Object.fromEntries(parameters.map((one) => [one.name, one.default ?? ""])),
  );
  const token = info.token ?? info.tokens[0] ?? null;
  const [chosen, setChosen] = useState<Price>({ token, max_rate: null, duration: FIRST_DURATION });
  const choose = (name: keyof typeof choices) => (value: string) =>
    setChoices((last) => ({ ...last, [name]: value }));

  const { gpu, gpus, ...rest } = choices;
  const form = {
    template: template.name,
    ...rest,
    ...(gpu && { gpu, gpus: Number(gpus) }),
    token: chosen.token,
    duration: chosen.duration,
    values,
  };
  const required = parameters
    .filter((one) => one.default === null && !values[one.name])
    .map((one) => one.name);
  const missing = choices.image ? required : ["the image", ...required];
  const written = useManifest(missing.length === 0 ? form : null);
  const { service } = written;
  const price = { ...chosen, max_rate: chosen.max_rate ?? service?.max_rate ?? null };
  const manifest = service ? { text: service.text, attachments: {} } : null;
  const { check, quote, failure, isCurrent } = useQuote(
    price.max_rate ? manifest : null,
    price,
    chosen.max_rate ? CHECK_DELAY : 0,
  );
  const findings = service && check ? [...check.errors, ...check.unavailable] : [];
  const login = service && {
    title: template.title,
    secret: service.secret,
    url_path: service.url_path,
    connect: service.connect,
  };
  const isReady = written.isCurrent && isCurrent && quote && findings.length === 0;
  return (
    <div class="columns">
      <section aria-label="Container">
        <h2>Container</h2>
        <div class="fields">
          <label class="whole">
            Image
            <input
              class="input"
              value={choices.image}
              spellcheck={false}
              autocapitalize="off"
              onInput={(event) => choose("image")(event.currentTarget.value.trim())}
            />
          </label>
          {parameters.map(({ name, help, kind }) => (
            <label class="whole" key={name}>
              <span>
                {name.charAt(0).toUpperCase() + name.slice(1)} <span class="quiet">({help})</span>
              </span>
              <input
                class="input"
                value={values[name]}
                spellcheck={false}
                autocapitalize="off"
                inputMode={kind === "port" || kind === "count" ? "numeric" : "text"}
                onInput={({ currentTarget: { value } }) => setValues((last) => ({ ...last, [name]: value }))}
              />
            </label>
          ))}
        </div>
        <h2>Size</h2>
        <div class="fields">
          <Choice label="Cores" value={choices.cpus} options={[...CPUS, cpus]} onChange={choose("cpus")} />
          <Choice
            label="Memory"
            value={choices.memory}
            options={[...MEMORY, memory]}
            onChange={choose("memory")}
          />
          <Choice label="Disk" value={choices.disk} options={[...DISK, disk]} onChange={choose("disk")} />
          <GpuChoice value={gpu} onChange={choose("gpu")} />
          {gpu && <Choice label="Number of GPUs" value={gpus} options={GPUS} onChange={choose("gpus")} />}
        </div>
      </section>
      <section aria-label="Price">
        <h2>Time and price</h2>
        <PriceFields
          info={info}
          price={chosen}
          usualRate={service?.max_rate ? `${amount(service.max_rate)} (suggested)` : ""}
          onChange={setChosen}
        />
        {missing.length > 0 && <p class="notice">Fill in {missing.join(", ")}.</p>}
        {service && !price.max_rate && (
          <p class="notice">
            No provider with room for this size publishes prices. Choose a smaller size, or name the most you
            pay.
          </p>
        )}
        <Problem failure={written.failure ?? (isCurrent ? failure : null)} />
        {findings.map(({ message }) => (
          <Problem key={message} failure={{ code: "manifest", message }} />
        ))}
        {service && price.max_rate && quote && <Cost quote={quote} />}
        <div class="row">
          <ActionButton
            label="Deploy"
            primary
            run={async () => manifest && deploy(info, manifest, price, login ?? null)}
            disabled={!account.value || !isReady}
          />
          <button
            class="btn"
            type="button"
            disabled={!written.isCurrent || !service}
            onClick={() => service && login && editTemplate(template.name, service.text, price, login)}
          >
            Edit as YAML
          </button>
        </div>
        {!account.value && <p class="quiet">Connect a browser wallet to deploy.</p>}
      </section>
    </div>
  );
}

/** Asks for the form's manifest after each pause in typing. Until the answer, the last one is kept. */
function useManifest(form: object | null) {
  const [state, setState] = useState<{ service?: ServiceManifest; failure?: Failure; input?: string }>({});
  const input = JSON.stringify(form);
  useEffect(() => {
    if (!form) return setState({});
    let isCurrent = true;
    const ask = () =>
      call<ServiceManifest>("templates/manifest", form).then(
        (service) => isCurrent && setState({ service, input }),
        (error) => isCurrent && setState({ failure: toFailure(error), input }),
      );
    const timer = setTimeout(ask, state.input ? CHECK_DELAY : 0);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [input]);
  return { ...state, isCurrent: state.input === input };
}

function Choice(properties: {
  label: string;
  value: string;
  options: string[];
  onChange: (value: string) => void;
}) {
  const { label, value, options, onChange } = properties;
  return (
    <label>
      {label}
      <select class="select" value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {[...new Set(options)].map((option) => (
          <option key={option} value={option}>
            {size(option)}
          </option>
        ))}
      </select>
    </label>
  );
}

/** The models that providers have, with their lowest listed price. */
function GpuChoice({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  const { data } = useLoaded<Market>("market");
  return (
    <label class="whole">
      GPU
      <select class="select" value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        <option value="">none</option>
        <option value="any">any model</option>
        {gpuOffers(data?.providers ?? []).map(({ model, free, price }) => (
          <option key={model} value={model}>
            {model}: {free} free{price !== null && `, from ${dollars(price)} an hour`}
          </option>
        ))}
      </select>
    </label>
  );
}
