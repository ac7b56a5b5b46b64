// `tepui/simulation`: test a scheduler against a simulated cluster.
import { setUpGlobals } from "./process/virtual-globals.ts";

export type { Span, AgentShape, TaskConduct, FaultAt, ShownTask, ShownAgent, ShownFramework, ShownOffer, ShownContainer } from "./deprecated.ts";
export { simulate } from "./simulate.ts";
export type {
  AgentSpec,
  Cluster,
  Fault,
  FaultSpec,
  FaultName,
  RunOptions,
  AgentView,
  ContainerView,
  FrameworkView,
  OfferView,
  TaskView,
  SimulatedConnection,
  SimulationOptions,
  SimulationReport,
  Duration,
  StartingTask,
  TaskBehavior,
  UntilOptions,
} from "./types.ts";

setUpGlobals();
