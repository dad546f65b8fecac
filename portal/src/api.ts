// Requests to the local server. The link that `iono portal` prints has a key, which starts a session here.
import { signal } from "@preact/signals";
import type { Failure } from "./types";

const TOKEN = "ionosphere-session";
const RETRY_DELAYS_MS = [100, 400, 1_000];

/** The account of the key of `iono`, or else the connected one; sent with each request. */
export const account = signal<string | null>(null);
/** Whether the portal rents with the key of `iono`, and no browser wallet signs. */
export const usesKey = signal(false);
/** Set when the server does not know this page any more. */
export const isSignedOut = signal(false);

export class ApiError extends Error {
  constructor(readonly failure: Failure) {
    super(failure.message);
  }
}

/** The server did not answer at all. */
export class OfflineError extends ApiError {}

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
  const { token } = await call<{ token: string }>("session", { key });
  localStorage.setItem(TOKEN, token);
}

/** Asks the server. With a body it is a POST request, of JSON or of a file. */
export async function call<T>(path: string, body?: unknown): Promise<T> {
  return (await send(path, body)).json() as Promise<T>;
}

export async function send(path: string, body?: unknown, signal?: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = { "x-session": localStorage.getItem(TOKEN) ?? "" };
  if (account.value) headers["x-account"] = account.value;
  const isFile = body instanceof Blob;
  if (body !== undefined) headers["content-type"] = isFile ? "application/octet-stream" : "application/json";
  if (body !== undefined) headers["x-request-id"] = crypto.randomUUID();
  const request: RequestInit = { headers };
  if (body !== undefined)
    Object.assign(request, { method: "POST", body: isFile ? body : JSON.stringify(body) });
  if (signal) request.signal = signal;
  let response: Response;
  try {
    response = await fetchWithRetries(`/api/${path}`, request);
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new OfflineError({
      code: "failed",
      message: "The portal does not answer.",
      hint: "Does `iono portal` still run in the terminal?",
    });
  }
  if (response.ok) return response;
  if (response.status === 401) isSignedOut.value = true;
  const text = await response.text();
  throw new ApiError(parseFailure(text));
}

/**
 * Chromium ends requests when an address of the machine changes, as it does when a container starts or a VPN connects.
 * Repeating is safe, since the server carries out only one request with the same id.
 */
async function fetchWithRetries(url: string, request: RequestInit): Promise<Response> {
  for (const delay of RETRY_DELAYS_MS) {
    try {
      return await fetch(url, request);
    } catch (error) {
      if (request.signal?.aborted) throw error;
      await new Promise((resolve) => setTimeout(resolve, delay));
    }
  }
  return fetch(url, request);
}

function parseFailure(text: string): Failure {
  try {
    return (JSON.parse(text) as { error: Failure }).error;
  } catch {
    return { code: "failed", message: text || "The portal gave no reason." };
  }
}
