// Streams the routes to each ingress: all apps at first, and then those that change. Every agent may run an ingress, so
// all streams share one comparison and one text.
import type { ServerResponse } from "node:http";
import type { PlatformClock } from "../../sdk/index.ts";
import { EVENTS_UNSENT_BYTES_MAX } from "../../shared/api/limits.ts";
import { INGRESS_FEED_MS, INGRESS_POLL_MS } from "../ingress/limits.ts";
import type { Leadership, Services } from "../interfaces.ts";
import type { ServicesState } from "../model.ts";
import { renderIngressApps } from "./render/ingress-apps.ts";

export class RouteFeed {
  readonly #leadership: Leadership;
  readonly #clock: PlatformClock;
  /** With the term in which each was opened, and whether it has got all apps. */
  readonly #streams = new Map<ServerResponse, { readonly services: Services; isCurrent: boolean }>();
  #sent: { readonly state?: ServicesState; readonly apps: ReadonlyMap<string, string> } = { apps: new Map() };
  #sentAt = 0;
  #isRunning = false;

  constructor(leadership: Leadership, clock: PlatformClock) {
    this.#leadership = leadership;
    this.#clock = clock;
  }

  get size(): number {
    return this.#streams.size;
  }

  /** @param response its headers must already be sent */
  attach(services: Services, response: ServerResponse): void {
    this.#streams.set(response, { services, isCurrent: false });
    response.on("close", () => this.#streams.delete(response));
    if (!this.#isRunning) this.#tick();
  }

  /** @param current the term whose streams remain */
  end(current?: Services): void {
    for (const [response, { services }] of this.#streams)
      if (services !== current && this.#streams.delete(response)) response.end();
  }

  #tick(): void {
    const { services } = this.#leadership.now();
    this.end(services);
    this.#isRunning = this.#streams.size > 0;
    if (services === undefined || !this.#isRunning) this.#sent = { apps: new Map() };
    else {
      this.#clock.after(INGRESS_FEED_MS, () => this.#tick());
      try {
        this.#send(services.state());
      } catch {
        // Each ingress then polls, and that request reports the error.
        this.end();
      }
    }
  }

  /** A line without changes is a heartbeat. */
  #send(state: ServicesState): void {
    const before = this.#sent.apps;
    const apps = state === this.#sent.state ? before : renderIngressApps(state);
    this.#sent = { state, apps };
    const changed = [...apps].flatMap(([id, text]) => (before.get(id) === text ? [] : text));
    const removed = [...before.keys()].filter((id) => !apps.has(id));
    const now = this.#clock.monotonicMs();
    const isDue = changed.length + removed.length > 0 || now - this.#sentAt >= INGRESS_POLL_MS;
    if (isDue) this.#sentAt = now;
    const changes = lineOf(changed, removed);
    let all: string | undefined;
    for (const [response, stream] of this.#streams) {
      if (response.writableLength > EVENTS_UNSENT_BYTES_MAX) response.destroy();
      else if (!stream.isCurrent) {
        all ??= lineOf([...apps.values()], []);
        response.write(all);
      } else if (isDue) response.write(changes);
      stream.isCurrent = true;
    }
  }
}

function lineOf(apps: readonly string[], removed: readonly string[]): string {
  return `{"apps":[${apps.join()}],"removed":${JSON.stringify(removed)}}\n`;
}
