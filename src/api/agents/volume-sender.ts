// Keeps one connected agent's list of volumes current: it sends the whole list once, and then only what changes.
import type { AgentVolumeChanges, ToAgent } from "../../contract/agent-protocol.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import type { AgentMessage } from "../../state/effects.ts";
import { volumeKey, volumesIn } from "../../state/volumes.ts";
import { resourcesToWire } from "../convert/resources.ts";
import { AGENT_VOLUME_LIST_DELAY_MS } from "../limits.ts";
import { toAgentMessage } from "./messages.ts";

type VolumeList = Extract<AgentMessage, { readonly kind: "volumes" }>;

export class VolumeSender {
  readonly #takesChanges: boolean;
  readonly #clock: Clock;
  readonly #write: (frame: ToAgent) => void;
  #last: VolumeList | undefined;
  /** Set while an older agent has yet to get the last list. */
  #timer: Timer | undefined;

  /** @param write call `flush` before writing any other frame, which may need the volumes */
  constructor(takesChanges: boolean, clock: Clock, write: (frame: ToAgent) => void) {
    this.#takesChanges = takesChanges;
    this.#clock = clock;
    this.#write = write;
  }

  /** An older agent needs the whole list each time, so it gets only the last of a burst. */
  send(list: VolumeList): void {
    const before = this.#last;
    this.#last = list;
    if (before?.registeredAt !== list.registeredAt) this.#writeList();
    else if (this.#takesChanges) this.#write(changesBetween(before, list));
    else this.#timer ??= this.#clock.after(AGENT_VOLUME_LIST_DELAY_MS, () => this.flush());
  }

  flush(): void {
    if (this.#timer !== undefined) this.#writeList();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #writeList(): void {
    this.stop();
    if (this.#last !== undefined) this.#write(toAgentMessage(this.#last));
  }
}

function changesBetween(before: VolumeList, after: VolumeList): AgentVolumeChanges {
  const volumes = compare(before.volumes, after.volumes, volumeKey);
  const resources = compare(before.converted ?? [], after.converted ?? [], ({ name, meta }) => name + meta);
  // The size of a persistent volume is only in its resource.
  const resized = new Set(volumesIn(resources.changed).map(({ id }) => id));
  return {
    kind: "volume-changes",
    asOf: after.asOf,
    volumes: [...new Set([...volumes.changed, ...after.volumes.filter(({ id }) => resized.has(id))])],
    removed: volumes.removed.map(({ role, id }) => ({ role, id })),
    converted: resourcesToWire(resources.changed, "refined", null),
    unconverted: resourcesToWire(resources.removed, "refined", null),
  };
}

/** The state replaces an item to change it, so only the items between the common ends need a key. */
function compare<Item>(before: readonly Item[], after: readonly Item[], keyOf: (item: Item) => string) {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const former = new Set(before.slice(head, before.length - tail));
  const changed = after.slice(head, after.length - tail).filter((item) => !former.delete(item));
  const keys = new Set(changed.map(keyOf));
  return { changed, removed: [...former].filter((item) => !keys.has(keyOf(item))) };
}
