// What can be deployed: templates with their prices, any image, and files.
import {
  BookOpen,
  Box,
  Clapperboard,
  Database,
  FileCode,
  Film,
  Flame,
  Globe,
  KeyRound,
  type LucideIcon,
  MessageSquare,
  MessagesSquare,
  Network,
  NotebookPen,
  Play,
  SquareTerminal,
} from "lucide-preact";
import type { ComponentChildren } from "preact";
import { origin, wantedGpu } from "../deployments";
import { dollars } from "../format";
import { titleOf } from "../gpus";
import { useLoaded } from "../load";
import { Pending } from "../states";
import type { SizedTemplate, TemplatePrice } from "../types";
import { describeSize } from "./order/workload-fields";

const ICONS: Record<string, LucideIcon> = {
  blender: Clapperboard,
  ffmpeg: Film,
  hashcat: KeyRound,
  jupyter: NotebookPen,
  livebook: BookOpen,
  "llama-cpp": MessageSquare,
  postgres: Database,
  ray: Network,
  ssh: SquareTerminal,
  torchrun: Flame,
  vllm: MessagesSquare,
  web: Globe,
};

/** The lowest price of each template, unless no provider has room for it. */
type Prices = Record<string, TemplatePrice>;

/** A provider that is slow or full at one moment has a price at the next. */
const PRICES_REFRESH_MS = 15_000;

export function Gallery() {
  const { data, failure } = useLoaded<SizedTemplate[]>("templates");
  const prices = useLoaded<Prices>("templates/prices", PRICES_REFRESH_MS).data;
  const cardsOf = (kind: SizedTemplate["kind"]) =>
    data
      ?.filter((template) => template.kind === kind)
      .map((template) => <TemplateCard key={template.name} template={template} prices={prices} />);
  return (
    <>
      <h1>Deploy</h1>
      <p>Choose what to run. You pay by the second, and see all costs before you order.</p>
      <WantedGpu />
      {origin.value && (
        <p class="notice">
          Choose what the snapshot <strong>{origin.value.snapshot}</strong> was taken of. Its volumes are
          filled from it.
        </p>
      )}
      {!data && <Pending failure={failure} />}
      {data && (
        <>
          <h2>Containers that keep running</h2>
          <ul class="cards">
            {cardsOf("service")}
            <Card Icon={FileCode} title="Compose file or manifest" to="#/deploy/yaml">
              <span class="quiet">Several containers from a Compose file, an Akash SDL or a manifest.</span>
            </Card>
          </ul>
          <h2>Jobs that end by themselves</h2>
          <ul class="cards">
            <Card Icon={Play} title="New job" to="#/deploy/job">
              <span class="quiet">Any command in any image, with uploaded files or a bucket.</span>
            </Card>
            {cardsOf("job")}
          </ul>
        </>
      )}
    </>
  );
}

function WantedGpu() {
  if (!wantedGpu.value) return null;
  const forget = () => {
    wantedGpu.value = "";
  };
  return (
    <p class="notice">
      It gets a GPU of the model <strong>{titleOf(wantedGpu.value)}</strong>, which the prices below leave
      out.{" "}
      <button type="button" class="link" onClick={forget}>
        Go without it
      </button>
    </p>
  );
}

/** The cards of a few templates, for a first visit. */
export function FirstTemplates({ names }: { names: string[] }) {
  const { data } = useLoaded<SizedTemplate[]>("templates");
  const prices = useLoaded<Prices>("templates/prices", PRICES_REFRESH_MS).data;
  return (
    <ul class="cards">
      {data
        ?.filter((template) => names.includes(template.name))
        .map((template) => (
          <TemplateCard key={template.name} template={template} prices={prices} />
        ))}
    </ul>
  );
}

function Card(properties: { Icon: LucideIcon; title: string; to: string; children: ComponentChildren }) {
  const { Icon, title, to, children } = properties;
  return (
    <li class="card">
      <strong class="card-title">
        <span class="symbol">
          <Icon />
        </span>
        <a href={to}>{title}</a>
      </strong>
      {children}
    </li>
  );
}

function TemplateCard({ template, prices }: { template: SizedTemplate; prices: Prices | null }) {
  const { name, title, summary } = template;
  const price = prices?.[name];
  return (
    <Card Icon={ICONS[name] ?? Box} title={title} to={`#/deploy/templates/${name}`}>
      <span class="quiet">{summary.split(/(?<=\.) /)[0]}</span>
      <div class="card-end">
        {price === undefined ? (
          <span class="quiet">{prices ? "No provider has room for this size" : "…"}</span>
        ) : (
          <span>
            From <strong>{dollars(price.dollars_per_hour)}</strong> an hour
            {price.gas_dollars > 0 && <small class="quiet"> + ${price.gas_dollars.toFixed(2)} for gas</small>}
          </span>
        )}
        <small class="quiet">{describeSize(template)}</small>
      </div>
    </Card>
  );
}
