// The `secrets` view: when and by whom each secret was last set, and which workloads use it.
import { LOG_END, LOG_START } from "../segments.ts";
import type { Mark } from "../timeline/model.ts";
import { canViewSecret, secretUsers, secretVersions } from "../timeline/secret-marks.ts";
import { type MarkSource, markSelector, marksBetween, visibleNames } from "../timeline/view.ts";

export async function secretsView(source: MarkSource) {
  const { reader, filter } = source;
  const { state } = reader.now();
  const users = secretUsers(state);
  const paths = [...secretVersions(state).keys()].filter((path) => canViewSecret(filter, path));
  const latest = new Map<string, Mark>();
  for await (const marks of marksBetween(source, { from: LOG_START, to: LOG_END }, "summary")) {
    for (const mark of markSelector(filter)(
      marks.filter(({ subject, change }) => subject.type === "secret" && change !== undefined),
    ))
      if (!latest.has(mark.subject.id)) latest.set(mark.subject.id, mark);
    if (paths.every((path) => latest.has(path))) break;
  }
  const secrets = paths.map((path) => ({
    name: path.slice(1),
    setAt: latest.get(path)?.wall ?? null,
    setBy: latest.get(path)?.by ?? null,
    usedBy: visibleNames(users.get(path) ?? [], filter),
  }));
  return { secrets };
}
