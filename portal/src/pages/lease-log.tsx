// The log of a lease. Its provider keeps the last lines for a week after the end.
import { useEffect, useRef, useState } from "preact/hooks";
import { getStream } from "../api";
import { keepReading } from "../load";
import type { Failure, LogLine } from "../types";
import { Problem } from "../ui";

const MAX_LINES = 2_000;

export function Log({ lease, isLive }: { lease: number; isLive: boolean }) {
  const [lines, setLines] = useState<LogLine[]>([]);
  const [search, setSearch] = useState("");
  const [failure, setFailure] = useState<Failure | null>(null);
  const end = useRef<HTMLPreElement>(null);
  useEffect(() => {
    setLines([]);
    setFailure(null);
    const stop = new AbortController();
    const show = (newest: LogLine[]) => {
      setLines(newest);
      setFailure(null);
    };
    void keepReading(() => read(lease, isLive, show, stop.signal), setFailure, stop.signal);
    return () => stop.abort();
  }, [lease, isLive]);
  const shown = lines.filter((line) => line.text.toLowerCase().includes(search));
  useEffect(() => end.current?.scrollTo(0, end.current.scrollHeight), [shown.length]);
  const text = shown.map((line) => line.text).join("\n");
  return (
    <section aria-label="Log">
      <h2>Log</h2>
      <div class="row">
        <label>
          Search{" "}
          <input
            class="input"
            type="search"
            onInput={(event) => setSearch(event.currentTarget.value.toLowerCase())}
          />
        </label>
        <a download={`lease-${lease}.log`} href={`data:text/plain;charset=utf-8,${encodeURIComponent(text)}`}>
          Download
        </a>
      </div>
      <Problem failure={failure} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reachable with the keyboard. */}
      <pre ref={end} role="log" tabIndex={0} aria-label="Lines">
        {text || (isLive ? "Nothing was written yet." : "The provider has no lines of this lease.")}
      </pre>
    </section>
  );
}

/**
 * Reads the newest lines, and if it `follows` then those that come. `show` gets all lines of this stream, so that they replace
 * those of one that broke.
 */
async function read(
  lease: number,
  follows: boolean,
  show: (lines: LogLine[]) => void,
  signal: AbortSignal,
): Promise<void> {
  const response = await getStream(`leases/${lease}/logs?follow=${follows}&tail=200`, signal);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let lines: LogLine[] = [];
  show(lines);
  let rest = "";
  for (;;) {
    const piece = await reader?.read();
    if (!piece || piece.done) return;
    const documents = (rest + piece.value).split("\n");
    rest = documents.pop() ?? "";
    const more = documents.filter(Boolean).map((text) => JSON.parse(text) as LogLine);
    lines = [...lines, ...more].slice(-MAX_LINES);
    show(lines);
  }
}
