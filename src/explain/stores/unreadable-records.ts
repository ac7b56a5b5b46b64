// The records that frameworks report as unreadable, as the diagnosis of the workloads that they affect.

import { FAULTS, FAULTS_KEY, type UnreadableFault } from "../../frameworks/runtime/faults.ts";
import { UNREADABLE_LISTED_MAX } from "../../frameworks/runtime/limits.ts";
import { describeRecord, tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { includes, REMEDY_HINT } from "../../frameworks/runtime/records/quarantine.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import type { Store } from "../../state/stores.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { type DiagnosisReport, describeDiagnosis } from "../causes/format.ts";
import type { Diagnosis } from "../causes/model.ts";

export function unreadableIn(store: Store | undefined): readonly UnreadableFault[] {
  const { unreadable = [] } = tryDecode(FAULTS, store?.entries.get(FAULTS_KEY)?.value) ?? {};
  return unreadable.slice(0, UNREADABLE_LISTED_MAX).filter(({ key }) => store?.entries.has(key));
}

/**
 * The framework does nothing for such a workload, so this cause replaces all others.
 * @returns a function for the workloads that the reader may view
 */
export function unreadableDiagnoser(state: ClusterState, store: string) {
  const records = unreadableIn(findBuiltInStore(unfilteredState(state), store));
  const visible = findBuiltInStore(state, store)?.entries;
  return (
    owner: string,
    subject: Pick<Diagnosis, "kind" | "name">,
    report: DiagnosisReport | undefined,
  ): DiagnosisReport | undefined => {
    const record = records.find(({ owners }) => owners?.some((each) => includes(each, owner)) ?? true);
    if (record === undefined) return report;
    const cause = visible?.has(record.key)
      ? describeRecord(store, record)
      : `a record in the store ${store} is unreadable`;
    const effect = record.owners === undefined ? "Its framework is suspended" : "It is quarantined";
    const message = `${effect}, because ${cause}. Its tasks keep running. ${REMEDY_HINT}`;
    const diagnosis = describeDiagnosis({
      wanted: 0,
      running: 0,
      ...report,
      ...subject,
      causes: [{ kind: "unreadable-record", message }],
    });
    return { ...diagnosis, summary: `The ${subject.kind} ${subject.name} is not being managed.` };
  };
}
