// The services' public API: all that another framework may import. Docker's Swarm mode runs its services as apps.
export { instancesOf, specOf } from "./api/render/specs.ts";
export type { LocalServicesApi } from "./api/server.ts";
export { isServing } from "./core/instances/serving.ts";
export { EVERY_AGENT_LABEL } from "./core/run-spec.ts";
export type { AppDefinition, UpgradeStrategy } from "./definitions/types.ts";
export type { Condition, Instance, ServicesState, TaskFailure } from "./model.ts";
