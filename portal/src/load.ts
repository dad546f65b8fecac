// Data of the server that a page shows.
import { useCallback, useEffect, useState } from "preact/hooks";
import { ApiError, account, get, isConnectionError } from "./api";
import { toFailure } from "./jobs";
import { mayRefresh } from "./pacing";
import { retry } from "./retry";
import type { Failure } from "./types";

/** The failures of a chain or a provider that did not answer the server. They can pass by themselves. */
const TRANSIENT_CODES: Failure["code"][] = ["rpc", "provider", "timeout"];
/** Each attempt is a request to a chain or a provider. */
const MAX_PAUSE_MS = 30_000;

export interface Loaded<T> {
  data: T | null;
  failure: Failure | null;
  reload: () => void;
}

export function isTransient(error: unknown): boolean {
  return error instanceof ApiError ? TRANSIENT_CODES.includes(error.failure.code) : isConnectionError(error);
}

/**
 * Runs `read` until it succeeds, fails for good, or `signal` ends it. `show` gets each failure of the server, and the promise
 * never rejects. Only for what changes nothing.
 */
export async function keepReading(
  read: () => Promise<void>,
  show: (failure: Failure) => void,
  signal?: AbortSignal,
): Promise<void> {
  const shouldRepeat = (error: unknown) => {
    if (!isConnectionError(error)) show(toFailure(error));
    return isTransient(error);
  };
  await retry(read, { shouldRepeat, maxPauseMs: MAX_PAUSE_MS, signal }).catch(() => undefined);
}

/**
 * Loads a path, and again whenever the account changes. While the page is visible, it does so again `interval`
 * milliseconds after each answer, so that slow requests do not pile up. A page that nobody uses waits longer.
 */
export function useLoaded<T>(path: string | null, interval = 0): Loaded<T> {
  const [data, setData] = useState<T | null>(null);
  const [failure, setFailure] = useState<Failure | null>(null);
  const [count, setCount] = useState(0);
  const reload = useCallback(() => setCount((last) => last + 1), []);
  const owner = account.value;
  useEffect(() => {
    if (!path) return;
    const stop = new AbortController();
    let timer: number | undefined;
    const loadLater = () => {
      if (stop.signal.aborted) return;
      timer = setTimeout(() => (mayRefresh(path) ? reload() : loadLater()), interval);
    };
    const load = async () => {
      setData(await get<T>(path, stop.signal));
      setFailure(null);
    };
    const showFailure = (error: unknown) => stop.signal.aborted || setFailure(toFailure(error));
    // What is loaded in intervals gets its next attempt from them.
    if (interval) void load().catch(showFailure).then(loadLater);
    else void keepReading(load, setFailure, stop.signal);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, owner, count]);
  return { data, failure, reload };
}
