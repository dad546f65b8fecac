// Sends requests to `iono serve`.
import createFetchClient, { type ClientOptions as FetchClientOptions } from "openapi-fetch";
import * as undici from "undici";
import { IonoError, isErrorDocument, refusal } from "./error.js";
import { jsonLines } from "./lines.js";
import type { Answer, Arguments, BytesPath, Item, JsonPath, Method, StreamPath } from "./requests.js";

const DEFAULT_URL = "http://127.0.0.1:7461/v1";

/** Node's own `fetch` gives up after five silent minutes. An order, a job or a log can be silent for longer. */
const PATIENT_AGENT = new undici.Agent({ headersTimeout: 0, bodyTimeout: 0 });

export interface ClientOptions {
  /** The text of the token's file, which `iono serve` names when it starts. */
  token: string;
  /** The URL that `iono serve` prints; by default `http://127.0.0.1:7461/v1`. */
  url?: string;
}

/** The options of any request. The public methods have checked them against the path. */
interface AnyOptions {
  body?: unknown;
  signal?: AbortSignal;
}

/** `request` of openapi-fetch, without the types of the paths. */
type Send = (
  method: Method,
  path: string,
  options: object,
) => Promise<{ data?: unknown; error?: unknown; response: Response }>;

/** A client of `iono serve`. A request returns its answer, or throws an {@link IonoError}. */
export class Client {
  readonly #url: string;
  readonly #send: Send;

  constructor({ token, url = DEFAULT_URL }: ClientOptions) {
    this.#url = url;
    const options = {
      // The paths begin with the version too.
      baseUrl: url.replace(/\/v1\/?$/, ""),
      headers: { authorization: `Bearer ${token.trim()}` },
      bodySerializer: (body: unknown) => (body instanceof Uint8Array ? body : JSON.stringify(body)),
      // An agent works only with the `fetch` and the `Request` of its own version of undici.
      Request: undici.Request,
      fetch: (request: undici.Request) => undici.fetch(request, { dispatcher: PATIENT_AGENT }),
    };
    this.#send = createFetchClient(options as unknown as FetchClientOptions).request as Send;
  }

  get<P extends JsonPath<"get">>(path: P, ...[options]: Arguments<"get", P>) {
    return this.#request<Answer<"get", P>>("get", path, "json", options);
  }

  post<P extends JsonPath<"post">>(path: P, ...[options]: Arguments<"post", P>) {
    return this.#request<Answer<"post", P>>("post", path, "json", options);
  }

  put<P extends JsonPath<"put">>(path: P, ...[options]: Arguments<"put", P>) {
    return this.#request<Answer<"put", P>>("put", path, "json", options);
  }

  delete<P extends JsonPath<"delete">>(path: P, ...[options]: Arguments<"delete", P>) {
    return this.#request<Answer<"delete", P>>("delete", path, "json", options);
  }

  /** Reads a file or a job's log into memory. */
  async bytes<P extends BytesPath>(path: P, ...[options]: Arguments<"get", P>): Promise<Uint8Array> {
    // openapi-fetch gives no data for an empty file.
    const content = await this.#request<ArrayBuffer | undefined>("get", path, "arrayBuffer", options);
    return content ? new Uint8Array(content) : new Uint8Array();
  }

  /** Follows a log or events. The request is sent when the loop starts, and leaving the loop ends it. */
  async *stream<P extends StreamPath>(path: P, ...[options]: Arguments<"get", P>): AsyncGenerator<Item<P>> {
    const chunks = await this.#request<AsyncIterable<Uint8Array> | undefined>("get", path, "stream", options);
    if (!chunks) return;
    try {
      for await (const document of jsonLines(chunks)) {
        if (isErrorDocument(document)) throw new IonoError(document.error);
        yield document as Item<P>;
      }
    } catch (error) {
      throw this.#explain(error, options?.signal);
    }
  }

  async #request<Data>(
    method: Method,
    path: string,
    parseAs: "json" | "arrayBuffer" | "stream",
    options: AnyOptions = {},
  ): Promise<Data> {
    const headers = options.body instanceof Uint8Array ? { "content-type": "application/octet-stream" } : {};
    try {
      const { data, error, response } = await this.#send(method, path, { ...options, headers, parseAs });
      if (!response.ok) throw refusal(response.status, error);
      return data as Data;
    } catch (error) {
      throw this.#explain(error, options.signal);
    }
  }

  /** `fetch` says no more than "fetch failed". The caller's own abort stays as it is, as with `fetch`. */
  #explain(error: unknown, signal: AbortSignal | undefined): unknown {
    if (error instanceof IonoError || signal?.aborted) return error;
    const message = `the request to ${this.#url} has failed: ${firstCause(error)}`;
    const hint = "see whether `iono serve` runs at this URL";
    return new IonoError({ code: "failed", message, hint }, { cause: error });
  }
}

function firstCause(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : firstCause(error.cause);
}
