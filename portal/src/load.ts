// Data of the server that a page shows.
import { useCallback, useEffect, useState } from "preact/hooks";
import { account, call } from "./api";
import { toFailure } from "./jobs";
import type { Failure } from "./types";

export interface Loaded<T> {
  data: T | null;
  failure: Failure | null;
  reload: () => void;
}

/**
 * Loads a path, and again whenever the account changes. While the page is visible, it does so again `interval`
 * milliseconds after each answer, so that slow requests do not pile up.
 */
export function useLoaded<T>(path: string | null, interval = 0): Loaded<T> {
  const [data, setData] = useState<T | null>(null);
  const [failure, setFailure] = useState<Failure | null>(null);
  const [count, setCount] = useState(0);
  const reload = useCallback(() => setCount((last) => last + 1), []);
  const owner = account.value;
  useEffect(() => {
    if (!path) return;
    let isCurrent = true;
    let timer: number | undefined;
    const loadLater = () => {
      if (!isCurrent || !interval) return;
      timer = setTimeout(() => (document.visibilityState === "visible" ? reload() : loadLater()), interval);
    };
    call<T>(path)
      .then((loaded) => {
        if (!isCurrent) return;
        setData(loaded);
        setFailure(null);
      })
      .catch((error) => isCurrent && setFailure(toFailure(error)))
      .finally(loadLater);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [path, owner, count]);
  return { data, failure, reload };
}
