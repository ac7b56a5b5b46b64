// The lists of what runs on the pool beside services and jobs, by their paths in the history API.

import type { Inflate } from "../../../explain/stores/store-records.ts";
import type { ClusterState } from "../../../state/model.ts";
import { type AnyRow, type ListQuery, paginate } from "../paginate.ts";
import { containerRows, imageRows, projectRows } from "./docker.ts";
import { clusterRows, podRows } from "./kubernetes.ts";
import { networkRows } from "./networks.ts";
import { preemptionRows } from "./preemptions.ts";
import { sparkRows } from "./spark.ts";
import { volumeRows } from "./volumes.ts";

export const POOL_VIEWS = {
  "docker-projects": paginated(projectRows),
  "docker-containers": paginated(containerRows),
  "kubernetes-clusters": paginated(clusterRows),
  "kubernetes-pods": paginated(podRows),
  "spark-applications": paginated(sparkRows),
  volumes: paginated(volumeRows),
  networks: paginated(networkRows),
  images: paginated(imageRows),
  preemptions: paginated(preemptionRows),
};

function paginated<Row extends AnyRow>(rows: (state: ClusterState, inflate: Inflate) => Iterable<Row>) {
  return (state: ClusterState, query: ListQuery, inflate: Inflate) => paginate(rows(state, inflate), query);
}
