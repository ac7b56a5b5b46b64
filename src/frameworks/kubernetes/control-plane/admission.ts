// Admission policies that send every pod through the extender, so that no pod runs without a task of its size, and that
// admit only the Nodes of Tepui's agents.
import { validatingPolicy } from "../client/policies.ts";
import type { Manifest } from "../client/types.ts";
import { isAtLeast } from "../executors/versions.ts";
import { FORWARD_LOGS_ANNOTATION } from "../model.ts";
import { FRAMEWORK_USER } from "../pki/identities.ts";
import { CREATOR_POLICIES } from "./creators.ts";
import { MEMORY_LIMITS } from "./memory-limits.ts";
import { ONE_WRITER_POLICY } from "./one-writer.ts";

export const BETA_POLICY_API = "admissionregistration.k8s.io/v1beta1";
const POLICY_API = "admissionregistration.k8s.io/v1";

export const OTHER_SCHEDULER_MESSAGE =
  "spec.schedulerName must be default-scheduler: on Tepui, no other scheduler can obtain resources for a pod";

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const NODE_SELECTOR = `object.spec.affinity.nodeAffinity.${REQUIRED}`;
const NODE_SELECTOR_PATH = `/spec/affinity/nodeAffinity/${REQUIRED}`;
const NAME_REQUIREMENT =
  '{"key": dyn("metadata.name"), "operator": dyn("In"), "values": dyn([object.spec.nodeName])}';

/** Each expression sees the result of the one before it. */
const NODE_NAME_PATCHES = [
  addIfMissing("object.spec.affinity", "/spec/affinity", "{}"),
  addIfMissing("object.spec.affinity.nodeAffinity", "/spec/affinity/nodeAffinity", "{}"),
  addIfMissing(NODE_SELECTOR, NODE_SELECTOR_PATH, '{"nodeSelectorTerms": [{}]}'),
  // A node has to match only one of the terms, so each of them gets the requirement.
  `${NODE_SELECTOR}.nodeSelectorTerms.transformList(index, term, JSONPatch{
    op: "add",
    path: "${NODE_SELECTOR_PATH}/nodeSelectorTerms/" + string(index) + "/matchFields" + (has(term.matchFields) ? "/-" : ""),
    value: has(term.matchFields) ? dyn(${NAME_REQUIREMENT}) : dyn([${NAME_REQUIREMENT}])
  })`,
  '[JSONPatch{op: "remove", path: "/spec/nodeName"}]',
];

const schedulingPolicy = validatingPolicy("tepui-scheduling", "Deny", {
  matchConstraints: {
    resourceRules: [rule("CREATE", "pods", "pods/binding", "bindings"), rule("UPDATE", "pods/resize")],
  },
  variables: [
    { name: "isBinding", expression: 'request.kind.kind == "Binding"' },
    { name: "isResize", expression: 'request.operation == "UPDATE"' },
  ],
  validations: [
    {
      expression: `!variables.isBinding || (request.userInfo.username == "${FRAMEWORK_USER}" && "system:masters" in request.userInfo.groups)`,
      message: "only Tepui binds pods, because each pod needs a task; use a node affinity to choose the node",
    },
    {
      expression: "!variables.isResize",
      message:
        "a pod cannot be resized in place on Tepui, because its task has a fixed size; replace the pod",
    },
    {
      expression: 'variables.isBinding || dyn(object).spec.schedulerName == "default-scheduler"',
      message: OTHER_SCHEDULER_MESSAGE,
    },
  ],
});

/** The framework deletes a Node that has no executor. Only executors get certificates of the group `system:nodes`. */
const nodesPolicy = validatingPolicy("tepui-nodes", "Deny", {
  matchConstraints: { resourceRules: [rule("CREATE", "nodes")] },
  validations: [
    {
      expression: `"system:nodes" in request.userInfo.groups || request.userInfo.username == "${FRAMEWORK_USER}"`,
      message:
        "only Tepui creates Nodes, because each node runs on an agent; add an agent to Tepui, and use tepui kubernetes upgrade --min-nodes to keep nodes running",
    },
  ],
});

const forwardLogsOf = (object: string) =>
  `${object}.metadata.?annotations[?"${FORWARD_LOGS_ANNOTATION}"].orValue("true").trim().lowerAscii()`;

/** An annotation without effect would send output to the collector that its author wants to keep from it. */
const forwardLogsPolicy = validatingPolicy("tepui-forward-logs", "Deny", {
  matchConstraints: { resourceRules: [rule("CREATE", "pods"), rule("UPDATE", "pods")] },
  validations: [
    {
      expression: `oldObject == null ? ${forwardLogsOf("object")} in ["true", "false"] : ${forwardLogsOf("object")} == ${forwardLogsOf("oldObject")}`,
      message: `the annotation ${FORWARD_LOGS_ANNOTATION} must be true or false, and only a new pod can change it`,
    },
  ],
});

/** Before that version, the API is beta, and it and its feature gate are off by default. */
export function hasStableMutatingPolicies(version: string): boolean {
  return isAtLeast(version, "1.36");
}

/** @param version of the API server */
export function admissionPolicies(version: string): readonly Manifest[] {
  const api = hasStableMutatingPolicies(version) ? POLICY_API : BETA_POLICY_API;
  return [
    ...podMutation(api, "node-name", 'object.spec.?nodeName.orValue("") != ""', NODE_NAME_PATCHES),
    ...podMutation(api, "no-memory-limit", MEMORY_LIMITS.condition, [MEMORY_LIMITS.patch]),
    ...Object.entries(CREATOR_POLICIES).flatMap(([name, policy]) =>
      mutatingPolicy(api, `tepui-${name}`, policy),
    ),
    ...mutatingPolicy(api, "tepui-one-writer", ONE_WRITER_POLICY),
    ...schedulingPolicy,
    ...nodesPolicy,
    ...forwardLogsPolicy,
  ];
}

function podMutation(api: string, name: string, condition: string, patches: readonly string[]): Manifest[] {
  return mutatingPolicy(api, `tepui-${name}`, {
    matchConstraints: { resourceRules: [rule("CREATE", "pods")] },
    matchConditions: [{ name: `has-${name}`, expression: condition }],
    // A webhook may set a field or add a container after this policy has run.
    reinvocationPolicy: "IfNeeded",
    mutations: patches.map((expression) => ({ patchType: "JSONPatch", jsonPatch: { expression } })),
  });
}

function addIfMissing(field: string, path: string, value: string): string {
  return `has(${field}) ? [] : [JSONPatch{op: "add", path: "${path}", value: ${value}}]`;
}

function rule(operation: string, ...resources: readonly string[]): object {
  return { apiGroups: [""], apiVersions: ["v1"], operations: [operation], resources };
}

function mutatingPolicy(apiVersion: string, name: string, policy: object): Manifest[] {
  const kind = "MutatingAdmissionPolicy";
  return [
    { apiVersion, kind, metadata: { name }, spec: { failurePolicy: "Fail", ...policy } },
    { apiVersion, kind: `${kind}Binding`, metadata: { name }, spec: { policyName: name } },
  ];
}
