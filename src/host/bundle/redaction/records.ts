// The allow-lists of the built-in frameworks' records.
import { DOCKER_RECORDS } from "../../../frameworks/docker/records/layout.ts";
import { JOBS_RECORDS } from "../../../frameworks/jobs/core/records.ts";
import { CORE_RECORDS } from "../../../frameworks/kubernetes/records/executors.ts";
import { REGISTRY_RECORDS } from "../../../frameworks/kubernetes/records/registry.ts";
import { FAULTS } from "../../../frameworks/runtime/faults.ts";
import { HOLDER } from "../../../frameworks/runtime/lease.ts";
import { type RecordType, type RecordTypes, recordType } from "../../../frameworks/runtime/records/codec.ts";
import { RUNTIME_RECORDS } from "../../../frameworks/runtime/records/runtime-records.ts";
import { number } from "../../../frameworks/runtime/records/schemas.ts";
import { SERVICES_RECORDS } from "../../../frameworks/services/store/records.ts";
import {
  builtInKindOf,
  holdsKubernetesObjects,
  KUBERNETES_STORE,
} from "../../../kernel/built-in/frameworks.ts";
import { endFields } from "../../../kernel/declarations/launch-failure.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { definition } from "./definitions.ts";
import { allow, byKey, dictionary, hidden, kept, type Rule, text } from "./rules.ts";
import { assignment, labels, skips, statusMessage, volumeOptionRule } from "./values.ts";

/** By the kind of record. */
export type Layout = ReadonlyMap<string, { readonly type: RecordType<unknown>; readonly rule: Rule }>;

const names = dictionary(kept);
const hiddenValues = dictionary(hidden);

const JOB_MESSAGE_PREFIX =
  /^(?:\d+ of \d+ tasks failed; )?(?:task \d+: )?(?:the task exceeded its time limit of [\d.]+ s$)?/;

/** Keeps the jobs framework's own words, which precede or replace the message of a status. */
const jobMessage = text((message, hide, parent) => {
  const [prefix = ""] = JOB_MESSAGE_PREFIX.exec(message) ?? [];
  return `${prefix}${statusMessage(message.slice(prefix.length), hide, parent)}`;
});

/** Earlier releases recorded how a task ended only in its message. */
function withEndCodes(rule: Rule): Rule {
  return (value, hide, parent) =>
    rule(
      isObject(value) && typeof value.message === "string" ? { ...value, ...endFields(value) } : value,
      hide,
      parent,
    );
}

const runtime = allow(
  "id address ports hostNames state kind owner owners agentId last setAside unreadable name",
);

const instanceTask = allow(
  "id state containerId ipAddresses ipAddress protocol health checks cause kill killCause launchFailure",
  {
    message: statusMessage,
  },
);

const services = allow(
  `id kind specId specVersion version deletedAt removedSince lastConfigChangeAt createdBy imagePolicy dependencies
  lastDeployment condition goal outcome volumeRole member notice restarts taskId state cause launchFailure steps action policy lower
  nextVersion releaseTaskId dataHost application copyOf jobs role removedJobs deployment deploymentId expiry names
  place agentId agentName host address region zone attributes name text volumes persistenceId containerPath killCause streak hosts`,
  {
    definition,
    skips,
    digests: names,
    secretVersions: names,
    fallbacks: names,
    services: names,
    before: names,
    after: names,
    held: dictionary(hiddenValues),
    canaries: dictionary(allow("stableVersion")),
    ended: names,
    releases: names,
    tasks: dictionary(withEndCodes(instanceTask)),
    decisions: allow("reason"),
    message: statusMessage,
  },
);

const jobs = allow(
  `id jobId dependencies ownDeadlines met metRuns createdBy definedBy replaces after hold by
  cause kind scheduleId stopping end outcome kill killCause
  schedules timezone concurrencyPolicy missedRuns cron cronText interval phase state agentId agentName host launchFailure imageDigest
  pinnedImage name digest`,
  { labels, skips, run: definition, work: definition, message: jobMessage },
);

/** Docker's own structures, which may have any other field. */
export const dockerConfig: Rule = allow(
  `Name Type Image User Mode Source Target Destination Propagation Driver Protocol Condition Order FailureAction PublishMode
  NetworkMode Networks Aliases Links IPAMConfig IPv4Address EndpointSpec Ports DNSConfig
  RestartPolicy Healthcheck LogConfig LogDriver Ulimits Devices DeviceRequests Privileges Seccomp
  Mounts BindOptions VolumeOptions TmpfsOptions DriverConfig Secrets Configs File SecretID SecretName ConfigID ConfigName
  TaskTemplate ContainerSpec Resources Limits Reservations Placement Constraints UpdateConfig RollbackConfig
  Replicated Global ReplicatedJob GlobalJob`,
  {
    Env: assignment,
    Labels: labels,
    ExposedPorts: hiddenValues,
    PortBindings: dictionary(allow("HostIp HostPort")),
    options: allow("subpath upload driver", {
      driverOptions: byKey(volumeOptionRule),
      content: hiddenValues,
    }),
  },
);

const docker = allow(
  `id name namespace owner createdBy appId definition image imageId imageReference agentIds networkContainerId
  status goal health log task phase stop cause runs taskId frameworkId containerId layer layerAgentId
  home formerHome agentId agentName hostname address agentAddress ipAddress ports protocol hostIp backends
  endpoints networkId taskNetwork links subnet cidr gateway range ipam Subnet IPRange Gateway driver scope
  previous replaced update uploads copies reason origins user project`,
  {
    labels,
    skips,
    config: dockerConfig,
    hostConfig: dockerConfig,
    mounts: dockerConfig,
    settings: dockerConfig,
    spec: dockerConfig,
    attributes: names,
    options: byKey(volumeOptionRule),
  },
);

const kubernetes = allow(
  `id kind name role createdBy spec deletion programs etcd serviceRange nodePortRange pauseImage killCause
  addOns metrics-server traefik image valid store pendingPods listed volumes agentId hostname goal apiServer`,
  { labels, skips, downloads: dictionary(hiddenValues), info: allow("executor_id value") },
);

function layout(types: RecordTypes, rule: Rule): Layout {
  const shared = { ...RUNTIME_RECORDS, runtime: FAULTS, lease: HOLDER, "clock-offset": recordType(number) };
  return new Map([
    ...Object.entries<RecordType<unknown>>(shared).map(
      ([kind, type]) => [kind, { type, rule: runtime }] as const,
    ),
    ...Object.entries(types).map(([kind, type]) => [kind, { type, rule }] as const),
  ]);
}

const REGISTRY = layout(REGISTRY_RECORDS, kubernetes);
const LAYOUTS = {
  services: layout(SERVICES_RECORDS, withEndCodes(services)),
  jobs: layout(JOBS_RECORDS, withEndCodes(jobs)),
  docker: layout(DOCKER_RECORDS, docker),
  kubernetes: layout(CORE_RECORDS, kubernetes),
};

/** Undefined for the stores of other frameworks, and for Kubernetes' objects. */
export function layoutOf(name: string): Layout | undefined {
  if (name === KUBERNETES_STORE) return REGISTRY;
  const kind = builtInKindOf({ name });
  return kind === undefined || holdsKubernetesObjects({ name }) ? undefined : LAYOUTS[kind];
}
