// Requests to the local server. The link that `iono portal` prints has a key, which starts a session here.
import { computed, signal } from "@preact/signals";
import { noteCost } from "./pacing";
import { retry } from "./retry";
import type { Failure } from "./types";

const TOKEN = "ionosphere-session";
/** The server is on this machine, so asking it often costs nothing. */
const MAX_PAUSE_MS = 2_000;
/** The attempts until then take less than a second, which is not worth a notice. */
const FAILURES_UNTIL_NOTICE = 4;
/** The pauses between them add up to 13 seconds. */
const MAX_TRANSFER_FAILURES = 11;
const BROKEN_TRANSFER: Failure = {
  code: "failed",
  message: "The transfer of the file broke off each time.",
  hint: "Does `iono portal` still run in the terminal?",
};

/** The account of the key of `iono`, or else the connected one; sent with each request. */
export const account = signal<string | null>(null);
/** Whether the portal rents with the key of `iono`, and no browser wallet signs. */
export const usesKey = signal(false);
/** Set when the server does not know this page any more. */
export const isSignedOut = signal(false);
const stalledRequests = signal(0);
/** Whether a request has failed several times, and is still being repeated. */
export const isOffline = computed(() => stalledRequests.value > 0);

export class ApiError extends Error {
  constructor(readonly failure: Failure) {
    super(failure.message);
  }
}

/** Opens a WebSocket, whose protocols carry the session: a browser sends no other headers with it. */
export function openSocket(path: string, protocol: string): WebSocket {
  const url = `ws://${location.host}/api/${path}&account=${account.value}`;
  return new WebSocket(url, [protocol, `session.${localStorage.getItem(TOKEN)}`]);
}

/** Exchanges the key in the address for a session, and removes it from the address. */
export async function startSession(): Promise<void> {
  const key = /^#key=(\w+)$/.exec(location.hash)?.[1];
  if (!key) return;
  history.replaceState(null, "", "/#/");
  const { token } = await post<{ token: string }>("session", { key });
  localStorage.setItem(TOKEN, token);
}

/** Reads a path. */
export function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return exchange(path, { signal }, readJson<T>);
}

/** Asks a question that needs a body, and changes nothing. */
export function query<T>(path: string, question: unknown, signal?: AbortSignal): Promise<T> {
  return exchange(path, { body: JSON.stringify(question), signal }, readJson<T>);
}

/**
 * Has the server do something. All attempts have one id, for which the server acts once and keeps its response. They never
 * end without that response, since a user who was told of a failure would click, and pay, again.
 */
export function post<T>(path: string, body: unknown): Promise<T> {
  return exchange(path, { body: JSON.stringify(body), id: crypto.randomUUID() }, readJson<T>);
}

export function upload(path: string, file: Blob): Promise<unknown> {
  return exchange(path, { body: file, id: crypto.randomUUID(), isTransfer: true }, readJson);
}

export function getFile(path: string, signal?: AbortSignal): Promise<Blob> {
  return exchange(path, { signal, isTransfer: true }, (response) => response.blob());
}

/** Opens a stream. Its reader has to open another one if it breaks. */
export function getStream(path: string, signal: AbortSignal): Promise<Response> {
  return exchange(path, { signal }, async (response) => response);
}

/** Loads a script that only some pages need. */
export function loadModule<T>(path: string): Promise<T> {
  // A browser remembers that an import has failed, so each attempt has an address of its own.
  const attempt = (failures: number) => import(failures === 0 ? path : `${path}?attempt=${failures}`);
  return retry(attempt, { shouldRepeat: isConnectionError, maxPauseMs: MAX_PAUSE_MS });
}

interface Exchange {
  body?: string | Blob;
  id?: string;
  signal?: AbortSignal | undefined;
  /** A file also breaks off when it cannot be read, which no repetition mends. */
  isTransfer?: boolean;
}

/**
 * Repeats a request until its whole response has come. Whenever an address of the machine changes, Chromium ends all requests
 * that wait for one of its six connections, even to 127.0.0.1. A container that starts changes several within seconds.
 */
async function exchange<T>(
  path: string,
  sent: Exchange,
  read: (response: Response) => Promise<T>,
): Promise<T> {
  // The request is made once, so that no repetition is for another account.
  const request = requestFor(sent);
  const attempt = async () => {
    const response = await fetch(`/api/${path}`, request);
    noteCost(path, response);
    if (response.ok) return read(response);
    if (response.status === 401) isSignedOut.value = true;
    throw new ApiError(parseFailure(await response.text()));
  };
  let isStalled = false;
  const shouldRepeat = (error: unknown, failures: number) => {
    if (!isConnectionError(error)) return false;
    if (sent.isTransfer && failures === MAX_TRANSFER_FAILURES) throw new ApiError(BROKEN_TRANSFER);
    if (failures === FAILURES_UNTIL_NOTICE) {
      isStalled = true;
      stalledRequests.value += 1;
    }
    return true;
  };
  try {
    return await retry(attempt, { shouldRepeat, maxPauseMs: MAX_PAUSE_MS, signal: sent.signal });
  } finally {
    if (isStalled) stalledRequests.value -= 1;
  }
}

function requestFor({ body, id, signal }: Exchange): RequestInit {
  const headers: Record<string, string> = { "x-session": localStorage.getItem(TOKEN) ?? "" };
  if (account.value) headers["x-account"] = account.value;
  if (id) headers["x-request-id"] = id;
  if (body === undefined) return { headers, signal: signal ?? null };
  headers["content-type"] = body instanceof Blob ? "application/octet-stream" : "application/json";
  return { method: "POST", headers, body, signal: signal ?? null };
}

function readJson<T>(response: Response): Promise<T> {
  return response.json() as Promise<T>;
}

/** Browsers report each failure of the network as a `TypeError`. */
export function isConnectionError(error: unknown): boolean {
  return error instanceof TypeError;
}

function parseFailure(text: string): Failure {
  try {
    return (JSON.parse(text) as { error: Failure }).error;
  } catch {
    return { code: "failed", message: text || "The portal gave no reason." };
  }
}
