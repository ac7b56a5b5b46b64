// Aborts a download that stops making progress.

/**
 * Rejects if `work` reports no progress for `stallMs`.
 * @param outer also aborts the work
 * @param work calls `progress` whenever it receives data
 */
export async function withStallTimeout<Value>(
  stallMs: number,
  outer: AbortSignal,
  work: (signal: AbortSignal, progress: () => void) => Promise<Value>,
): Promise<Value> {
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(), stallMs);
  try {
    return await work(AbortSignal.any([outer, stalled.signal]), () => timer.refresh());
  } catch (error) {
    if (stalled.signal.aborted) throw new Error(`no data received for ${stallMs / 1000} s`);
    // Close the source, which may still be open without a reader.
    stalled.abort();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

export async function* withProgress(
  content: AsyncIterable<Uint8Array>,
  progress: () => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of content) {
    progress();
    yield chunk;
  }
}
