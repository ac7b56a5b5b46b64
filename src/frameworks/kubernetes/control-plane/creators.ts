// The admission policies that record who created a pod. Controllers create most pods, so the annotation goes into the pod
// template of a user's workload, from which the controllers copy it.
import { CREATOR_ANNOTATION } from "../model.ts";
import { FRAMEWORK_USER } from "../pki/identities.ts";
import { setKey } from "./memory-limits.ts";

const USER = "request.userInfo.username";
/** A controller or an operator would try for ever to undo a change of its template. */
const IS_PERSON = `!${USER}.startsWith("system:") && ${USER} != "${FRAMEWORK_USER}"`;

/** The specs of the policies, by name. */
export const CREATOR_POLICIES: Readonly<Record<string, object>> = {
  "pod-creator": creatorPolicy("metadata", [rule("", ["CREATE"], ["pods"])]),
  "workload-creator": creatorPolicy("spec.template.metadata", [
    rule("apps", ["CREATE", "UPDATE"], ["deployments", "replicasets", "statefulsets", "daemonsets"]),
    rule("batch", ["CREATE", "UPDATE"], ["jobs"]),
  ]),
  "cron-job-creator": creatorPolicy("spec.jobTemplate.spec.template.metadata", [
    rule("batch", ["CREATE", "UPDATE"], ["cronjobs"]),
  ]),
};

/** An update keeps the template's annotation, or its absence, because a change would replace the pods. */
function creatorPolicy(metadata: string, resourceRules: readonly object[]): object {
  const recorded = `oldObject.?${metadata.replaceAll(".", ".?")}.?annotations[?"${CREATOR_ANNOTATION}"].orValue("")`;
  const creator = `(request.operation == "CREATE" ? ${USER} : ${recorded})`;
  const path = `"/${metadata.replaceAll(".", "/")}/annotations"`;
  const expression = `[${setKey(`object.${metadata}.annotations`, path, CREATOR_ANNOTATION, `string${creator}`)}]`;
  return {
    // Accounting is no reason to refuse a workload.
    failurePolicy: "Ignore",
    reinvocationPolicy: "Never",
    matchConstraints: { resourceRules },
    matchConditions: [
      { name: "has-creator", expression: `request.operation == "CREATE" ? ${IS_PERSON} : ${recorded} != ""` },
    ],
    mutations: [{ patchType: "JSONPatch", jsonPatch: { expression } }],
  };
}

function rule(group: string, operations: readonly string[], resources: readonly string[]): object {
  return { apiGroups: [group], apiVersions: ["v1"], operations, resources };
}
