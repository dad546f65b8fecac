// Asks the server for the manifest of a form and for its price, after each pause in typing.
import { useEffect, useState } from "preact/hooks";
import { query } from "../../api";
import type { Manifest, Price } from "../../deployments";
import { toFailure } from "../../jobs";
import { isTransient, keepReading } from "../../load";
import type {
  Diagnostic,
  Failure,
  ManifestCheck,
  ManifestSummary,
  OrderQuote,
  ServiceManifest,
} from "../../types";

const TYPING_PAUSE_MS = 600;

/** Only a valid manifest has a summary. */
type Check = ManifestCheck & Partial<ManifestSummary>;

/** The last answer, which stays while a newer one is on its way. */
export type Answer<T> = { value: T | null; failure: Failure | null; isCurrent: boolean };

type Ask<R, T> = (request: R, signal: AbortSignal) => Promise<T>;

/** `request` is `null` while a form is incomplete. */
function useAnswer<R, T>(request: R | null, ask: Ask<R, T>, pauseMs: number): Answer<T> {
  const [state, setState] = useState<{ value?: T; failure?: Failure; input?: string }>({});
  const input = JSON.stringify(request);
  useEffect(() => {
    if (request === null) return setState({});
    const stop = new AbortController();
    const read = async () => setState({ value: await ask(request, stop.signal), input });
    const send = () => keepReading(read, (failure) => setState({ failure, input }), stop.signal);
    const timer = setTimeout(send, state.input ? pauseMs : 0);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [input]);
  return { value: state.value ?? null, failure: state.failure ?? null, isCurrent: state.input === input };
}

export function useTemplateManifest(form: object | null): Answer<ServiceManifest> {
  const write: Ask<object, ServiceManifest> = (sent, signal) => query("templates/manifest", sent, signal);
  return useAnswer(form, write, TYPING_PAUSE_MS);
}

export type Priced = { check: Check; quote: OrderQuote | null; failure: Failure | null };

async function checkAndQuote(request: { manifest: Manifest } & Price, signal: AbortSignal): Promise<Priced> {
  const check = await query<Check>("manifest/check", request.manifest, signal);
  if (check.errors.length > 0) return { check, quote: null, failure: null };
  try {
    return { check, quote: await query<OrderQuote>("manifest/quote", request, signal), failure: null };
  } catch (error) {
    if (signal.aborted || isTransient(error)) throw error;
    return { check, quote: null, failure: toFailure(error) };
  }
}

/** A manifest that the server has written needs no pause, since it came after one. */
export function useQuote(manifest: Manifest | null, price: Price, isTyped: boolean): Answer<Priced> {
  return useAnswer(manifest && { manifest, ...price }, checkAndQuote, isTyped ? TYPING_PAUSE_MS : 0);
}

/** What has to be changed before a manifest can be ordered. */
export function mistakesIn(priced: Priced | null): Diagnostic[] {
  if (!priced) return [];
  const { errors, unavailable, missing_secrets } = priced.check;
  return [...errors, ...unavailable, ...(missing_secrets ?? [])];
}
