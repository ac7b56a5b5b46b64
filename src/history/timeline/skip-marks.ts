// The marks of decisions not to act.
import { type RecordType, tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { addedSkips, type Skip, skipAction, skipDetail } from "../../kernel/declarations/skips.ts";
import type { MarkContent } from "./model.ts";
import type { KeyChange } from "./store-change.ts";
import type { Owned } from "./subjects.ts";

export function skipContent(skip: Skip) {
  return {
    kind: "skip",
    severity: "warning",
    action: skipAction(skip),
    detail: skipDetail(skip),
    times: skip.count,
  } as const;
}

/** Marks the skips that the changes add to a framework's records. */
export function skipMarks<Stored extends { readonly skips?: readonly Skip[] }>(
  changes: readonly KeyChange[],
  type: RecordType<Stored>,
  ownerOf: (id: string, record: Stored) => Owned | undefined,
): readonly MarkContent[] {
  return changes.flatMap(({ id, before, after }) => {
    // This avoids parsing the records without skips, which are nearly all.
    const record = after?.includes('"skips"') ? tryDecode(type, after) : undefined;
    const owner = record && ownerOf(id, record);
    if (owner === undefined) return [];
    return addedSkips(tryDecode(type, before)?.skips, record?.skips).map((skip) => ({
      ...owner,
      ...skipContent(skip),
    }));
  });
}
