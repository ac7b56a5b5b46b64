// The types of all that the log stores, from which fields.test.ts generates values.
import type { CachedBuild } from "../../../../src/frameworks/docker/build/cache.ts";
import type { Network } from "../../../../src/frameworks/docker/networks/model.ts";
import type { OwnedRecord } from "../../../../src/frameworks/docker/ports/model.ts";
import type { CONTAINER_RECORDS } from "../../../../src/frameworks/docker/records/containers.ts";
import type { SecretRecord } from "../../../../src/frameworks/docker/swarm/file-stores.ts";
import type { ServiceRecord } from "../../../../src/frameworks/docker/swarm/model.ts";
import type { Node } from "../../../../src/frameworks/docker/swarm/nodes.ts";
import type { VolumeRecord } from "../../../../src/frameworks/docker/volumes/model.ts";
import type { JOBS_RECORDS } from "../../../../src/frameworks/jobs/core/records.ts";
import type { CORE_RECORDS } from "../../../../src/frameworks/kubernetes/records/executors.ts";
import type { REGISTRY_RECORDS } from "../../../../src/frameworks/kubernetes/records/registry.ts";
import type { RecordType } from "../../../../src/frameworks/runtime/records/codec.ts";
import type { SERVICES_RECORDS } from "../../../../src/frameworks/services/store/records.ts";
import type { Event } from "../../../../src/state/events.ts";
import type { ClusterState } from "../../../../src/state/model.ts";

type ValueOf<Type> = Type extends RecordType<infer Value> ? Value : never;
type RecordOf<Types> = ValueOf<Types[keyof Types]>;

export interface StoredTypes {
  readonly cluster: Event | ClusterState;
  readonly marathon: RecordOf<typeof SERVICES_RECORDS>;
  readonly jobs: RecordOf<typeof JOBS_RECORDS>;
  readonly docker:
    | RecordOf<typeof CONTAINER_RECORDS>
    | CachedBuild
    | Network
    | OwnedRecord
    | SecretRecord
    | ServiceRecord
    | Node
    | VolumeRecord;
  readonly kubernetes: RecordOf<typeof CORE_RECORDS & typeof REGISTRY_RECORDS>;
}
