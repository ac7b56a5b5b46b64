// Runs the work on each key in order, and the work on different keys concurrently.

/** @param queues the last queued work of each busy key; these promises never reject */
export function enqueue<Value>(
  queues: Map<string, Promise<unknown>>,
  key: string,
  work: () => Promise<Value>,
): Promise<Value> {
  const result = (queues.get(key) ?? Promise.resolve()).then(work);
  const last: Promise<unknown> = result
    .catch(() => undefined)
    .then(() => queues.get(key) === last && queues.delete(key));
  queues.set(key, last);
  return result;
}
