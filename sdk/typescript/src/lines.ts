// Reads streams that have a JSON document on each line.

/** The documents of a stream. A chunk can end anywhere, also within a character. */
export async function* jsonLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  const decoder = new TextDecoder();
  let unfinished = "";
  for await (const chunk of chunks) {
    const text = unfinished + decoder.decode(chunk, { stream: true });
    const lines = text.split("\n");
    unfinished = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line);
  }
  if (unfinished !== "") throw new Error("the stream has ended within a line");
}
