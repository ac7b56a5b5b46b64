// Lists what the agent has, for a cluster that was restored from an older log.

import type { InventoryItem, InventoryMember } from "../../contract/inventory.ts";
import { withoutSecrets } from "../../contract/redact-secrets.ts";
import { isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import type { NetworkTable } from "../cluster-network/table.ts";
import type { LocalImages } from "../images/local-images.ts";
import { type Core, containerOf } from "../supervisor/core.ts";
import { isIncoming } from "../volumes/volumes.ts";

export function listInventory(core: Core, table: NetworkTable | undefined): readonly InventoryItem[] {
  return [...networkItems(table), ...storageItems(core), ...workloadItems(core, table)].map(withoutSecrets);
}

export async function listImages(
  images: LocalImages | undefined,
  known: ReadonlySet<string>,
): Promise<readonly InventoryItem[]> {
  const items: InventoryItem[] = [];
  for (const digest of (await images?.list()) ?? []) {
    if (known.has(digest)) continue;
    const image = await images?.describe(digest).catch(() => undefined);
    items.push(
      image === undefined ? { type: "unreadable", what: `image ${digest}` } : { type: "image", image },
    );
  }
  return items;
}

function* networkItems(table: NetworkTable | undefined): Generator<InventoryItem> {
  const subnet = table?.config?.subnet ?? null;
  if (subnet !== null) yield { type: "subnet", subnet };
  for (const [name, { address }] of table?.virtualAddresses ?? [])
    yield { type: "virtual-address", name, address };
}

function* storageItems(core: Core): Generator<InventoryItem> {
  for (const resource of core.converted.values()) yield { type: "resource", resource };
  for (const record of core.volumes.values()) {
    const { phase, identity, named, rbd } = record;
    if (rbd !== undefined) {
      if (phase !== "kept") yield { type: "rbd-volume", ...rbd.assignment };
    } else if (phase !== "removing" && !isIncoming(record))
      yield { type: "volume", ...identity, ...(named && { named }) };
  }
}

function* workloadItems(core: Core, table: NetworkTable | undefined): Generator<InventoryItem> {
  for (const policy of core.policies.values()) yield { type: "namespace", ...policy };
  for (const info of core.frameworks.values()) yield { type: "framework", info };
  for (const id of core.executors.values()) {
    const { frameworkId = "", executor = null, role } = core.containers.get(id) ?? {};
    if (executor !== null) yield { type: "executor", frameworkId, info: executor, role };
  }
  const members = membersByContainer(table);
  for (const task of core.tasks.values()) yield taskItem(core, task, members);
  for (const { framework_id, statuses } of core.history.allTasks()) {
    const status = statuses?.at(-1);
    if (status !== undefined && isTerminal(status.state))
      yield { type: "ended", frameworkId: framework_id.value, status };
  }
}

function taskItem(
  core: Core,
  task: TaskRecord,
  members: ReadonlyMap<string, InventoryMember>,
): InventoryItem {
  const { frameworkId, info, group, state } = task;
  const own = containerOf(core, task);
  const root = own?.parent === undefined ? own : core.containers.get(own.parent);
  const paths = [task, own, root].flatMap((each) => each?.volumes ?? []);
  return {
    type: "task",
    frameworkId,
    info,
    state,
    group: group ?? own?.group,
    executor: root?.executor ?? undefined,
    status: task.settled?.at(-1),
    volumeIds: paths.flatMap((path) => core.volumes.get(path)?.identity.id ?? []),
    member: members.get(own?.containerId ?? "") ?? members.get(root?.containerId ?? ""),
  };
}

function membersByContainer(table: NetworkTable | undefined): ReadonlyMap<string, InventoryMember> {
  const members = new Map<string, InventoryMember>();
  for (const [address, { owner, namespace, networks }] of table?.localMembers ?? []) {
    const reported = table?.members.get(address);
    const isChanged = reported !== undefined && reported.changedContainer === owner;
    if (owner !== undefined)
      members.set(owner, { namespace, networks: isChanged ? reported.networks : networks, isChanged });
  }
  return members;
}
