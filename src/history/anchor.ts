// Encodes the anchor of a history segment, which is the state before its first entry. The encoding uses the same units
// as a snapshot, but stores tasks, the bulk of the state, in columnar tables. Anchors are only cached, so the format
// needs no compatibility between versions.

import { BeforeImages } from "../state/checkpoint/before-images.ts";
import { createDraft } from "../state/checkpoint/draft.ts";
import { addUnit } from "../state/checkpoint/restore.ts";
import { TAGS } from "../state/checkpoint/unit.ts";
import { unitsOf } from "../state/checkpoint/units.ts";
import { packValue, unpackValue } from "../state/codec/packing.ts";
import { FORMAT_VERSION } from "../state/format.ts";
import type { ClusterState, Task } from "../state/model.ts";
import { type ColumnarTable, decodeTable, encodeTable } from "./columnar.ts";

type Packed = readonly [
  version: number,
  format: number,
  wall: ClusterState["wall"],
  /** Alternating tags and values. Consecutive tasks with the same tag share one value, a table. */
  units: readonly unknown[],
];

const COLUMNAR_TAGS: ReadonlySet<unknown> = new Set([TAGS.task, TAGS.unreachableTask, TAGS.completedTask]);
/** Task fields whose objects are never mutated. */
const IMMUTABLE_FIELDS: ReadonlySet<string> = new Set(["resources", "group"] satisfies (keyof Task)[]);
/** The total unit weight of one table, about 100 MB. Strings have a maximum length. */
const TABLE_WEIGHT_MAX = 100_000;

export function encodeAnchor(state: ClusterState): Uint8Array {
  const units: unknown[] = [];
  let run: object[] = [];
  let runTag: number | null = null;
  let runWeight = 0;
  const flushRun = (): void => {
    if (runTag !== null) units.push(runTag, encodeTable(run, IMMUTABLE_FIELDS));
    runTag = null;
    runWeight = 0;
    run = [];
  };
  for (const { tag, value, weight } of unitsOf(state, new BeforeImages())) {
    if (tag !== runTag || runWeight > TABLE_WEIGHT_MAX) flushRun();
    if (COLUMNAR_TAGS.has(tag)) {
      runTag = tag;
      runWeight += weight;
      run.push(value as object);
    } else units.push(tag, value);
  }
  flushRun();
  return packValue([FORMAT_VERSION, state.format, state.wall, units] satisfies Packed);
}

/** @throws Error if the anchor is corrupt or was written by another version */
export function decodeAnchor(bytes: Uint8Array): ClusterState {
  const [version, format, wall, units] = unpackValue(bytes) as Packed;
  if (version !== FORMAT_VERSION)
    throw new Error(`the history cache contains a state of unsupported format ${version}`);
  const draft = createDraft({ intern: () => undefined });
  for (let at = 0; at < units.length; at += 2) {
    const [tag, value] = [units[at], units[at + 1]];
    if (COLUMNAR_TAGS.has(tag))
      for (const record of decodeTable(value as ColumnarTable)) addUnit(draft, tag, record);
    else addUnit(draft, tag, value);
  }
  return Object.assign(draft.state, { format, wall });
}
