// The allow-list of the Mesos messages in the log. Decoding drops the fields that the schema lacks.
import { decodeProtobuf, encodeProtobuf } from "../../../contract/codec/codec.ts";
import type { FieldDescriptor, MessageDescriptor } from "../../../contract/codec/schema.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { TaskStatus } from "../../../contract/types.ts";
import { endFields, LAUNCH_FAILURE_LABEL, withEnd } from "../../../kernel/declarations/launch-failure.ts";
import { isDeepEqual } from "../../../kernel/deep-equal.ts";
import { toEncodedMessage } from "../../../kernel/encoded-message.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { byKey, dictionary, each, hidden, kept, pairs, type Rule, table } from "./rules.ts";
import { secretReference } from "./stores.ts";
import { absolutePath, dockerParameters, labelRule, statusMessage, uri, volumeOptionRule } from "./values.ts";

const unchanged: Rule = (value) => value;

const listed = table(
  `AgentID.value FrameworkID.value TaskID.value ExecutorID.value ContainerID.value TaskInfo.name
  AgentInfo.hostname Attribute.name ValueText.value ValueSet.item
  DomainInfoFaultDomainZoneInfo.name DomainInfoFaultDomainRegionInfo.name
  FrameworkInfo.name FrameworkInfo.user FrameworkInfo.role FrameworkInfo.roles FrameworkInfo.hostname FrameworkInfo.principal
  CommandInfo.user EnvironmentVariable.name HealthCheckHTTPCheckInfo.scheme
  ImageDocker.name ImageAppc.name ContainerInfoDockerInfo.image ContainerInfoDockerInfo.volume_driver
  Volume.container_path Volume.host_path VolumeSourceHostPath.path VolumeSourceSandboxPath.path
  VolumeSourceDockerVolume.driver VolumeSourceDockerVolume.name
  NetworkInfo.name NetworkInfoIPAddress.ip_address NetworkInfoPortMapping.protocol
  ContainerInfoDockerInfoPortMapping.protocol DiscoveryInfo.name Port.name Port.protocol
  SeccompInfo.profile_name RunOptions.seccomp_profile RunOptions.cap_add RunOptions.cap_drop RunOptions.groups
  RunOptions.cdi_devices RunOptionsDevice.source RunOptionsDevice.target RunOptionsDevice.access RunOptionsUlimit.name
  RunOptionsHost.address RunOptionsMount.source RunOptionsMount.target RunOptionsMount.tmpfs_options`,
  {
    "Labels.labels": pairs(labelRule),
    "Parameters.parameter": pairs(volumeOptionRule),
    "ContainerInfoDockerInfo.parameters": dockerParameters,
    "RunOptions.sysctls": pairs(() => hidden),
    "RunOptions.working_dir": absolutePath,
    "CheckInfoHttp.path": absolutePath,
    "HealthCheckHTTPCheckInfo.path": absolutePath,
    "CommandInfoURI.value": uri,
    "Secret.reference": secretReference,
    "TaskStatus.message": statusMessage,
    "TaskStatus.uuid": unchanged,
  },
);

function messageRule(message: MessageDescriptor): Rule {
  // The metadata of a resource is its identity in the allocator.
  if (message === messageTypes.Resource) return unchanged;
  // Filled on demand, because messages are recursive.
  const rules = new Map<string, Rule>();
  return byKey((name) => {
    const field = message.byName.get(name);
    if (field !== undefined && !rules.has(name)) rules.set(name, fieldRule(message, field));
    return rules.get(name) ?? hidden;
  });
}

function fieldRule(message: MessageDescriptor, { name, type, label }: FieldDescriptor): Rule {
  const rule = listed(`${message.name}.${name}`);
  if (rule !== hidden || type.kind === "scalar") return rule;
  if (type.kind === "enum") return kept;
  return label === "map" ? dictionary(messageRule(type.message)) : messageRule(type.message);
}

/** Keeps the form of a stored message: an object, protobuf bytes, or a string of those bytes. */
function stored(type: MessageDescriptor, rule: Rule = messageRule(type)): Rule {
  return each((value, hide, parent) => {
    const bytes = typeof value === "string" ? Buffer.from(value, "latin1") : value;
    if (!(bytes instanceof Uint8Array)) return rule(value, hide, parent);
    const decoded = decodeProtobuf<unknown>(type, bytes);
    const redacted = decoded.ok
      ? encodeProtobuf<unknown>(type, rule(decoded.value, hide, parent))
      : new TextEncoder().encode(hide(bytes));
    return typeof value === "string" ? toEncodedMessage(redacted) : redacted;
  });
}

/** Earlier releases reported how a task ended only in the message, so the codes move to labels. */
function withEndCodes(status: TaskStatus): TaskStatus {
  const end = endFields(status);
  if (isDeepEqual(end, endFields({ ...status, message: "" }))) return status;
  if (end.launchFailure === undefined) return withEnd(status, { ...end, cause: end.cause ?? "exited" });
  const label = { key: LAUNCH_FAILURE_LABEL, value: end.launchFailure };
  return { ...status, labels: { labels: [...(status.labels?.labels ?? []), label] } };
}

const statusFields = messageRule(messageTypes.TaskStatus);

export const taskStatus: Rule = stored(messageTypes.TaskStatus, (status, hide, parent) =>
  statusFields(withEndCodes(status as TaskStatus), hide, parent),
);

const agentInfo = stored(messageTypes.AgentInfo);
const frameworkInfo = stored(messageTypes.FrameworkInfo);
const taskInfo = stored(messageTypes.TaskInfo);
const executorInfo = stored(messageTypes.ExecutorInfo);

/** The `wire` field of a status, an agent, a framework, a task or an executor. */
export const wire: Rule = (value, hide, parent) => {
  if ("uuid" in parent) return taskStatus(value, hide, parent);
  if ("hostname" in parent) return agentInfo(value, hide, parent);
  if ("roles" in parent) return frameworkInfo(value, hide, parent);
  return (isObject(value) && "executor_id" in value ? executorInfo : taskInfo)(value, hide, parent);
};
