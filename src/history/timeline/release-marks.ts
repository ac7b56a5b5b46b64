// The marks of releases. They omit the reason of a failure, which is about a part that the reader may not view.
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import type { Release } from "../../frameworks/services/core/applications/model.ts";
import { SERVICES_RECORDS } from "../../frameworks/services/store/records.ts";
import type { MarkContent } from "./model.ts";
import type { KeyChange } from "./store-change.ts";
import { atPath } from "./subjects.ts";

export function releaseMarks({ before, after }: KeyChange): readonly MarkContent[] {
  const old = tryDecode(SERVICES_RECORDS.release, before);
  const next = tryDecode(SERVICES_RECORDS.release, after);
  const release = next ?? old;
  if (release === undefined || release.kind === "snapshot") return [];
  const mark = {
    ...atPath("application", release.application),
    kind: "deployment",
    severity: "neutral",
  } as const;
  if (next === undefined)
    return release.kind === "removal" && release.outcome === undefined
      ? [{ ...mark, action: "removed" }]
      : [];
  const name = next.kind === "removal" ? "removal" : `release ${next.number}`;
  const marks: MarkContent[] = [];
  if (old === undefined)
    marks.push({ ...mark, action: `${name} started`, detail: causeOf(next), by: next.createdBy });
  if (next.outcome !== undefined && old?.outcome === undefined) {
    const severity = next.outcome === "finished" ? "success" : "warning";
    marks.push({ ...mark, severity, action: `${name} ${next.outcome.replace("-", " ")}` });
  }
  return marks;
}

function causeOf({ restores, volumes }: Release): string | undefined {
  if (restores !== undefined) return `rollback to release ${restores}`;
  return volumes?.sinceMs === undefined ? undefined : "the application has expired";
}
