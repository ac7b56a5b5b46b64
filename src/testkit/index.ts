// `tepui/simulation`: test a scheduler against a simulated cluster.
import { setUpGlobals } from "./process/virtual-globals.ts";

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
  OfferView,
  RoleSpec,
  RunOptions,
  SimulatedConnection,
  SimulationOptions,
  SimulationReport,
  StartingTask,
  TaskBehavior,
  TaskView,
  UntilOptions,
} from "./types.ts";

// Deprecated names from earlier releases.

export type {
  AgentShape,
  FaultAt,
  ShownAgent,
  ShownContainer,
  ShownFramework,
  ShownOffer,
  ShownTask,
  Span,
  TaskConduct,
} from "./deprecated.ts";

setUpGlobals();
