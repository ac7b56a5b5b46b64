// Which pods and Node objects are removed because their node no longer runs.
import { expect, test } from "vitest";
import { REPEAT_MS } from "../../../../../src/frameworks/kubernetes/core/limits.ts";
import { superviseObjects } from "../../../../../src/frameworks/kubernetes/core/orphans.ts";

const READY = { conditions: [{ type: "Ready", status: "True" }] };
const CUSTOMIZED = { annotations: { note: "rack 7" } };
const node = (name: string, metadata = {}, status = {}) => ({
  metadata: { name, uid: name, ...metadata },
  spec: {},
  status,
});
const pod = (spec: object, metadata = {}, phase = "Running") => ({
  metadata: { uid: "p", ...metadata },
  spec,
  status: { phase },
});

function daemon(name: string, tolerations: object[] = []) {
  const required = { nodeSelectorTerms: [{ matchFields: [{ values: [name] }] }] };
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } };
  return pod({ affinity, tolerations }, { ownerReferences: [{ kind: "DaemonSet" }] }, "Pending");
}

/** Only the node `live` runs. @returns a function that lists the actions at a time */
function supervisor(nodes: ReturnType<typeof node>[], pods: object[] = []) {
  const state = {
    keepsOrphansUntil: 10,
    requestedAt: new Map(),
    executors: new Map([["e", { record: { kind: "node", hostname: "live", labels: {} } }]]),
    nodeObjects: new Map(nodes.map((each) => [each.metadata.name, each])),
    pods: new Map(pods.entries()),
  };
  return (now: number) => {
    const actions: { kind: string }[] = [];
    superviseObjects({ state, now, actions } as never);
    return actions.map(({ kind }) => kind);
  };
}

const KEPT_NODES = [node("stopped", CUSTOMIZED), node("ready", CUSTOMIZED, READY)];

test.each([
  ["on a missing node", pod({ nodeName: "gone" }), true],
  ["on a live node", pod({ nodeName: "live" }), false],
  ["without a node", pod({}), false],
  ["that has finished", pod({ nodeName: "gone" }, {}, "Succeeded"), false],
  [
    "that has finished and is being deleted",
    pod({ nodeName: "gone" }, { deletionGracePeriodSeconds: 1 }, "Failed"),
    true,
  ],
  ["of a DaemonSet for a stopped node", daemon("stopped"), true],
  ["of a DaemonSet that would create it again", daemon("stopped", [{ operator: "Exists" }]), false],
  ["of a DaemonSet for a node that looks ready", daemon("ready"), false],
])("decides on a pod %s", (_, each, isRemoved) => {
  expect(supervisor(KEPT_NODES, [each])(10).includes("remove-pod")).toBe(isRemoved);
});

test("removes only a Node without a user's changes, after the wait of a restore, and repeats slowly", () => {
  const actionsAt = supervisor([node("live"), node("gone"), ...KEPT_NODES]);
  const all = ["label-node", "remove-node", "mark-node-stopped"];
  expect([9, 10, 9 + REPEAT_MS, 10 + REPEAT_MS].map(actionsAt)).toEqual([[], all, [], all]);
});
