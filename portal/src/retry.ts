// Repeats what has failed, with growing pauses.

/** The pause after the first failure. Each further one doubles it. */
const FIRST_PAUSE_MS = 100;

export interface RetryRule {
  /** Whether to try again after this error. `failures` counts it too. */
  shouldRepeat: (error: unknown, failures: number) => boolean;
  maxPauseMs: number;
  /** Ends the attempts. */
  signal?: AbortSignal | undefined;
}

export function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/** The result of the first attempt that succeeds. An attempt gets the number of failures before it. */
export async function retry<T>(attempt: (failures: number) => Promise<T>, rule: RetryRule): Promise<T> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt(failures);
    } catch (error) {
      if (rule.signal?.aborted || !rule.shouldRepeat(error, failures + 1)) throw error;
    }
    await pause(Math.min(FIRST_PAUSE_MS * 2 ** failures, rule.maxPauseMs));
    rule.signal?.throwIfAborted();
  }
}
