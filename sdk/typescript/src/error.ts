// What a request throws.
import type { ErrorDocument, ErrorKind, Failure } from "./types.js";

/** A request was refused or has failed. */
export class IonoError extends Error {
  override readonly name = "IonoError";
  /** The kind of failure. Programs match on this, since the message may change. */
  readonly code: ErrorKind;
  /** What to do about it. */
  readonly hint: string | undefined;
  /** The HTTP status of a refusal. A failed stream or connection has none. */
  readonly status: number | undefined;

  constructor(failure: Failure, options: { status?: number; cause?: unknown } = {}) {
    super(failure.message, options);
    this.code = failure.code;
    this.hint = failure.hint ?? undefined;
    this.status = options.status;
  }
}

/** Some answers have a field `error` too, but never as their only one. */
export function isErrorDocument(document: unknown): document is ErrorDocument {
  if (typeof document !== "object" || document === null) return false;
  if (!("error" in document) || Object.keys(document).length !== 1) return false;
  const failure = document.error;
  return typeof failure === "object" && failure !== null && "code" in failure;
}

/** The error for an answer whose status is not a success. Another program on the port may send any body. */
export function refusal(status: number, body: unknown): IonoError {
  if (isErrorDocument(body)) return new IonoError(body.error, { status });
  const reason = typeof body === "string" && body !== "" ? `: ${body}` : "";
  const message = `the server answered with the status ${status}${reason}`;
  return new IonoError({ code: "failed", message }, { status });
}
