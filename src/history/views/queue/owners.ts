// Finds the owner of demand that names none. Only the jobs framework states owners, and only since log format 13.

import { containerRecords } from "../../../explain/stores/container-records.ts";
import { findRun } from "../../../explain/stores/runs.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { asId } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../../state/model.ts";
import { findSpec } from "../services.ts";
import type { QueueRow } from "./model.ts";
import { containerPath } from "./unstated.ts";

export function ownerReader(
  state: ClusterState,
  inflate: Inflate,
): (row: QueueRow) => string | null | undefined {
  let containers: ReadonlyMap<string, string | null> | undefined;
  return ({ kind, workload, id, frameworkId }) => {
    switch (kind) {
      case "job":
        return findRun(state, id ?? "", inflate)?.createdBy;
      case "service":
        return findSpec(state, workload, inflate)?.createdBy;
      case "container":
        containers ??= new Map(
          [...containerRecords(state, inflate)].map((each) => [containerPath(each), each.createdBy]),
        );
        return containers.get(workload);
      case "framework":
        return state.frameworks.get(asId(frameworkId ?? ""))?.spec.principal;
      case "kubernetes":
        return null;
    }
  };
}
