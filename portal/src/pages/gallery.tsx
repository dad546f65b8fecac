// The templates, and the page of one of them.
import {
  BookOpen,
  Box,
  Clapperboard,
  Database,
  Film,
  Flame,
  Globe,
  KeyRound,
  type LucideIcon,
  MessageSquare,
  MessagesSquare,
  Network,
  NotebookPen,
  SquareTerminal,
} from "lucide-preact";
import { useLoaded } from "../load";
import { Pending, PendingPage } from "../states";
import type { Info, Template } from "../types";
import { Copyable } from "../ui";
import { describeSize, TemplateForm } from "./template-form";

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

function TemplateIcon({ name }: { name: string }) {
  const Icon = ICONS[name] ?? Box;
  return (
    <span class="symbol">
      <Icon />
    </span>
  );
}

export function Gallery() {
  const { data, failure } = useLoaded<Template[]>("templates");
  const ofKind = (kind: Template["kind"]) => (data ?? []).filter((template) => template.kind === kind);
  return (
    <>
      <h1>Deploy</h1>
      <p>
        Choose what to run, or <a href="#/deploy/yaml">write a manifest</a>.
      </p>
      {!data && <Pending failure={failure} />}
      {data && (
        <>
          <h2>Services</h2>
          <p class="quiet">
            They run for the time that you choose. You pay by the second, and can end them earlier.
          </p>
          <Cards templates={ofKind("service")} />
          <h2>Jobs</h2>
          <p class="quiet">
            They read files of your machine, so they start in the terminal. They end when the work is done.
          </p>
          <Cards templates={ofKind("job")} />
        </>
      )}
    </>
  );
}

function Cards({ templates }: { templates: Template[] }) {
  return (
    <ul class="cards">
      {templates.map((template) => (
        <li class="card" key={template.name}>
          <strong class="card-title">
            <TemplateIcon name={template.name} />
            <a href={`#/deploy/templates/${template.name}`}>{template.title}</a>
          </strong>
          <span class="quiet">{template.summary}</span>
          <small>{describeSize(template)}</small>
        </li>
      ))}
    </ul>
  );
}

export function TemplatePage({ info, name }: { info: Info; name: string }) {
  const { data, failure } = useLoaded<Template[]>("templates");
  if (!data) return <PendingPage title="Deploy" failure={failure} />;
  const template = data.find((one) => one.name === name);
  return (
    <>
      <h1>{template?.title ?? "No such template"}</h1>
      <p>
        {template?.summary} <a href="#/deploy">All templates</a>
      </p>
      {template?.kind === "service" && <TemplateForm info={info} template={template} />}
      {template?.kind === "job" && <JobTemplate template={template} />}
    </>
  );
}

function JobTemplate({ template }: { template: Template }) {
  return (
    <>
      <h2>Start it in the terminal</h2>
      <p class="notice">
        <Copyable label="the command" text={template.example} />
      </p>
      <p>
        The key of <code>iono</code> pays for it. <a href="#/jobs">Your jobs</a> then has its tasks and
        outputs.
      </p>
      <dl>
        <dt>Image</dt>
        <dd>{template.image}</dd>
        <dt>Size</dt>
        <dd>{describeSize(template)}</dd>
      </dl>
      {template.parameters.length > 0 && (
        <>
          <h2>
            Parameters, as <code>--set NAME=VALUE</code>
          </h2>
          <dl>
            {template.parameters.map((parameter) => (
              <>
                <dt>{parameter.name}</dt>
                <dd>
                  {parameter.help}{" "}
                  <span class="quiet">
                    ({parameter.default === null ? "required" : `default: ${parameter.default || "empty"}`})
                  </span>
                </dd>
              </>
            ))}
          </dl>
        </>
      )}
    </>
  );
}
