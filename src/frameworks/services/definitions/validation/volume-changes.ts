// Marathon's rule for resident apps and pods: an update may not add, drop or alter a persistent volume.
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { RunSpec } from "../../model.ts";
import { diskType } from "./volumes.ts";

/** Also compares the role, because volumes are reserved for it and offered to no other role. */
export function hasSameVolumes(a: RunSpec, b: RunSpec): boolean {
  const [before, after] = [comparable(a), comparable(b)];
  return isDeepEqual(before, after) && (before.length === 0 || a.definition.role === b.definition.role);
}

/** For example, `data (500 MB) in role shop`, or `none`. */
export function describeVolumes(spec: RunSpec): string {
  const volumes = settingsOf(spec).persistentVolumes.map(
    ({ containerPath, info }) => `${containerPath} (${info.size} MB)`,
  );
  return volumes.length === 0 ? "none" : `${volumes.join(", ")} in role ${spec.definition.role}`;
}

function comparable(spec: RunSpec): readonly object[] {
  return settingsOf(spec)
    .persistentVolumes.toSorted((a, b) => (a.containerPath < b.containerPath ? -1 : 1))
    .map(({ containerPath, info }) => ({
      containerPath,
      ...info,
      type: diskType(info),
      constraints: info.constraints ?? [],
    }));
}
