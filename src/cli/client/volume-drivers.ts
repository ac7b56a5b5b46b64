// Checks the drivers of a workload's volumes before it is submitted, because its tasks would only wait.
import {
  driverProblem,
  isOnCeph,
  type VolumeListing,
  type VolumeRequest,
} from "../../contract/named-volumes.ts";
import { printNotice } from "../output/terminal.ts";
import { RejectedError } from "./http.ts";
import { callLeader, electionTarget } from "./masters.ts";

/**
 * @param requests of a service or a job, with their full names
 * @param waitingService a service that is not replaced while its agent is unreachable
 * @throws RejectedError
 */
export async function checkVolumeDrivers(
  masters: readonly string[],
  requests: readonly VolumeRequest[],
  waitingService?: string,
): Promise<void> {
  if (requests.length === 0) return;
  // A client may reach only the services.
  const listing = await callLeader(electionTarget(masters), "GET /tepui/v1/volumes").catch(() => undefined);
  if (listing === undefined) return;
  const { volumes = [], servicesOwners = [], rbd } = listing;
  const mountable = volumes.filter(({ namespace, owner }) => namespace ?? servicesOwners.includes(owner));
  for (const request of requests) {
    const volume = mountable.find(({ name }) => name === request.name);
    const problem = driverProblem(request, volume, rbd);
    if (problem !== null) throw new RejectedError(problem);
    if (waitingService !== undefined && isOnCeph(volume ?? {}) && !isOnCeph(request))
      printNotice(
        `Warning: volume ${request.name} is on Ceph, but ${waitingService} is not replaced if its agent fails. Add driver: rbd to the mount, or pass --volume-driver rbd`,
      );
  }
}

/** @throws RejectedError if the cluster has no Ceph pool for the driver */
export function requireDriver(name: string, driver: string | undefined, { rbd }: VolumeListing): void {
  const problem = driver === "rbd" ? driverProblem({ name, driver }, undefined, rbd) : null;
  if (problem !== null) throw new RejectedError(problem);
}
