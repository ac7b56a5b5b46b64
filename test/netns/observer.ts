// Sends HTTP requests from inside the lab's network on behalf of the parent process.
export interface ObserverRequest {
  readonly number: number;
  readonly url: string;
}

export interface ObserverResponse {
  readonly number: number;
  /** Null if the request failed. */
  readonly body: unknown;
}

const TIMEOUT_MS = 1_000;

process.on("message", (request: ObserverRequest) => void handleRequest(request));
process.on("disconnect", () => process.exit(0));

async function handleRequest({ number, url }: ObserverRequest): Promise<void> {
  const body = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(
    async (response) => (response.ok ? ((await response.json()) as unknown) : null),
    () => null,
  );
  const reply: ObserverResponse = { number, body };
  process.send?.(reply);
}
