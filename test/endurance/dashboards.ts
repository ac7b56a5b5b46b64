// Simulates open dashboards. Each repeatedly subscribes to operator events and reads the cluster state.
const PATHS = ["/state", "/tasks?limit=100", "/metrics/snapshot", "/frameworks"];
const SUBSCRIBED_MS = 500;

export class Dashboards {
  responseCount = 0;
  #isClosed = false;
  readonly #running: readonly Promise<void>[];

  /** @param masters `host:port` addresses, queried round-robin */
  constructor(masters: readonly string[], count: number) {
    this.#running = Array.from({ length: count }, (_, i) => this.#watch(masters, i));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#running);
  }

  async #watch(masters: readonly string[], first: number): Promise<void> {
    for (let round = first; !this.#isClosed; round++) {
      const master = masters[round % masters.length] ?? "";
      try {
        await this.#subscribe(master);
        const path = PATHS[round % PATHS.length] ?? "";
        const response = await fetch(`http://${master}${path}`, { signal: AbortSignal.timeout(60_000) });
        await response.arrayBuffer();
        this.responseCount += response.ok ? 1 : 0;
      } catch {
        // The master is down, so try the next one.
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }

  /** Subscribes briefly, like a page that is being reloaded. */
  async #subscribe(master: string): Promise<void> {
    const controller = new AbortController();
    const response = await fetch(`http://${master}/api/v1`, {
      method: "POST",
      headers: { "Content-Type": "application/json", Accept: "application/json" },
      body: '{"type":"SUBSCRIBE"}',
      signal: controller.signal,
    });
    const reading = response.arrayBuffer().catch(() => undefined);
    await new Promise((resolve) => setTimeout(resolve, SUBSCRIBED_MS));
    controller.abort();
    await reading;
  }
}
