// Starts the Kubernetes core, with a kube-scheduler that checks only a pod's node selector and node affinity.
import type { Node, Pod } from "../../../../src/frameworks/kubernetes/client/types.ts";
import { KubernetesCore } from "../../../../src/frameworks/kubernetes/core/core.ts";
import type { KubernetesAction } from "../../../../src/frameworks/kubernetes/core/model.ts";
import { allowsNode } from "../../../../src/frameworks/kubernetes/core/selectors.ts";
import { claimsOf } from "../../../../src/frameworks/kubernetes/storage/pod-claims.ts";
import { SPEC, UNSCHEDULABLE } from "../../frameworks/kubernetes/core/rig.ts";
import { connect, type Subject } from "./connect.ts";
import type { Definitions } from "./definitions.ts";
import type { Trial } from "./trial.ts";

export const kubernetesCluster: Subject<Definitions["kubernetesCluster"]> = {
  examples: [{ replicas: 1 }, { replicas: 0, minNodes: 1 }],
  isValid: () => true,
  start: async (trial, size) => void (await startCore(trial, size, () => undefined)),
};

export const kubernetesPod: Subject<Pod["spec"]> = {
  examples: [{ containers: [{ name: "main" }] }],
  isValid({ affinity }) {
    const terms =
      affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
    return terms
      .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
      .every(({ operator, values = [] }) => !["Gt", "Lt"].includes(operator) || /^\d+$/.test(values.join()));
  },
  // Only a running node can show whether it has a claimed device, so the pod has no demand before that.
  statesDemand: ({ resourceClaims }) => resourceClaims === undefined,
  async start(trial, spec) {
    const metadata = {
      name: "web",
      namespace: "default",
      uid: "web",
      resourceVersion: "1",
      labels: { a: "a" },
    };
    const pod = { metadata, spec, status: UNSCHEDULABLE };
    const nodeNames: string[] = [];
    let requestId = 0;
    const filter = () => {
      if (nodeNames.length > 0) void core.handle({ kind: "filter", requestId: ++requestId, pod, nodeNames });
    };
    const core: KubernetesCore = await startCore(trial, { replicas: 0 }, (action) => {
      const [nodeName] = action.kind === "filtered" ? action.nodeNames : [];
      if (nodeName !== undefined)
        void core.handle({ kind: "bind", requestId: ++requestId, uid: "web", nodeName });
      if (action.kind === "retry-pod" || (action.kind === "launched" && action.error !== undefined)) filter();
    });
    trial.onRunning = ({ agentId: name, info }) => {
      if (info.name !== "node") return;
      const { labels } = JSON.parse(Buffer.from(info.data ?? []).toString());
      const node: Node = {
        metadata: { name, uid: name, resourceVersion: "1", labels },
        status: { conditions: [{ type: "Ready", status: "True" }] },
      };
      if (allowsNode(pod, name, labels)) nodeNames.push(name);
      trial.clock.after(1, () => void core.handle({ kind: "node", node }).then(filter));
    };
    void core.handle({ kind: "pod", pod });
  },
};

async function startCore(
  trial: Trial,
  size: Definitions["kubernetesCluster"],
  act: (action: KubernetesAction) => void,
): Promise<KubernetesCore> {
  const { role } = trial.cluster;
  const { core } = await connect(trial, (ports) => {
    const started = new KubernetesCore(
      { ...SPEC, ...size, role, nodeIdleTimeoutMs: 60_000 } as typeof SPEC,
      [],
      {
        ...ports,
        act: (action) => queueMicrotask(() => act(action)),
        foreignAgents: () => [],
        ownsPort: (port) => port === 8_080,
        volumesOf: () => ({ volumes: [], agentId: null }),
        claimsOf: (pod) => claimsOf(pod, { claims: new Map(), volumes: new Map(), classes: new Map() }),
      },
    );
    return {
      core: started,
      roles: [role],
      handle: started.handle.bind(started),
      demand: () => started.demand(),
      budgets: () => started.budgets(),
      stop: () => undefined,
    };
  });
  for (const collection of ["pods", "nodes"] as const) void core.handle({ kind: "listed", collection });
  return core;
}
