// Looks up in the generated types which paths a method has, what they take, and what they answer.
import type { ParamsOption, RequestBodyOption } from "openapi-fetch";
import type { ErrorDocument, paths } from "./types.js";

export type Method = "get" | "post" | "put" | "delete";
export type Path = keyof paths;

type Json = "application/json";
type Lines = "application/x-ndjson";
type Bytes = "application/octet-stream";

/** The type of an operation's successful answer, or `never` if that has another media type. */
type Content<Operation, Media extends string> = Operation extends {
  responses:
    | { 200: { content: Record<Media, infer Body> } }
    | { 202: { content: Record<Media, infer Body> } };
}
  ? Body
  : never;

/** The paths that answer a method with this media type. */
type PathWith<M extends Method, Media extends string> = {
  [P in Path]: [Content<paths[P][M], Media>] extends [never] ? never : P;
}[Path];

export type JsonPath<M extends Method> = PathWith<M, Json>;
export type StreamPath = PathWith<"get", Lines>;
export type BytesPath = PathWith<"get", Bytes>;

/** The document with which a request is answered. */
export type Answer<M extends Method, P extends Path> = Content<paths[P][M], Json>;

/** An item of a stream. The error at the end of a stream is thrown instead. */
export type Item<P extends Path> = Exclude<Content<paths[P]["get"], Lines>, ErrorDocument>;

/** The parameters and the body of a request, and a signal that stops waiting for its answer. */
type Options<Operation> = ParamsOption<Operation> & RequestBodyOption<Operation> & { signal?: AbortSignal };

/** The arguments after the path. The options can be left out if none of them is required. */
export type Arguments<M extends Method, P extends Path> =
  Record<never, never> extends Options<paths[P][M]>
    ? [options?: Options<paths[P][M]>]
    : [options: Options<paths[P][M]>];
