// The fields of Kubernetes' objects that Tepui reads.

export interface ObjectMeta {
  readonly name: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly ownerReferences?: readonly {
    readonly kind: string;
    readonly name: string;
    readonly uid?: string;
  }[];
}

export interface KubernetesObject {
  readonly metadata: ObjectMeta;
}

/** An object as a client writes it. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Partial<ObjectMeta> & { readonly name: string };
  readonly [field: string]: unknown;
}

/** Quantities by resource name, such as `{ cpu: "100m" }`. */
export type ResourceList = Readonly<Record<string, string>>;

export interface ResourceRequirements {
  readonly requests?: ResourceList;
  readonly limits?: ResourceList;
}

export interface Container {
  readonly name: string;
  readonly image?: string;
  readonly imagePullPolicy?: string;
  readonly resources?: ResourceRequirements;
  readonly ports?: readonly {
    readonly containerPort: number;
    readonly hostPort?: number;
    readonly hostIP?: string;
    readonly protocol?: string;
  }[];
  readonly volumeMounts?: readonly { readonly name: string; readonly readOnly?: boolean }[];
  /** `Always` makes an init container a sidecar. */
  readonly restartPolicy?: string;
}

export interface NodeSelectorRequirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

export interface NodeSelectorTerm {
  readonly matchExpressions?: readonly NodeSelectorRequirement[];
  readonly matchFields?: readonly NodeSelectorRequirement[];
}

/** A node matches if it matches any term. */
export interface NodeSelector {
  readonly nodeSelectorTerms: readonly NodeSelectorTerm[];
}

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly NodeSelectorRequirement[];
}

/** A topology spread constraint has these fields too. */
export interface PodAffinityTerm {
  readonly topologyKey: string;
  readonly labelSelector?: LabelSelector;
  readonly namespaces?: readonly string[];
  readonly namespaceSelector?: LabelSelector;
}

interface TopologySpreadConstraint extends PodAffinityTerm {
  readonly maxSkew?: number;
  readonly whenUnsatisfiable?: "DoNotSchedule" | "ScheduleAnyway";
}

interface Affinity<Required, Preferred> {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: Required;
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly (Preferred & {
    readonly weight: number;
  })[];
}

type PodAffinity = Affinity<readonly PodAffinityTerm[], { readonly podAffinityTerm: PodAffinityTerm }>;

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

interface ContainerStatus {
  readonly name: string;
  readonly state?: { readonly terminated?: { readonly exitCode: number; readonly reason?: string } };
}

export interface Pod extends KubernetesObject {
  readonly metadata: ObjectMeta & { readonly namespace: string };
  readonly spec: {
    readonly containers: readonly Container[];
    readonly initContainers?: readonly Container[];
    readonly resources?: ResourceRequirements;
    readonly overhead?: ResourceList;
    readonly imagePullSecrets?: readonly unknown[];
    readonly nodeName?: string;
    readonly nodeSelector?: Readonly<Record<string, string>>;
    readonly affinity?: {
      readonly nodeAffinity?: Affinity<NodeSelector, { readonly preference: NodeSelectorTerm }>;
      readonly podAffinity?: PodAffinity;
      readonly podAntiAffinity?: PodAffinity;
    };
    readonly topologySpreadConstraints?: readonly TopologySpreadConstraint[];
    readonly tolerations?: readonly (Partial<Taint> & { readonly operator?: string })[];
    readonly priority?: number;
    readonly schedulerName?: string;
    readonly schedulingGates?: readonly { readonly name: string }[];
    readonly resourceClaims?: readonly unknown[];
    readonly restartPolicy?: string;
    readonly activeDeadlineSeconds?: number;
    readonly terminationGracePeriodSeconds?: number;
    readonly volumes?: readonly {
      readonly name?: string;
      readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
      readonly ephemeral?: object;
    }[];
  };
  readonly status?: {
    readonly phase?: "Pending" | "Running" | "Succeeded" | "Failed" | "Unknown";
    readonly reason?: string;
    readonly message?: string;
    readonly podIP?: string;
    readonly startTime?: string;
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly conditions?: readonly Condition[];
  };
}

export interface DaemonSet extends KubernetesObject {
  readonly metadata: Pod["metadata"];
  readonly spec: { readonly template: Pick<Pod, "spec"> };
}

export interface Node extends KubernetesObject {
  readonly spec?: {
    readonly unschedulable?: boolean;
    readonly taints?: readonly Taint[];
  };
  readonly status?: { readonly conditions?: readonly Condition[]; readonly allocatable?: ResourceList };
}

export interface PodDisruptionBudget extends KubernetesObject {
  readonly spec: { readonly selector?: LabelSelector };
  readonly status?: { readonly desiredHealthy?: number; readonly expectedPods?: number };
}
