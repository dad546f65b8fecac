// Starts deployments, and keeps in this browser what the server does not: drafts, manifests and secrets.
import { signal } from "@preact/signals";
import { account } from "./api";
import { start } from "./jobs";
import type { Failure, Info, ServiceManifest, ServiceRequest } from "./types";

export type Attachments = Record<string, string>;
export type Manifest = { text: string; attachments: Attachments };
export type Price = { token: string | null; max_rate: string | null; duration: number | null };
/** How the service of a template is reached. */
export type Login = Pick<ServiceManifest, "secret" | "url_path" | "connect"> & { title: string };
export type UnfinishedLogin = { title: string; secret: string; started: number };

const MAX_UNFINISHED = 20;

/** The GPU model that was chosen on the market, with which the next form begins. */
export const wantedGpu = signal("");
/** The snapshot from which the next lease starts. */
export const origin = signal<{ snapshot: string; vault: string } | null>(null);

export const draftOf = (template?: string) => `ionosphere-draft${template ? `-${template}` : ""}`;
/** What the manifest of a lease is stored as; a change that is not sent yet, too. */
export const manifestOf = (lease: unknown) => `ionosphere-manifest-${lease}`;
const formOf = (template: string) => `ionosphere-form-${template}`;
/** Leases of other chains have the same numbers. */
const ownKey = (info: Info, name: string) =>
  `ionosphere-${name}-${info.chain_id}-${account.value?.toLowerCase()}`;

function read<T>(key: string): T | null {
  try {
    return JSON.parse(localStorage.getItem(key) ?? "null") as T | null;
  } catch {
    return null;
  }
}

/** `of` is the number of a lease, or the name of a service. */
export const loginOf = (info: Info, of: number | string) => read<Login>(ownKey(info, `login-${of}`));
export const templateDraft = (template: string) => read<{ price: Price; login: Login }>(formOf(template));

/** Opens the editor with what the form of a template has written. */
export function editTemplate(template: string, text: string, price: Price, login: Login): void {
  localStorage.setItem(draftOf(template), text);
  localStorage.setItem(formOf(template), JSON.stringify({ price, login }));
  location.hash = `#/deploy/templates/${template}/yaml`;
}

/** The secrets of deployments whose end no page has seen, for instance because of a reload. They may have a lease. */
export const unfinishedLogins = (info: Info) => read<UnfinishedLogin[]>(ownKey(info, "unfinished")) ?? [];

function changeUnfinished(key: string, secret: string, added: UnfinishedLogin[]): void {
  const others = (read<UnfinishedLogin[]>(key) ?? []).filter((login) => login.secret !== secret);
  localStorage.setItem(key, JSON.stringify([...others, ...added].slice(-MAX_UNFINISHED)));
}

export function forgetUnfinished(info: Info, secret: string): void {
  changeUnfinished(ownKey(info, "unfinished"), secret, []);
}

/** Starts an action, and keeps its login. `place` gives what the login belongs to, and the page to open. */
function startWithLogin(
  info: Info,
  action: { action: string } & Record<string, unknown>,
  login: Login | null,
  place: (result: Record<string, unknown>) => { of: unknown; page: string },
): Promise<Failure | null> {
  if (login?.secret) {
    const { title, secret } = login;
    changeUnfinished(ownKey(info, "unfinished"), secret, [{ title, secret, started: Date.now() / 1_000 }]);
  }
  const owner = account.value;
  const formPlace = location.hash;
  return start(info, action, (result) => {
    const { of, page } = place(result);
    if (account.value === owner) {
      localStorage.setItem(ownKey(info, `login-${of}`), JSON.stringify(login));
      if (login?.secret) forgetUnfinished(info, login.secret);
    }
    // Whoever has gone on to another page meanwhile is left there.
    if (location.hash === formPlace) location.hash = page;
  });
}

/** Orders a manifest, and opens its lease. */
export function deploy(info: Info, manifest: Manifest, terms: object, login: Login | null) {
  return startWithLogin(
    info,
    { action: "deploy", manifest, ...terms, ...origin.value },
    login,
    ({ lease }) => {
      localStorage.setItem(manifestOf(lease), manifest.text);
      origin.value = null;
      return { of: lease, page: `#/leases/${lease}` };
    },
  );
}

/** Starts a service, and opens its page. */
export function startService(info: Info, name: string, service: ServiceRequest, login: Login | null) {
  const action = { action: "start_service", name, service };
  return startWithLogin(info, action, login, () => ({ of: name, page: `#/services/${name}` }));
}
