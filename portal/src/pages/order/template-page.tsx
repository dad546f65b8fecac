// The form of a template or an image. The server writes the manifest.
import { useState } from "preact/hooks";
import { editTemplate } from "../../deployments";
import { binder, TextField } from "../../fields";
import { useLoaded } from "../../load";
import { PendingPage } from "../../states";
import type { Info, Market, SizedTemplate } from "../../types";
import { Problem } from "../../ui";
import { JobPage } from "./job-form";
import { OrderPanel } from "./order-panel";
import { mistakesIn, useQuote, useTemplateManifest } from "./quote";
import { firstTerms, orNull, priceOf } from "./terms";
import {
  firstSize,
  firstValues,
  missingValues,
  ParameterField,
  parseVariables,
  SizeFields,
  sizeRequest,
  VariablesField,
} from "./workload-fields";

const FIRST_DURATION = 7_200;

export function TemplatePage({ info, name }: { info: Info; name: string }) {
  const { data, failure } = useLoaded<SizedTemplate[]>("templates");
  const template = data?.find((one) => one.name === name);
  if (!template) {
    const unknown = data && ({ code: "not_found", message: "There is no such template." } as const);
    return <PendingPage title="Deploy" failure={unknown ?? failure} />;
  }
  if (template.kind === "job") return <JobPage info={info} template={template} />;
  return (
    <>
      <h1>{template.title}</h1>
      <p>
        {template.summary} <a href="#/deploy">All templates</a>
      </p>
      <TemplateForm info={info} template={template} />
    </>
  );
}

function TemplateForm({ info, template }: { info: Info; template: SizedTemplate }) {
  const market = useLoaded<Market>("market").data;
  const [container, setContainer] = useState({
    image: template.image,
    command: "",
    volume: "",
    variables: "",
  });
  const [values, setValues] = useState(firstValues(template.parameters));
  const [size, setSize] = useState(firstSize(template));
  const [terms, setTerms] = useState(
    firstTerms(info, { duration: FIRST_DURATION, token: info.token ?? info.tokens[0] ?? null }),
  );
  const bind = binder(container, setContainer);
  const bindValue = binder(values, setValues);

  const variables = parseVariables(container.variables);
  const image = container.image.trim();
  const missing = [...(image ? [] : ["the image"]), ...missingValues(template.parameters, values)];
  const form = {
    template: template.name,
    image,
    values,
    env: variables.env,
    command: orNull(container.command),
    volume: orNull(container.volume),
    ...sizeRequest(size),
    region: orNull(terms.region),
    token: orNull(terms.token),
    duration: Number(terms.duration),
  };
  const written = useTemplateManifest(missing.length === 0 && !variables.failure ? form : null);
  const service = written.value;
  const price = priceOf(terms, service?.max_rate ?? null);
  const manifest = service && price.max_rate ? { text: service.text, attachments: {} } : null;
  const priced = useQuote(manifest, price, terms.maxRate !== "");
  const login = service && {
    title: template.title,
    secret: service.secret,
    url_path: service.url_path,
    connect: service.connect,
  };
  const notices = (
    <>
      {missing.length > 0 && <p class="notice">Fill in {missing.join(", ")}.</p>}
      {service && !price.max_rate && (
        <p class="notice">
          No provider with room for this size publishes prices. Choose a smaller size, or name a highest
          price.
        </p>
      )}
      <Problem failure={variables.failure ?? written.failure} />
      {mistakesIn(priced.value).map(({ message }) => (
        <Problem key={message} failure={{ code: "manifest", message }} />
      ))}
    </>
  );
  const editButton = (
    <button
      class="btn"
      type="button"
      disabled={!written.isCurrent || !service}
      onClick={() => service && login && editTemplate(template.name, service.text, price, login)}
    >
      Edit as YAML
    </button>
  );
  return (
    <div class="columns">
      <section aria-label="Container">
        <h2>Container</h2>
        <div class="fields">
          <TextField label="Image" isWide {...bind("image")} />
          {template.parameters.map((parameter) => (
            <ParameterField key={parameter.name} parameter={parameter} {...bindValue(parameter.name)} />
          ))}
          <TextField
            label="Command"
            help="a line for sh, in place of the usual one"
            isWide
            {...bind("command")}
          />
          <VariablesField {...bind("variables")} />
          <TextField
            label="Volume"
            help="a folder that outlasts restarts, as large as the disk"
            placeholder="/data"
            isWide
            {...bind("volume")}
          />
        </div>
        <SizeFields size={size} setSize={setSize} market={market} />
      </section>
      <OrderPanel
        {...{ info, market, terms, setTerms, manifest, price, priced, login, notices }}
        isManifestCurrent={written.isCurrent}
        isFile={false}
        usualName={template.name}
        otherButtons={editButton}
      />
    </div>
  );
}
