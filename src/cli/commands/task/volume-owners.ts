// Each principal has its own volume names, so `tepui run` would mount a new, empty volume in place of another owner's.
import type { VolumeListing } from "../../../contract/named-volumes.ts";
import type { Framework, Offer } from "../../../frameworks/sdk/index.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { RejectedError } from "../../client/http.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { printNotice } from "../../output/terminal.ts";

const TIMEOUT_SECONDS = 10;

/** @throws RejectedError if the framework has no volume of one of the names, but the user can see another owner's */
export async function requireOwnVolumes(
  framework: Pick<Framework, "volumes" | "on" | "off" | "decline">,
  names: readonly string[],
  master: readonly string[],
): Promise<void> {
  if (names.length === 0) return;
  let visible: VolumeListing;
  let own: VolumeListing;
  // Without a handler, the SDK declines offers with a long filter, which could arrive after the REVIVE of `runTasks`.
  const decline = (offers: readonly Offer[]) => void framework.decline(offers, 0).catch(() => undefined);
  framework.on("offers", decline);
  try {
    const target = clusterTarget({ master, timeout: TIMEOUT_SECONDS });
    // In this order, so that an own volume that is created in between does not look like another owner's.
    visible = await callLeader(target, "GET /tepui/v1/volumes");
    own = await framework.volumes();
  } catch (error) {
    return printNotice(`cannot check who owns the named volumes: ${errorMessage(error)}`);
  } finally {
    framework.off("offers", decline);
  }
  const isOwn = (given: string) =>
    own.volumes.some(({ name, namespace }) => name === given || name === `${namespace}/${given}`);
  // The masters refuse a namespace's volume to other tasks.
  const others = visible.volumes.filter(({ namespace }) => namespace === undefined);
  for (const name of names.filter((each) => !isOwn(each))) {
    const owners = others.filter((volume) => volume.name === name).map(({ owner }) => owner);
    const [owner] = owners;
    if (owner === undefined) continue;
    const isOfServices = owners.some((each) => visible.servicesOwners?.includes(each));
    throw new RejectedError(
      `volume ${name} belongs to ${isOfServices ? "the services" : `principal "${owner}"`}, and tepui run mounts only your own volumes. ` +
        (isOfServices ? `To use its data, run a job: ${jobExample(name)}. ` : "") +
        `To use an empty volume, choose another name or run: tepui volume create ${name} --owner YOUR_PRINCIPAL`,
    );
  }
}

/** A job mounts the volumes of its top-level group, which is the part of its name before the first dot. */
function jobExample(volume: string): string {
  const [name, group] = volume.split("/").reverse();
  return `tepui job run --name ${group === undefined ? "" : `/${group}/`}NAME -v ${name}:PATH`;
}
