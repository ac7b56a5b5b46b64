// Decodes a ServiceSpec, fills in its defaults, and replaces the names of networks with their ids.
import type { Warn } from "../../containers/request/decode.ts";
import type { Engine } from "../../engine.ts";
import { invalid } from "../../http/errors.ts";
import { qualifiedName } from "../../images/names.ts";
import { SERVICE_NAME_LENGTH } from "../limits.ts";
import { SERVICE_SPEC } from "./fields.ts";
import { completeMode, isJob } from "./mode.ts";
import type { NetworkAttachment, PortConfig, ServiceSpec } from "./types.ts";

type Decoded = Partial<ServiceSpec> & { readonly Networks?: readonly NetworkAttachment[] };

interface Context {
  readonly networks: Engine["networks"];
  readonly namespace: string;
  readonly defaultName: string;
  readonly warn: Warn;
}

export async function parseSpec(body: unknown, context: Context): Promise<ServiceSpec> {
  const { Networks: legacyNetworks, ...spec } = SERVICE_SPEC.decode(body, "", context.warn) as Decoded;
  const { Name = context.defaultName, Labels = {}, TaskTemplate, Mode = {}, EndpointSpec = {} } = spec;
  if (!/^[a-z0-9]([\w-]*[a-z0-9])?$/i.test(Name) || Name.length > SERVICE_NAME_LENGTH)
    throw invalid(`name must be valid as a DNS name component of ${SERVICE_NAME_LENGTH} characters or fewer`);
  if (TaskTemplate?.ContainerSpec?.Image === undefined)
    throw invalid("TaskTemplate.ContainerSpec.Image: image reference must be provided");
  qualifiedName(TaskTemplate.ContainerSpec.Image);
  if (isJob({ Mode }) && spec.UpdateConfig !== undefined) throw invalid("Jobs may not have an update config");
  const attachments = TaskTemplate.Networks ?? legacyNetworks ?? [];
  const Networks = await Promise.all(attachments.map((each) => withNetworkId(each, context)));
  const { Mode: endpointMode = "vip", Ports } = EndpointSpec;
  return {
    ...spec,
    Name,
    Labels,
    // Clients expect these objects to exist.
    TaskTemplate: { Resources: {}, Placement: {}, ForceUpdate: 0, ...TaskTemplate, Networks },
    Mode: completeMode(Mode),
    EndpointSpec: { Mode: endpointMode, ...(Ports === undefined ? {} : { Ports: Ports.map(completePort) }) },
  };
}

async function withNetworkId(attachment: NetworkAttachment, { networks, namespace, warn }: Context) {
  const { id, name, warnings = [] } = await networks.find(namespace, attachment.Target ?? "");
  for (const warning of warnings) warn(`network ${name}: ${warning}`);
  return { ...attachment, Target: id };
}

function completePort(port: PortConfig): PortConfig {
  if (port.TargetPort === undefined) throw invalid("EndpointSpec.Ports: every port needs a TargetPort");
  return { Protocol: "tcp", PublishMode: "ingress", ...port };
}
