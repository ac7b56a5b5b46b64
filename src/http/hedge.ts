// Hedged requests. A host that is down does not refuse connections, so waiting for its timeout would delay the others.

interface Timers {
  after(delayMs: number, action: () => void): { cancel(): void };
}

/**
 * Asks the next server when an attempt has failed, or the last one has taken `delayMs`. Earlier attempts go on.
 * @param servers must not be empty
 * @returns the first result; rejects with the last error if all attempts fail
 */
export function hedge<Server, Value>(
  clock: Timers,
  delayMs: number,
  servers: readonly Server[],
  ask: (server: Server) => Promise<Value>,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const untried = [...servers];
    let failures = 0;
    let timer: { cancel(): void } | undefined;
    const onResult = (value: Value): void => {
      untried.length = 0;
      timer?.cancel();
      resolve(value);
    };
    const askNext = (): void => {
      timer?.cancel();
      const server = untried.shift();
      if (server === undefined) return;
      if (untried.length > 0) timer = clock.after(delayMs, askNext);
      ask(server).then(onResult, (error) => (++failures === servers.length ? reject(error) : askNext()));
    };
    askNext();
  });
}
