// Type names from earlier releases of `tepui/simulation`.
import type {
  AgentSpec,
  AgentView,
  ContainerView,
  Duration,
  FaultSpec,
  FrameworkView,
  OfferView,
  TaskBehavior,
  TaskView,
} from "./types.ts";

/** @deprecated Use `Duration`. */
export type Span = Duration;

/** @deprecated Use `AgentSpec`. */
export type AgentShape = AgentSpec;

/** @deprecated Use `TaskBehavior`. */
export type TaskConduct = TaskBehavior;

/** @deprecated Use `FaultSpec`. */
export type FaultAt = FaultSpec;

/** @deprecated Use `TaskView`. */
export type ShownTask = TaskView;

/** @deprecated Use `AgentView`. */
export type ShownAgent = AgentView;

/** @deprecated Use `FrameworkView`. */
export type ShownFramework = FrameworkView;

/** @deprecated Use `OfferView`. */
export type ShownOffer = OfferView;

/** @deprecated Use `ContainerView`. */
export type ShownContainer = ContainerView;
