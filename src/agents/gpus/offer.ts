// Derives the resource `gpus` and the attribute `gpu-type` from the inventory and the agent's configuration.
import type { AgentInfo, Resource } from "../../contract/types.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../kernel/agents/gpu-type.ts";
import { isTerminal } from "../checkpoints/records.ts";
import type { Core } from "../supervisor/core.ts";
import { countGpus, requestedGpus } from "./assignment.ts";
import { freeGpus, heldBy, liveHolders } from "./holders.ts";
import type { Gpu, GpuScan } from "./model.ts";

export interface GpuConfig {
  readonly info: AgentInfo;
  /** See `GpuHost`. */
  readonly offersAll: boolean;
}

/** The word `cards` or `slices` in the agent's type limits it to those. Cards come first, so tasks get them first. */
export function managedGpus({ gpus, cards }: GpuScan, { info, offersAll }: GpuConfig): readonly Gpu[] {
  const length = countGpus(info.resources);
  if (!offersAll && length === 0) return [];
  if (gpus.length === 0)
    return Array.from({ length }, (_, at) => cards[at] ?? { name: String(at), nodes: [] });
  const choice = migChoiceOf(info) ?? "mixed";
  const isWanted = ({ isSlice }: Gpu) => choice === "mixed" || choice === (isSlice ? "slices" : "cards");
  const fault = `the agent offers only its ${choice}, because of its attribute gpu-type`;
  return gpus
    .toSorted((a, b) => Number(a.isSlice === true) - Number(b.isSlice === true))
    .map((gpu) => (isWanted(gpu) ? gpu : { ...gpu, fault }));
}

/** An agent has one type, which cannot describe both cards and slices. */
export function mixedGpuNotices({ gpus: { all }, settings }: Core): readonly string[] {
  const isMixed = all.some(({ isSlice }) => isSlice) && all.some(({ isSlice }) => !isSlice);
  if (!isMixed || migChoiceOf(settings.info) !== undefined) return [];
  return [
    "a task may get a MIG slice instead of a whole card: add -cards, -slices or -mixed to the attribute gpu-type",
  ];
}

function migChoiceOf(info: AgentInfo): string | undefined {
  return /\b(cards|slices|mixed)\b/.exec(configuredType(info)?.text?.value.toLowerCase() ?? "")?.[0];
}

/**
 * A withdrawn GPU counts while a task or a reservation has it, because the masters accept no less.
 * @param countMin what the masters may still have allocated
 */
export function offeredInfo(core: Core, { info, offersAll }: GpuConfig, countMin: number): AgentInfo {
  const committed = committedGpus(core);
  const count = Math.max(freeGpus(core).length + assignedCount(core), countGpus(committed), countMin);
  const { resources: configured = [], attributes = [] } = info;
  const detected = count === 0 ? [] : [{ name: "gpus", type: "SCALAR", scalar: { value: count } } as const];
  const resources = offersAll ? [...configured, ...detected] : reduced(configured, count, committed);
  const value = configuredType(info) === undefined ? commonType(core.gpus.all) : undefined;
  if (value === undefined) return { ...info, resources };
  return {
    ...info,
    resources,
    attributes: [...attributes, { name: GPU_TYPE_ATTRIBUTE, type: "TEXT", text: { value } }],
  };
}

function configuredType({ attributes = [] }: AgentInfo) {
  return attributes.find(({ name }) => name === GPU_TYPE_ATTRIBUTE);
}

function commonType(all: readonly Gpu[]): string | undefined {
  const cards = all.filter(({ isSlice }) => !isSlice);
  const types = new Set((cards.length > 0 ? cards : all).map(({ type }) => type));
  if (types.size < 2) return [...types][0];
  return cards.length === 0 ? "mig" : undefined;
}

/** Leaves out the GPUs that a container has only by name: the masters have not allocated them. */
function assignedCount(core: Core): number {
  return liveHolders(core).reduce((sum, holder) => {
    const { length } = heldBy(core, holder);
    return sum + (length > 0 && "spec" in holder ? Math.min(length, requestedGpus(core, holder)) : length);
  }, 0);
}

/** The dynamic reservations, and what tasks and executors use beside them. */
function committedGpus({ tasks, containers, converted }: Core): readonly Resource[] {
  const used = [
    ...[...tasks.values()].flatMap(({ state, info }) => (!isTerminal(state) && info.resources) || []),
    ...[...containers.values()].flatMap(
      ({ phase, executor }) => (phase !== "ended" && executor?.resources) || [],
    ),
  ];
  return [...converted.values(), ...used.filter((each) => !isDynamic(each))].filter(
    ({ name }) => name === "gpus",
  );
}

function isDynamic({ reservation, reservations = [] }: Resource): boolean {
  return reservation !== undefined || reservations.some(({ type }) => type === "DYNAMIC");
}

function staticRole({ role = "*", reservation, reservations: [first] = [] }: Resource): string | undefined {
  if (first !== undefined) return first.type === "STATIC" ? first.role : "*";
  return reservation === undefined ? role : "*";
}

/** Takes the missing GPUs from the configured roles that do not use theirs. */
function reduced(
  configured: readonly Resource[],
  count: number,
  committed: readonly Resource[],
): readonly Resource[] {
  let missing = countGpus(configured) - count;
  return configured.flatMap((resource) => {
    if (resource.name !== "gpus" || missing <= 0) return [resource];
    const before = countGpus([resource]);
    const used = countGpus(committed.filter((each) => staticRole(each) === staticRole(resource)));
    const value = Math.min(before, Math.max(used, before - missing));
    missing -= before - value;
    return value === 0 ? [] : [{ ...resource, scalar: { value } }];
  });
}
