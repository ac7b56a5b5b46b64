import { chargeTo, type Declaration, digestsIn } from "../../../kernel/declarations/entry.ts";
import { declareObject, FILES_ON } from "../../../kernel/declarations/objects.ts";
import { decodeRecord, type RecordType, type StoredText } from "../../runtime/records/codec.ts";
import { pathOfContainer } from "../model.ts";
import { CONTAINER_RECORDS } from "../records/containers.ts";
import type { Leftover, Tracked } from "./model.ts";

/** An undefined value deletes the key. */
export type Entry = readonly [
  key: string,
  value: unknown,
  isSecret?: boolean,
  declares?: Declaration | undefined,
];

export const FRAMEWORK_KEY = "framework";
export const DEFINITION_PREFIX = "container/";
export const STATE_PREFIX = "container-state/";
const LEFTOVER_PREFIX = "removed-container/";

export interface Stored {
  readonly frameworkId: string | undefined;
  readonly containers: readonly Tracked[];
  readonly leftovers: readonly Leftover[];
}

export function containerEntries(before: Tracked | undefined, after: Tracked): readonly Entry[] {
  const { definition, endpoints, ...state } = after;
  const { objects = [] } = declareObject("container", after.name);
  const homes = [after.home, after.formerHome].flatMap((home) => (home ? FILES_ON + home.agentId : []));
  const declares = {
    paths: [pathOfContainer(after)],
    objects: [...objects, ...homes],
    images: digestsIn([definition.imageId]),
  };
  const stateEntry: Entry = [STATE_PREFIX + after.id, state, false, declares];
  if (before?.definition === definition && before.endpoints === endpoints) return [stateEntry];
  const isSecret = definition.mounts.some(({ options }) => options?.content !== undefined);
  return [
    [DEFINITION_PREFIX + after.id, { definition, endpoints }, isSecret, chargeTo(after.namespace).declares],
    stateEntry,
  ];
}

export function removalEntries(id: string): readonly Entry[] {
  return [DEFINITION_PREFIX, STATE_PREFIX].map((prefix) => [prefix + id, undefined]);
}

export function leftoverEntry(id: string, leftover: Leftover | undefined): Entry {
  return [LEFTOVER_PREFIX + id, leftover];
}

/** @param entries the whole store @throws RecordError */
export function parseStore(entries: readonly StoredText[]): Stored {
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  const all = <Value>(prefix: string, type: RecordType<Value>) =>
    entries.filter(({ key }) => key.startsWith(prefix)).map((entry) => decodeRecord(type, entry));
  const framework = byKey.get(FRAMEWORK_KEY);
  return {
    frameworkId: framework && decodeRecord(CONTAINER_RECORDS.framework, framework),
    containers: all(STATE_PREFIX, CONTAINER_RECORDS["container-state"])
      .flatMap((state) => {
        const definition = byKey.get(DEFINITION_PREFIX + state.id);
        // Only an operator who gives up an unreadable container removes one key without the other.
        return definition ? { ...state, ...decodeRecord(CONTAINER_RECORDS.container, definition) } : [];
      })
      .sort((a, b) => a.createdAt - b.createdAt),
    leftovers: all(LEFTOVER_PREFIX, CONTAINER_RECORDS["removed-container"]),
  };
}
