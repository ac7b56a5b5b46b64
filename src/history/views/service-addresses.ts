// The names and addresses at which a service is reached.
import { hostNameOf } from "../../frameworks/shared/definitions/paths.ts";
import { asId, type TaskId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { virtualAddressNames } from "../../state/network/model.ts";

/**
 * The virtual addresses that lead to the service's tasks. Its own is kept while it has no tasks.
 * @param hasNamedNetwork whether its definition joins `cluster` or a named network
 */
export function virtualAddressRows(
  { frameworks, network }: ClusterState,
  service: { readonly id: string; readonly frameworkId: string; readonly hasNamedNetwork: boolean },
  taskIds: readonly string[],
) {
  const tasks = frameworks.get(asId(service.frameworkId))?.tasks;
  const networks = taskIds.flatMap((id) => tasks?.get(asId<TaskId>(id))?.network ?? []);
  const own = service.hasNamedNetwork ? [`${hostNameOf(service.id)}.svc`] : [];
  return [...new Set([...own, ...networks.flatMap(virtualAddressNames)])].flatMap((name) => {
    const address = network.addresses.get(name)?.address;
    return address === undefined ? [] : [{ name, address }];
  });
}
