// Converts the cluster's events for a framework to the messages of the scheduler API.
import type {
  AgentLoad,
  MasterInfo,
  OperationStatus,
  Prospects,
  SchedulerEvent,
} from "../../contract/types.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import type { FrameworkEvent, OfferView } from "../../state/effects.ts";
import { inverseOfferToWire, type OfferOptions, offerToWire } from "../convert/offers.ts";
import { inheritStatusFields } from "../convert/statuses.ts";
import { bytesOf } from "../convert/uuids.ts";
import { HEARTBEAT_INTERVAL_MS } from "../limits.ts";

/** @param refined whether the framework has RESERVATION_REFINEMENT */
export function schedulerEvent(
  event: Exclude<FrameworkEvent, { readonly kind: "subscribed" }>,
  refined: boolean,
  usesRunOptions = false,
): SchedulerEvent {
  switch (event.kind) {
    case "offers":
      return {
        type: "OFFERS",
        offers: { offers: event.offers.map((view) => offerOf(view, refined, usesRunOptions)) },
      };
    case "rescind":
      return { type: "RESCIND", rescind: { offer_id: { value: event.offerId } } };
    case "inverse-offers":
      return {
        type: "INVERSE_OFFERS",
        inverse_offers: {
          inverse_offers: event.offers.map((view) => inverseOfferToWire(view, refined ? "refined" : "plain")),
        },
      };
    case "rescind-inverse":
      return {
        type: "RESCIND_INVERSE_OFFER",
        rescind_inverse_offer: { inverse_offer_id: { value: event.offerId } },
      };
    case "update":
      return { type: "UPDATE", update: { status: inheritStatusFields(event.status, event.before) } };
    case "message":
      return { type: "MESSAGE", message: { ...executorOf(event), data: event.data } };
    case "failure":
      return { type: "FAILURE", failure: failureOf(event) };
    case "operation-finished":
      return { type: "UPDATE_OPERATION_STATUS", update_operation_status: { status: finishedStatus(event) } };
    case "operation-unknown":
      return { type: "UPDATE_OPERATION_STATUS", update_operation_status: { status: unknownStatus(event) } };
    case "operation-error":
      return { type: "UPDATE_OPERATION_STATUS", update_operation_status: { status: operationError(event) } };
  }
}

export function subscribedEvent(frameworkId: FrameworkId, master: MasterInfo): SchedulerEvent {
  return {
    type: "SUBSCRIBED",
    subscribed: {
      framework_id: { value: frameworkId },
      heartbeat_interval_seconds: HEARTBEAT_INTERVAL_MS / 1_000,
      master_info: master,
    },
  };
}

export function errorEvent(message: string): SchedulerEvent {
  return { type: "ERROR", error: { message } };
}

export const HEARTBEAT: SchedulerEvent = { type: "HEARTBEAT" };

type EventOf<Kind extends FrameworkEvent["kind"]> = Extract<FrameworkEvent, { readonly kind: Kind }>;

function offerOf(
  view: EventOf<"offers">["offers"][number],
  refined: boolean,
  usesRunOptions: boolean,
): ReturnType<typeof offerToWire> {
  const { multiRole, unavailability, networkAttributes = [] } = view;
  const options: OfferOptions = {
    format: refined ? "refined" : "plain",
    multiRole,
    unavailability,
    networkAttributes,
  };
  const plain = offerToWire(view.offer, view.agent, view.executorIds, options);
  const loaded = view.load === undefined ? plain : { ...plain, load: loadToWire(view.load) };
  const offer =
    view.prospects === undefined ? loaded : { ...loaded, prospects: prospectsToWire(view.prospects) };
  return usesRunOptions ? { ...offer, takes_run_options: true } : offer;
}

function loadToWire(load: NonNullable<OfferView["load"]>): AgentLoad {
  const { cpus, mem, freeCpus, freeMem, freeGpus, tasks, clusterTasks } = load;
  const free = { free_cpus: freeCpus, free_mem: freeMem, free_gpus: freeGpus };
  return { cpus, mem, ...free, tasks, cluster_tasks: clusterTasks };
}

function prospectsToWire(prospects: NonNullable<OfferView["prospects"]>): Prospects {
  const { grants = [], hasPools, withoutMachine = [] } = prospects;
  return {
    grants: grants.map(({ name, agentId, maySpare }) => ({
      name,
      agent_id: { value: agentId },
      may_spare: maySpare,
    })),
    has_pools: hasPools,
    without_machine: withoutMachine,
  };
}

function executorOf({ agentId, executorId }: EventOf<"message">): {
  readonly agent_id: { readonly value: string };
  readonly executor_id: { readonly value: string };
} {
  return { agent_id: { value: agentId }, executor_id: { value: executorId } };
}

function failureOf({
  agentId,
  executorId,
  waitStatus,
}: EventOf<"failure">): NonNullable<SchedulerEvent["failure"]> {
  return {
    agent_id: { value: agentId },
    ...(executorId === null ? {} : { executor_id: { value: executorId } }),
    ...(waitStatus === null ? {} : { status: waitStatus }),
  };
}

/** A status without a UUID needs no acknowledgement. */
function finishedStatus({ operationId, agentId, uuid }: EventOf<"operation-finished">): OperationStatus {
  return {
    operation_id: { value: operationId },
    state: "OPERATION_FINISHED",
    ...(uuid === null ? {} : { uuid: { value: bytesOf(uuid) } }),
    agent_id: { value: agentId },
  };
}

function unknownStatus({
  operationId,
  agentId,
  state,
  message,
}: EventOf<"operation-unknown">): OperationStatus {
  return {
    operation_id: { value: operationId },
    state,
    message,
    ...(agentId === null ? {} : { agent_id: { value: agentId } }),
  };
}

function operationError({ operationId, message }: EventOf<"operation-error">): OperationStatus {
  return { operation_id: { value: operationId }, state: "OPERATION_ERROR", message };
}
