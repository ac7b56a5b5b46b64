// A simulated framework's RESERVE and UNRESERVE operations, with operation feedback. Each reservation is 1 MB of disk
// with a unique label. Operations reported as finished are checked against the final cluster state.
import type {
  Offer,
  OfferOperation,
  OperationStatus,
  Resource,
  SchedulerCall,
} from "../../../src/contract/types.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { chance, pick } from "../../../src/kernel/random.ts";
import { agentTotal } from "../../../src/state/agent-resources.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { type Check, createCheck } from "../../checkers/check.ts";

const check: Check = createCheck("operations");
const MEGABYTE_MILLIS = 1_000;
const UNDO = "-undo";

/** A reservation in the framework's database, keyed by label. The intent is recorded before the call is sent. */
export interface OwnReservation {
  readonly label: string;
  readonly agentId: string;
  isReserved: boolean;
  undoRequested: boolean;
  isUndone: boolean;
}

export type OwnReservations = Map<string, OwnReservation>;

/** Returns the operations to add to an ACCEPT of the offer. `rate` is their probability. */
export function drawOperations(
  random: Random,
  own: OwnReservations,
  offer: Offer,
  options: { readonly name: string; readonly role: string; readonly rate: number },
): readonly OfferOperation[] {
  if (!chance(random, options.rate)) return [];
  const mine = (offer.resources ?? []).filter((resource) => own.has(labelOf(resource)));
  return mine.length > 0 && chance(random, 1 / 2)
    ? [undo(own, pick(random, mine))]
    : [reserve(random, own, offer, options)];
}

/** Records the status and returns the acknowledgement to send, if it needs one. */
export function onOperationStatus(own: OwnReservations, status: OperationStatus): SchedulerCall | null {
  const { operation_id, state, uuid, agent_id } = status;
  if (operation_id === undefined) return null;
  const id = operation_id.value;
  const known = own.get(id.endsWith(UNDO) ? id.slice(0, -UNDO.length) : id);
  if (known !== undefined && state === "OPERATION_FINISHED") {
    if (id.endsWith(UNDO)) known.isUndone = true;
    else known.isReserved = true;
  }
  if (uuid === undefined || agent_id === undefined) return null;
  const acknowledge_operation_status = { agent_id, operation_id, uuid: uuid.value };
  return { type: "ACKNOWLEDGE_OPERATION_STATUS", acknowledge_operation_status };
}

/** Skips agents that have been removed. @param state the state after convergence */
export function checkOwnReservations(state: ClusterState, own: OwnReservations): void {
  for (const reservation of own.values()) {
    const { label, agentId, isReserved, undoRequested, isUndone } = reservation;
    const agent = state.agents.get(asId(agentId));
    if (agent === undefined) continue;
    const found = agentTotal(agent).filter(({ meta }) => meta.includes(`"${label}"`));
    const millis = found.map(({ value }) => (value.kind === "scalar" ? value.millis : 0));
    const details = () => ({ ...reservation, millis });
    const isOnce = millis.length === 0 || millis.join() === String(MEGABYTE_MILLIS);
    check(isOnce, "a framework's reservation is duplicated or partial", details);
    if (isUndone)
      check(millis.length === 0, "resources that a framework unreserved are still reserved", details);
    else if (isReserved && !undoRequested)
      check(millis.length === 1, "a framework's reservation was lost", details);
  }
}

function reserve(
  random: Random,
  own: OwnReservations,
  offer: Offer,
  { name, role }: { readonly name: string; readonly role: string },
): OfferOperation {
  const label = `${name}-op${own.size}`;
  const agentId = offer.agent_id.value;
  own.set(label, { label, agentId, isReserved: false, undoRequested: false, isUndone: false });
  const labels = { labels: [{ key: "of", value: label }] };
  const reservation = chance(random, 1 / 2)
    ? { role, reservation: { labels } }
    : { reservations: [{ type: "DYNAMIC" as const, role, labels }] };
  const resource = { name: "disk", type: "SCALAR" as const, scalar: { value: 1 }, ...reservation };
  return { type: "RESERVE", id: { value: label }, reserve: { resources: [resource] } };
}

function undo(own: OwnReservations, resource: Resource): OfferOperation {
  const label = labelOf(resource);
  const known = own.get(label);
  if (known !== undefined) known.undoRequested = true;
  return { type: "UNRESERVE", id: { value: label + UNDO }, unreserve: { resources: [resource] } };
}

function labelOf({ reservation, reservations = [] }: Resource): string {
  const labels = reservation?.labels ?? reservations.at(-1)?.labels;
  return labels?.labels?.find(({ key }) => key === "of")?.value ?? "";
}
