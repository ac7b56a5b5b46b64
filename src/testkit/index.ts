// `tepui/simulation`: test an application or a scheduler against a simulated cluster.
import { setUpGlobals } from "./process/virtual-globals.ts";

export type {
  ApplyOptions,
  ApplyResult,
  JobParameters,
  JobView,
  NamespaceSpec,
  QueueView,
  Release,
  ServiceView,
  VolumeView,
} from "./built-ins/types.ts";
export type { ForkReport } from "./fork/types.ts";
export type { FaultReport, SimulationFindings } from "./report/types.ts";
export { simulate } from "./simulate.ts";
export type {
  AgentSpec,
  AgentView,
  Cluster,
  ContainerView,
  Duration,
  Fault,
  FaultName,
  FaultSpec,
  FrameworkView,
  Moment,
  OfferView,
  PoolSpec,
  RoleSpec,
  RunOptions,
  SimulatedConnection,
  SimulationOptions,
  SimulationReport,
  StartingTask,
  TaskBehavior,
  TaskUsage,
  TaskView,
  UntilOptions,
} from "./types.ts";

setUpGlobals();

export type { PoolInfo } from "../kernel/agents/pools.ts";
