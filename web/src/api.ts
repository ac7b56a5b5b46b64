// Questions to the master that served the page, asked again when something changes that they are about.
import { useEffect, useRef, useState } from "react";
import { Refused } from "./actions/pass.ts";
import { beginWaiting } from "./busy.ts";
import { newestHeard, onNews } from "./live.ts";

export interface Seen<View> {
  readonly data: View | null;
  /** Why there is none, or no newer one. */
  readonly error: string | null;
}

type Query = Readonly<Record<string, string>>;

/** @param asOf an answer that knows this entry will do, so that many pages can be given the same; 0 for the newest */
export async function ask<View>(path: string, query: Query, signal?: AbortSignal, asOf = 0): Promise<View> {
  const words = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
  const answer = await fetch(`/tepui/v1/history/${path}?${words}`, {
    headers: { Accept: "application/json", ...(asOf > 0 ? { "Tepui-As-Of": String(asOf) } : {}) },
    ...(signal === undefined ? {} : { signal }),
  });
  if (!answer.ok) throw new Refused(answer.status, await answer.text());
  return (await answer.json()) as View;
}

/** What of the cluster a view shows; one that is not here may show anything. */
const SHOWN: Readonly<Record<string, readonly string[]>> = {
  overview: ["cluster", "agents", "frameworks", "tasks", "offers"],
  waiting: ["agents", "frameworks", "tasks", "offers", "stores"],
  agents: ["agents", "tasks", "maintenance"],
  frameworks: ["frameworks", "tasks", "offers"],
  tasks: ["tasks", "frameworks", "agents"],
  roles: ["roles", "frameworks", "tasks", "offers"],
  offers: ["offers"],
  diagnoses: ["stores", "agents", "frameworks", "tasks", "roles", "maintenance"],
  services: ["agents", "roles", "stores"],
  jobs: ["stores"],
  maintenance: ["maintenance", "agents", "tasks"],
  marks: ["marks"],
};
const ALL_BUT_OFFERS = ["cluster", "agents", "frameworks", "tasks", "roles", "maintenance", "stores"];

function concerns(path: string, { offers }: Query, touched: readonly string[] | null): boolean {
  const [view = ""] = path.split("/");
  const shown = view === "events" && offers === "false" ? ALL_BUT_OFFERS : SHOWN[view];
  return touched === null || shown === undefined || touched.some((part) => shown.includes(part));
}

/** So many questions may follow each other at once; while there is always something new, that many are asked in this time. */
const ASKED_AT_ONCE_MAX = 3;
const ASKED_WITHIN_MS = 3_000;
/** Of the time between two questions the master works at most this part for one view. */
const WORK_PART = 0.2;
const AGAIN_MS = 1_000;
/** A machine that has lost its power does not say so: the question would wait for as long as the browser keeps connections. */
const ANSWER_MS_MAX = 60_000;
/** While the slider moves, moments are passed over. */
const SETTLE_MS = 60;

/** Asks one question again and again, at a pace that the master can stand. */
class Asker<View> {
  readonly #path: string;
  readonly #query: Query;
  readonly #isLive: boolean;
  readonly #tell: (seen: Partial<Seen<View>>) => void;
  readonly #abort = new AbortController();
  #timer: number | undefined;
  #asked: number[] = [];
  #restUntil = 0;
  #isAsking = false;
  #isDue = false;

  constructor(path: string, query: Query, isLive: boolean, tell: (seen: Partial<Seen<View>>) => void) {
    this.#path = path;
    this.#query = query;
    this.#isLive = isLive;
    this.#tell = tell;
  }

  ask(afterMs = 0): void {
    if (this.#isAsking) this.#isDue = true;
    if (this.#isAsking || this.#timer !== undefined) return;
    const now = performance.now();
    this.#asked = this.#asked.filter((at) => at > now - ASKED_WITHIN_MS);
    const [oldest = 0] = this.#asked;
    const turn = this.#asked.length < ASKED_AT_ONCE_MAX ? now : oldest + ASKED_WITHIN_MS;
    const wait = Math.max(afterMs, turn - now, this.#restUntil - now);
    this.#timer = window.setTimeout(() => void this.#askNow(), wait);
  }

  stop(): void {
    window.clearTimeout(this.#timer);
    this.#abort.abort();
  }

  async #askNow(): Promise<void> {
    const begun = performance.now();
    this.#asked.push(begun);
    this.#isAsking = true;
    const { signal } = this.#abort;
    let isToRepeat = false;
    try {
      const inTime = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS_MAX)]);
      const data = await ask<View>(this.#path, this.#query, inTime, this.#isLive ? newestHeard() : 0);
      if (!signal.aborted) this.#tell({ data, error: null });
    } catch (error) {
      if (signal.aborted) return;
      const isRefused = error instanceof Refused;
      // What was there stays: the master answers again in a moment, and the page says that it is behind.
      isToRepeat = !isRefused || error.status === 503;
      const reason = isRefused ? error.message : "The master does not answer";
      this.#tell(isRefused && error.status === 404 ? { data: null, error: reason } : { error: reason });
    }
    const ended = performance.now();
    this.#restUntil = ended + ((ended - begun) * (1 - WORK_PART)) / WORK_PART;
    this.#isAsking = false;
    this.#timer = undefined;
    if (isToRepeat) this.ask(AGAIN_MS);
    else if (this.#isDue && this.#isLive) this.ask();
    this.#isDue = false;
  }
}

/** @param isLive it follows what is new; the past does not change */
export function useView<View>(path: string, query: Query, isLive: boolean): Seen<View> {
  const [seen, setSeen] = useState<Seen<View>>({ data: null, error: null });
  const isShown = useRef(false);
  const key = JSON.stringify([path, query, isLive]);
  useEffect(() => {
    const [ofPath, ofQuery, follows] = JSON.parse(key) as [string, Query, boolean];
    const endWaiting = isShown.current ? beginWaiting() : () => undefined;
    const asker = new Asker<View>(ofPath, ofQuery, follows, (news) => {
      endWaiting();
      isShown.current = true;
      setSeen((before) => ({ ...before, ...news }));
    });
    asker.ask(follows ? 0 : SETTLE_MS);
    const endNews = follows
      ? onNews((touched) => {
          if (concerns(ofPath, ofQuery, touched)) asker.ask();
        })
      : () => undefined;
    return () => {
      endWaiting();
      endNews();
      asker.stop();
    };
  }, [key]);
  return seen;
}
