// Types of the definitions in Marathon's REST API. Requests may omit optional fields; the stored forms, `AppDefinition`
// and `PodDefinition`, have their defaults filled in.
import type {
  AnyPort,
  AppConstraint,
  Artifact,
  ConfigFile,
  Constraint,
  DockerPullConfig,
  EnvVarValueOrSecret,
  KVLabels,
  LegacyName,
  LinuxInfo,
  Name,
  NamedVolume,
  Network,
  NetworkProtocol,
  Path,
  PathId,
  PersistentVolumeInfo,
  Secrets,
  TaskDefinition,
  Uri,
} from "../../shared/definitions/types.ts";

/** Fields that every stored app has. */
type DefaultedField =
  | "backoffFactor"
  | "backoffSeconds"
  | "cpus"
  | "disk"
  | "executor"
  | "gpus"
  | "instances"
  | "killSelection"
  | "labels"
  | "maxLaunchDelaySeconds"
  | "mem"
  | "networks"
  | "requirePorts"
  | "role"
  | "unreachableStrategy"
  | "upgradeStrategy"
  | "version"
  | "versionInfo";

export type AppDefinition = App & Required<Pick<App, DefaultedField>>;
export type PodDefinition = Pod &
  Required<Pick<Pod, "executorResources" | "role" | "scaling" | "scheduling" | "version">>;

export interface App extends Omit<TaskDefinition, "id" | "networks"> {
  readonly id: PathId;
  readonly acceptedResourceRoles?: readonly string[];
  readonly backoffFactor?: number;
  readonly backoffSeconds?: number;
  readonly constraints?: readonly AppConstraint[];
  readonly cpus?: number;
  readonly dependencies?: readonly PathId[];
  readonly disk?: number;
  readonly env?: LegacyEnvVars;
  readonly executor?: string;
  readonly executorResources?: ExecutorResources;
  readonly healthChecks?: readonly AppHealthCheck[];
  readonly check?: AppCheck;
  readonly instances?: number;
  readonly labels?: KVLabels;
  readonly maxLaunchDelaySeconds?: number;
  readonly mem?: number;
  readonly gpus?: number;
  readonly ipAddress?: IpAddress;
  readonly networks?: readonly Network[];
  readonly ports?: readonly AnyPort[];
  readonly portDefinitions?: readonly PortDefinition[];
  readonly readinessChecks?: readonly ReadinessCheck[];
  readonly residency?: AppResidency;
  readonly resourceLimits?: ResourceLimits;
  readonly requirePorts?: boolean;
  readonly secrets?: Secrets;
  readonly taskKillGracePeriodSeconds?: number;
  readonly upgradeStrategy?: Partial<UpgradeStrategy>;
  readonly uris?: readonly Uri[];
  readonly version?: string;
  readonly versionInfo?: VersionInfo;
  readonly killSelection?: KillSelection;
  readonly unreachableStrategy?: UnreachableStrategy;
  readonly role?: string;
  /** Higher priorities are launched first, are preempted last, and may preempt lower ones in their role. Default: 0. */
  readonly priority?: number;
  readonly autoscaling?: Autoscaling;
}

/** The targets are the average use of an instance, in percent of its `cpus` or `mem`. At least one is required. */
export interface Autoscaling {
  readonly minInstances?: number;
  readonly maxInstances: number;
  readonly targetCpuPercent?: number;
  readonly targetMemPercent?: number;
  /** How long fewer instances must have sufficed before the service is scaled down. */
  readonly stabilizationWindowSeconds?: number;
}

export interface Pod {
  readonly id: PathId;
  readonly labels?: KVLabels;
  readonly version?: string;
  readonly user?: string;
  readonly environment?: EnvVars;
  /** For every container. */
  readonly configs?: readonly ConfigFile[];
  readonly containers: readonly PodContainer[];
  /** As in an app. */
  readonly priority?: number;
  readonly secrets?: Secrets;
  readonly volumes?: readonly PodVolume[];
  readonly networks?: readonly Network[];
  readonly scaling?: PodScalingPolicy;
  readonly autoscaling?: Autoscaling;
  readonly scheduling?: PodSchedulingPolicy;
  readonly executorResources?: ExecutorResources;
  readonly role?: string;
  readonly linuxInfo?: LinuxInfo;
  readonly legacySharedCgroups?: boolean;
}

export interface GroupUpdate {
  readonly id: PathId;
  readonly apps?: readonly App[];
  readonly groups?: readonly GroupUpdate[];
  readonly dependencies?: readonly PathId[];
  readonly scaleBy?: number;
  readonly version?: string;
  readonly enforceRole?: boolean;
}

export interface LegacyEnvVars {
  readonly [key: string]: EnvVarValueOrSecret;
}

export interface ExecutorResources {
  readonly cpus?: number;
  readonly mem?: number;
  readonly disk?: number;
}

export interface AppHealthCheck {
  readonly command?: AppCommandCheck;
  readonly gracePeriodSeconds?: number;
  readonly ignoreHttp1xx?: boolean;
  readonly intervalSeconds?: number;
  readonly maxConsecutiveFailures?: number;
  readonly path?: string;
  readonly port?: AnyPort;
  readonly portIndex?: AnyPort;
  readonly protocol?: AppHealthCheckProtocol;
  readonly ipProtocol?: "IPv4" | "IPv6";
  readonly timeoutSeconds?: number;
  readonly delaySeconds?: number;
}

export interface AppCheck extends Omit<Check, "http" | "tcp"> {
  readonly http?: AppHttpCheck;
  readonly tcp?: AppTcpCheck;
}

export interface IpAddress {
  readonly discovery?: IpDiscovery;
  readonly groups?: readonly string[];
  readonly labels?: KVLabels;
  readonly networkName?: string;
}

export interface PortDefinition {
  readonly port?: AnyPort;
  readonly labels?: KVLabels;
  readonly name?: LegacyName;
  readonly protocol?: NetworkProtocol;
}

export interface ReadinessCheck {
  readonly name?: string;
  readonly protocol?: HttpScheme;
  readonly path?: Path;
  readonly portName?: LegacyName;
  readonly intervalSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly httpStatusCodesForReady?: readonly number[];
  readonly preserveLastResponse?: boolean;
}

export interface AppResidency {
  readonly relaunchEscalationTimeoutSeconds: number;
  readonly taskLostBehavior: "WAIT_FOREVER" | "RELAUNCH_AFTER_TIMEOUT";
}

export interface ResourceLimits {
  readonly cpus?: ResourceLimit;
  readonly mem?: ResourceLimit;
}

export interface UpgradeStrategy {
  readonly maximumOverCapacity: number;
  readonly minimumHealthCapacity: number;
}

export interface VersionInfo {
  readonly lastScalingAt: string;
  readonly lastConfigChangeAt: string;
}

export type KillSelection = "YOUNGEST_FIRST" | "OLDEST_FIRST";

export type UnreachableStrategy = "disabled" | UnreachableEnabled;

export interface EnvVars {
  readonly [key: string]: EnvVarValueOrSecret;
}

export interface PodContainer {
  readonly name: Name;
  readonly exec?: MesosExec;
  readonly resources: Resources;
  readonly resourceLimits?: ResourceLimits;
  readonly endpoints?: readonly Endpoint[];
  readonly linuxInfo?: LinuxInfo;
  readonly image?: Image;
  readonly environment?: EnvVars;
  readonly user?: string;
  readonly healthCheck?: HealthCheck;
  readonly check?: Check;
  readonly configs?: readonly ConfigFile[];
  readonly volumes?: readonly NamedVolume[];
  readonly volumeMounts?: readonly VolumeMount[];
  readonly artifacts?: readonly Artifact[];
  readonly labels?: KVLabels;
  readonly lifecycle?: Lifecycle;
  readonly tty?: boolean;
}

export type PodVolume = PodPersistentVolume | PodSecretVolume | PodHostVolume | PodEphemeralVolume;

export interface PodScalingPolicy {
  readonly kind: "fixed";
  readonly instances: number;
}

export interface PodSchedulingPolicy {
  readonly backoff?: PodSchedulingBackoffStrategy;
  readonly upgrade?: PodUpgradeStrategy;
  readonly placement?: PodPlacementPolicy;
  readonly killSelection?: KillSelection;
  readonly unreachableStrategy?: UnreachableStrategy;
}

export interface AppCommandCheck {
  readonly value: string;
}

export type AppHealthCheckProtocol =
  "HTTP" | "HTTPS" | "TCP" | "COMMAND" | "MESOS_TCP" | "MESOS_HTTP" | "MESOS_HTTPS";

export interface AppHttpCheck {
  readonly portIndex?: AnyPort;
  readonly port?: AnyPort;
  readonly path?: Path;
  readonly scheme?: HttpScheme;
}

export interface AppTcpCheck {
  readonly portIndex?: AnyPort;
  readonly port?: AnyPort;
}

export interface CommandCheck {
  readonly command: MesosCommand;
}

export interface IpDiscovery {
  readonly ports?: readonly IpDiscoveryPort[];
}

export type HttpScheme = "HTTP" | "HTTPS";

export type ResourceLimit = "unlimited" | number;

export interface UnreachableEnabled {
  readonly inactiveAfterSeconds?: number;
  readonly expungeAfterSeconds?: number;
}

export interface MesosExec {
  readonly command: MesosCommand;
  readonly overrideEntrypoint?: boolean;
}

export interface Resources {
  readonly cpus: number;
  readonly mem: number;
  readonly disk?: number;
  readonly gpus?: number;
}

export interface Endpoint {
  readonly name: Name;
  readonly containerPort?: number;
  readonly hostPort?: AnyPort;
  readonly protocol?: readonly Name[];
  readonly labels?: KVLabels;
  readonly networkNames?: readonly Name[];
}

export interface Image {
  readonly kind: "DOCKER";
  readonly id: Path;
  readonly pullConfig?: DockerPullConfig;
  readonly forcePull?: boolean;
  readonly labels?: KVLabels;
}

export interface HealthCheck extends Check {
  readonly gracePeriodSeconds?: number;
  readonly maxConsecutiveFailures?: number;
}

export interface Check {
  readonly http?: HttpCheck;
  readonly tcp?: TcpCheck;
  readonly exec?: CommandCheck;
  readonly intervalSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly delaySeconds?: number;
}

export interface VolumeMount {
  readonly name: Name;
  readonly mountPath: Path;
  readonly readOnly?: boolean;
}

export interface Lifecycle {
  readonly killGracePeriodSeconds?: number;
}

export interface PodPersistentVolume {
  readonly name: string;
  readonly persistent: PersistentVolumeInfo;
}

export interface PodSecretVolume {
  readonly name: string;
  readonly secret: string;
}

export interface PodHostVolume {
  readonly name: Name;
  readonly host: string;
}

export interface PodEphemeralVolume {
  readonly name: Name;
}

export interface PodSchedulingBackoffStrategy {
  readonly backoff?: number;
  readonly backoffFactor?: number;
  readonly maxLaunchDelay?: number;
}

export interface PodUpgradeStrategy {
  readonly minimumHealthCapacity?: number;
  readonly maximumOverCapacity?: number;
}

export interface PodPlacementPolicy {
  readonly constraints?: readonly Constraint[];
  readonly acceptedResourceRoles?: readonly string[];
}

export type MesosCommand = ShellCommand | ArgvCommand;

export interface IpDiscoveryPort {
  readonly number?: AnyPort;
  readonly name: LegacyName;
  readonly protocol?: NetworkProtocol;
  readonly labels?: KVLabels;
}

export interface HttpCheck {
  readonly endpoint: Name;
  readonly path?: Path;
  readonly scheme?: HttpScheme;
}

export interface TcpCheck {
  readonly endpoint: Name;
}

export interface ShellCommand {
  readonly shell: string;
}

export interface ArgvCommand {
  readonly argv: readonly string[];
}
