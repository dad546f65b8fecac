// The form of a job: a command in any image, or a template, with uploaded files or a bucket.
import { useState } from "preact/hooks";
import { post, usesKey } from "../../api";
import { base64 } from "../../base64";
import { binder, TextField } from "../../fields";
import { amount, bytes } from "../../format";
import { toFailure } from "../../jobs";
import { useLoaded } from "../../load";
import { NeedsKey, Pending } from "../../states";
import type { Failure, Info, Job, JobRequest, Market, SizedTemplate } from "../../types";
import { ActionButton, Copyable, Problem } from "../../ui";
import { JobCost } from "./cost";
import { useQuote, useTemplateManifest } from "./quote";
import { orNull } from "./terms";
import {
  firstSize,
  firstValues,
  helpOf,
  labelOf,
  missingValues,
  ParameterField,
  parseVariables,
  RegionField,
  SizeFields,
  sizeRequest,
  VariablesField,
} from "./workload-fields";

const MAX_UPLOAD_BYTES = 100 * 2 ** 20;
const ANY_IMAGE = { image: "debian:13", cpus: "1", memory: "1g", disk: "2g", gpus: 0, nodes: 1 };
/** A job's lease is paid ahead for an hour. */
const PAID_SECONDS = 3_600;
/** The template whose manifest stands in for the job's when the price is asked. */
const PRICED_TEMPLATE = "web";

export function JobPage({ info, template }: { info: Info; template?: SizedTemplate }) {
  return (
    <>
      <h1>{template?.title ?? "New job"}</h1>
      <p>
        {template?.summary ?? "A job runs a command, fetches its outputs, and stops paying."}{" "}
        <a href="#/deploy">All templates</a>
      </p>
      {usesKey.value ? (
        <JobForm info={info} template={template} />
      ) : (
        <>
          <NeedsKey why="A job pays again and again while it runs, which a browser wallet would have to confirm." />
          <p>
            In the terminal, it starts like this:{" "}
            <Copyable label="the example" text={template?.example ?? "iono run debian:13 -- uname -a"} />
          </p>
        </>
      )}
    </>
  );
}

function bucketPath(text: string): string | null {
  const name = orNull(text);
  return name && `iono://${name.replace(/^iono:\/\//, "")}`;
}

async function encoded(files: File[]): Promise<Record<string, string>> {
  return Object.fromEntries(await Promise.all(files.map(async (file) => [file.name, await base64(file)])));
}

function tooLarge(files: File[]): Failure | null {
  const total = files.reduce((sum, file) => sum + file.size, 0);
  if (total <= MAX_UPLOAD_BYTES) return null;
  return {
    code: "usage",
    message: `The files have ${bytes(total)}, and the page uploads at most ${bytes(MAX_UPLOAD_BYTES)} with a job.`,
    hint: "Put them into a bucket on the page Storage, or start the job in the terminal.",
  };
}

function JobForm({ info, template }: { info: Info; template: SizedTemplate | undefined }) {
  const usual = template ?? ANY_IMAGE;
  const parameters = template?.parameters ?? [];
  // A template with a command of the tenant's shows one in its example.
  const takesCommand = !template || template.example.includes(" -- ");
  const market = useLoaded<Market>("market").data;
  const [texts, setTexts] = useState({
    image: usual.image,
    command: "",
    variables: "",
    fromBucket: "",
    toBucket: "",
    name: "",
    region: "",
    maxRate: "",
    budget: "1",
  });
  const [values, setValues] = useState(firstValues(parameters));
  const [size, setSize] = useState(firstSize(usual));
  const [otherFiles, setOtherFiles] = useState<File[]>([]);
  const [parameterFiles, setParameterFiles] = useState<Record<string, File | undefined>>({});
  const bind = binder(texts, setTexts);
  const bindValue = binder(values, setValues);
  const chooseFile = (parameter: string, [file]: File[]) => {
    setParameterFiles((last) => ({ ...last, [parameter]: file }));
    bindValue(parameter).onChange(file?.name ?? "");
  };

  const region = orNull(texts.region);
  const written = useTemplateManifest({
    template: PRICED_TEMPLATE,
    ...sizeRequest(size),
    region,
    token: info.token,
  });
  // One lease has all nodes.
  const usualRate = written.value?.max_rate
    ? amount((Number(written.value.max_rate) * usual.nodes).toFixed(9))
    : null;
  const max_rate = orNull(texts.maxRate) ?? usualRate;
  const manifest = written.value && max_rate ? { text: written.value.text, attachments: {} } : null;
  const priced = useQuote(
    manifest,
    { token: info.token, max_rate, duration: PAID_SECONDS },
    texts.maxRate !== "",
  );
  const quote = manifest && priced.value?.quote;

  const files = [...Object.values(parameterFiles).flatMap((file) => file ?? []), ...otherFiles];
  const variables = parseVariables(texts.variables);
  const line = texts.command.trim();
  const missing = [
    ...(texts.image.trim() ? [] : ["the image"]),
    ...(takesCommand && !line ? ["the command"] : []),
    ...missingValues(parameters, values),
    ...(texts.budget.trim() ? [] : ["the budget"]),
  ];
  const mistake = variables.failure ?? tooLarge(files);
  const run = async () => {
    const input = bucketPath(texts.fromBucket);
    const request: JobRequest = {
      template: template?.name ?? null,
      image: texts.image.trim(),
      parameters: values,
      command: template ? line.split(/\s+/).filter(Boolean) : ["/bin/sh", "-c", line],
      env: variables.env,
      files: await encoded(files),
      inputs: input ? [input] : [],
      outputs: bucketPath(texts.toBucket),
      ...sizeRequest(size),
      cpus: Number(size.cpus),
      name: orNull(texts.name),
      region,
      max_rate,
      budget: texts.budget.trim(),
    };
    const { job } = await post<Job>("runs", request);
    location.hash = `#/jobs/${job}`;
    return null;
  };
  const isReady = quote && written.isCurrent && priced.isCurrent && missing.length === 0 && !mistake;
  return (
    <div class="columns">
      <section aria-label="Work">
        <h2>Work</h2>
        <div class="fields">
          <TextField label="Image" isWide {...bind("image")} />
          {parameters.map((parameter) =>
            parameter.kind === "file" ? (
              <FileField
                key={parameter.name}
                label={labelOf(parameter)}
                help={helpOf(parameter)}
                onChange={(chosen) => chooseFile(parameter.name, chosen)}
              />
            ) : (
              <ParameterField key={parameter.name} parameter={parameter} {...bindValue(parameter.name)} />
            ),
          )}
          {takesCommand && (
            <TextField
              label="Command"
              help={template ? "its words" : "a line for sh"}
              placeholder={template?.example.split(" -- ")[1] ?? "wc -l *.csv > out/lines.txt"}
              isWide
              {...bind("command")}
            />
          )}
          <VariablesField {...bind("variables")} />
        </div>
        <h2>Inputs and outputs</h2>
        <div class="fields">
          <FileField label="Files" help="for the working directory" isMultiple onChange={setOtherFiles} />
        </div>
        <div class="fields">
          <TextField label="Inputs from a bucket" placeholder="BUCKET/FOLDER" {...bind("fromBucket")} />
          <TextField label="Outputs to a bucket" placeholder="BUCKET/out" {...bind("toBucket")} />
        </div>
        {takesCommand && <Folders fromBucket={texts.fromBucket} toBucket={texts.toBucket} />}
        <SizeFields size={size} setSize={setSize} market={market} />
      </section>
      <section aria-label="Order">
        <h2>Order</h2>
        <div class="fields">
          <TextField label="Name" placeholder="optional" {...bind("name")} />
          <RegionField market={market} {...bind("region")} />
          <TextField label="Budget" help={info.token ?? ""} inputMode="decimal" {...bind("budget")} />
          <TextField
            label="Highest price"
            help="an hour"
            placeholder={usualRate ? `${usualRate} (suggested)` : ""}
            inputMode="decimal"
            {...bind("maxRate")}
          />
        </div>
        {missing.length > 0 && <p class="notice">Fill in {missing.join(", ")}.</p>}
        {written.value && !max_rate && (
          <p class="notice">
            No provider with room for this size publishes prices. Choose a smaller size, or name a highest
            price.
          </p>
        )}
        <Problem failure={mistake ?? written.failure ?? priced.failure ?? priced.value?.failure ?? null} />
        {!written.isCurrent && !quote && <Pending failure={null} doing="Asking for the price" />}
        {quote && <JobCost quote={quote} nodes={usual.nodes} budget={texts.budget.trim() || "0"} />}
        <div class="row">
          <ActionButton
            label="Start the job"
            primary
            run={() => run().catch(toFailure)}
            disabled={!isReady}
          />
        </div>
      </section>
    </div>
  );
}

/** A job has each path of a bucket under the last part of its name. */
function Folders({ fromBucket, toBucket }: { fromBucket: string; toBucket: string }) {
  const lastPart = (path: string) => path.trim().split("/").findLast(Boolean);
  const input = lastPart(fromBucket);
  return (
    <p class="quiet">
      {input && (
        <>
          The command finds the bucket's inputs under <code>{input}</code>.{" "}
        </>
      )}
      What it writes into the folder <code>{lastPart(toBucket) ?? "out"}</code> is kept.
    </p>
  );
}

function FileField(properties: {
  label: string;
  help: string;
  isMultiple?: boolean;
  onChange: (files: File[]) => void;
}) {
  const { label, help, isMultiple, onChange } = properties;
  return (
    <label class="whole">
      <span>
        {label} <span class="quiet">({help})</span>
      </span>
      <input
        class="file-input"
        type="file"
        multiple={isMultiple}
        onChange={(event) => onChange([...(event.currentTarget.files ?? [])])}
      />
    </label>
  );
}
