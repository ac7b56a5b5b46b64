// Collects an agent's inventory frames and converts them to the input of `decide`.

import { sinceField } from "../../access/namespaces.ts";
import { DEFAULT_WORKLOAD_POLICY } from "../../access/workload-policy.ts";
import { add, NO_RESOURCES, type Resources } from "../../allocator/index.ts";
import { decodeProtobuf, encodeProtobuf } from "../../contract/codec/codec.ts";
import { encodedTaskInfo } from "../../contract/codec/encoded.ts";
import { encodeStatus } from "../../contract/codec/encoded-status.ts";
import type { MessageType } from "../../contract/codec/schema.ts";
import { isDigest } from "../../contract/images/frames.ts";
import type {
  InventoryExecutor,
  InventoryItem,
  InventoryMember,
  InventoryTask,
} from "../../contract/inventory.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { VOLUME_SIZE_MB_DEFAULT, validateVolumeName } from "../../contract/named-volumes.ts";
import { withoutSecrets } from "../../contract/redact-secrets.ts";
import { validateRole } from "../../contract/role-names.ts";
import type { Resource, TaskStatus as WireStatus } from "../../contract/types.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { parseCidr } from "../../kernel/cidr.ts";
import { asId, type ExecutorId, type FrameworkId, type RoleName } from "../../kernel/ids.ts";
import type { StoredImage } from "../../kernel/images/stored-image.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import type { RbdAssignment } from "../../kernel/volumes/rbd.ts";
import type { TaskStatus } from "../../state/model.ts";
import { NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import { SUBNET_PREFIX } from "../../state/network/limits.ts";
import { filledExecutor, filledTask } from "../../state/opaque.ts";
import {
  type Inventory,
  type ReportedExecutor,
  type ReportedTask,
  type ReportedVolume,
  taskKeyOf,
} from "../../state/restore/inventory.ts";
import { frameworkSpec, validateFrameworkInfo } from "../convert/frameworks.ts";
import { resourcesFromWire } from "../convert/resources.ts";
import { taskSpec } from "../convert/tasks.ts";
import { millisOfSeconds } from "../convert/times.ts";
import { INVENTORY_BYTES_MAX } from "../limits.ts";
import { networkRequestOf } from "../network/task-request.ts";
import { limitStatusSize } from "./truncate-status.ts";

export class InventoryCollector {
  #bytes = 0;
  #subnet: string | null = null;
  #reserved: Resources = NO_RESOURCES;
  readonly #addresses = new Map<string, string>();
  readonly #namespaces: Inventory["namespaces"][number][] = [];
  readonly #volumes: Omit<ReportedVolume, "sizeMb">[] = [];
  readonly #rbdVolumes: RbdAssignment[] = [];
  /** The megabytes of named volumes, by persistence id. */
  readonly #sizes = new Map<string, number>();
  readonly #frameworks: Inventory["frameworks"][number][] = [];
  readonly #executors: ReportedExecutor[] = [];
  /** By group, or by task. */
  readonly #launches = new Map<string, ReportedTask[]>();
  readonly #ended = new Map<string, TaskStatus>();
  readonly #images: StoredImage[] = [];
  #ignored = 0;

  /** @throws Error if the item is invalid, or if the inventory is too large */
  add(item: InventoryItem, bytes: number): void {
    try {
      this.#add(item, bytes);
    } catch (error) {
      this.#ignored++;
      throw error;
    }
  }

  #add(item: InventoryItem, bytes: number): void {
    this.#bytes += bytes;
    check(this.#bytes <= INVENTORY_BYTES_MAX, "size (INVENTORY_BYTES_MAX)");
    switch (item.type) {
      case "subnet":
        check(parseCidr(item.subnet) !== null && item.subnet.endsWith(`/${SUBNET_PREFIX}`), "subnet");
        this.#subnet = item.subnet;
        return;
      case "virtual-address":
        check(ipVersionOf(item.address) === 4, "address");
        this.#addresses.set(item.name, item.address);
        return;
      case "namespace":
        check(
          validateRole(item.name) === null && isPolicy(item.policy) && Number.isFinite(item.since ?? 0),
          "namespace",
        );
        this.#namespaces.push({ name: item.name, policy: item.policy, ...sinceField(item) });
        return;
      case "resource":
        this.#addResource(normalize(messageTypes.Resource, item.resource));
        return;
      case "volume":
        this.#volumes.push(toVolume(item));
        return;
      case "rbd-volume":
        if (item.isRestoreTarget !== true) this.#rbdVolumes.push(toRbdVolume(item));
        return;
      case "framework": {
        const info = normalize(messageTypes.FrameworkInfo, item.info);
        check(info.id !== undefined && validateFrameworkInfo(info) === null, "framework");
        this.#frameworks.push({ id: asId(info.id?.value ?? ""), spec: frameworkSpec(info) });
        return;
      }
      case "executor":
        this.#executors.push(toExecutor(item));
        return;
      case "task":
        this.#addTask(toTask(item), item.group);
        return;
      case "ended":
        check(isTerminal(item.status.state), "status");
        this.#ended.set(taskKeyOf({ ...item, taskId: item.status.task_id.value }), toStatus(item.status));
        return;
      case "image":
        this.#images.push(toImage(item.image));
        return;
      case "unreadable":
        throw new Error(`the agent cannot read ${item.what}`);
    }
  }

  finish(): Inventory {
    const isLive = (tasks: readonly ReportedTask[]) => Number(tasks.some(({ state }) => !isTerminal(state)));
    const sizeOf = (id: string) => this.#sizes.get(id) ?? VOLUME_SIZE_MB_DEFAULT;
    return {
      subnet: this.#subnet,
      addresses: this.#addresses,
      namespaces: this.#namespaces,
      reserved: this.#reserved,
      volumes: this.#volumes.map((volume) => ({ ...volume, sizeMb: sizeOf(volume.id) })),
      rbdVolumes: this.#rbdVolumes,
      frameworks: this.#frameworks,
      executors: this.#executors,
      launches: [...this.#launches.values()].sort((a, b) => isLive(a) - isLive(b)),
      ended: this.#ended,
      images: this.#images,
      ignored: this.#ignored,
    };
  }

  #addResource(resource: Resource): void {
    if (resource.reservations?.at(-1)?.role !== NAMED_VOLUMES_ROLE)
      this.#reserved = add(this.#reserved, toResources([resource]));
    else
      this.#sizes.set(
        resource.disk?.persistence?.id ?? "",
        Math.max(1, Math.ceil(resource.scalar?.value || 0)),
      );
  }

  /** A terminated task is on its own, because it needs no room beside the rest of its group. */
  #addTask(task: ReportedTask, group: string | undefined): void {
    const key = isTerminal(task.state) || group == null ? taskKeyOf(task) : `${task.frameworkId} ${group}`;
    const others = (this.#launches.get(key) ?? []).filter(({ taskId }) => taskId !== task.taskId);
    this.#launches.set(key, [...others, task]);
  }
}

function check(isValid: boolean, subject: string): void {
  if (!isValid) throw new Error(`invalid ${subject}`);
}

/** Round-trips the message through its schema, which guarantees the field types whatever the frame contained. */
function normalize<Message>(type: MessageType<Message>, message: Message): Message {
  const decoded = decodeProtobuf(type, encodeProtobuf(type, message));
  if (!decoded.ok) throw new Error("invalid message");
  return withoutSecrets(decoded.value);
}

function isStrings(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => typeof each === "string");
}

function isPolicy(policy: object): boolean {
  return Object.entries(DEFAULT_WORKLOAD_POLICY).every(([rule, example]) => {
    const value: unknown = Reflect.get(policy, rule);
    return Array.isArray(example) ? isStrings(value) : typeof value === typeof example;
  });
}

function toResources(wire: readonly Resource[] = []): Resources {
  const resources = resourcesFromWire(wire);
  if (!resources.ok) throw new Error(resources.error);
  return resources.value;
}

function roleOf(resources: readonly Resource[] | undefined, fallback = "*"): RoleName {
  const role = resources?.[0]?.allocation_info?.role ?? fallback;
  check(validateRole(role) === null, "role");
  return asId<RoleName>(role);
}

function toVolume({ role, id, since, named }: Extract<InventoryItem, { type: "volume" }>) {
  check(isStrings([role, id, named?.owner ?? ""]) && Number.isSafeInteger(since), "volume");
  const volume = { role: asId<RoleName>(role), id, since };
  if (named === undefined) return volume;
  const { owner, name, initialized, limitMb } = named;
  check(role === NAMED_VOLUMES_ROLE && validateVolumeName(name) === null, "volume name");
  const limit = typeof limitMb === "number" && { limitMb };
  return { ...volume, named: { owner, name, initialized: initialized === true, ...limit } };
}

function toRbdVolume(item: RbdAssignment): RbdAssignment {
  const { owner, name, fsid, pool, image, sizeMb, epoch, holder = null } = item;
  check(
    isStrings([owner, name, fsid, pool, image, holder ?? ""]) && validateVolumeName(name) === null,
    "volume name",
  );
  check(/^tepui-[\w.-]+$/.test(image) && [sizeMb, epoch].every(Number.isSafeInteger), "Ceph volume");
  return { owner, name, fsid, pool, image, sizeMb, epoch, holder, initialized: item.initialized === true };
}

function toExecutor(item: InventoryExecutor): ReportedExecutor {
  const info = normalize(messageTypes.ExecutorInfo, item.info);
  const [frameworkId, role] = [asId<FrameworkId>(item.frameworkId), roleOf(info.resources, item.role ?? "*")];
  const executorId = asId<ExecutorId>(info.executor_id.value);
  const wire = filledExecutor({ ...info }, frameworkId, role);
  return { frameworkId, executorId, role, resources: toResources(info.resources), wire };
}

function toTask(item: InventoryTask): ReportedTask {
  const info = normalize(messageTypes.TaskInfo, item.info);
  const executor =
    item.executor == null ? info.executor : normalize(messageTypes.ExecutorInfo, item.executor);
  const role = roleOf(info.resources);
  const { taskId, priority, terms, wire } = taskSpec(info, role);
  const { executor: _executor, ...bare } = info;
  check(isStrings(item.volumeIds) && /^TASK_[A-Z_]+$/.test(item.state), "task");
  return {
    frameworkId: asId<FrameworkId>(item.frameworkId),
    taskId,
    role,
    state: item.state,
    executorId: executor === undefined ? null : asId<ExecutorId>(executor.executor_id.value),
    resources: toResources(info.resources),
    wire: filledTask(wire, null, role),
    status: item.status == null ? null : toStatus(item.status),
    isUnhealthy: item.status?.healthy === false,
    volumeIds: item.volumeIds,
    ...(priority === undefined ? {} : { priority }),
    ...(terms === undefined ? {} : { terms }),
    ...(item.group == null ? {} : { groupWire: encodedTaskInfo(bare) }),
    ...(item.member == null ? {} : { member: toMember(item.member) }),
    ...networkRequestOf(info, executor),
  };
}

function toMember({ namespace, networks, isChanged }: InventoryMember): NonNullable<ReportedTask["member"]> {
  const texts = networks.flatMap(({ name, aliases, links = [], address = "" }) => [
    name,
    ...aliases,
    ...links,
    address,
  ]);
  check(isStrings([namespace ?? "", ...texts]), "membership");
  return {
    namespace: namespace ?? undefined,
    isChanged: isChanged === true,
    networks: networks.map(({ name, aliases, links, isInternal, address }) => ({
      name,
      aliases: [...aliases],
      ...(links === undefined ? {} : { links: [...links] }),
      ...(isInternal === true ? { isInternal } : {}),
      ...(address === undefined ? {} : { address }),
    })),
  };
}

/** Drops the uuid, because the update was acknowledged already. */
function toStatus(status: WireStatus): TaskStatus {
  const { uuid: _uuid, data: _data, ...rest } = normalize(messageTypes.TaskStatus, status);
  const { bytes: wire } = limitStatusSize(encodeStatus(rest));
  return { state: rest.state, uuid: null, at: millisOfSeconds(rest.timestamp ?? 0), wire };
}

function toImage({ id, digest, layerBytes, config, created, labels }: StoredImage): StoredImage {
  const isValid = isDigest(id) && isDigest(digest) && layerBytes.every(Number.isSafeInteger);
  check(isValid && isStrings([config, created]) && labels.every(isStrings), "image");
  return { id, digest, layerBytes, config, created, labels };
}
