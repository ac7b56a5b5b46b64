// The allow-list of the definitions of apps, pods and jobs.
import { allow, byKey, dictionary, hidden, kept, type Rule, text, unlessText } from "./rules.ts";
import { absolutePath, dockerParameters, labels, redactConfigKey, uri, volumeOptionRule } from "./values.ts";

const variables = dictionary(unlessText(allow("secret")));

const csiOptions = allow("pluginName capability accessMode accessType fsType");
const driverOptions = byKey(volumeOptionRule);

const volumes = allow(
  "name containerPath hostPath host subpath mode secret persistent type profileName constraints external provider driver",
  {
    driverOptions,
    options: (value, hide, parent) =>
      (parent.provider === "csi" ? csiOptions : driverOptions)(value, hide, parent),
  },
);

const configs = allow("containerPath encoding mode", {
  contentKey: text(redactConfigKey),
  content: text((value, hide, { encoding }) => (encoding === "base64" ? btoa(hide(value)) : hide(value))),
});

export const definition: Rule = allow(
  `id name kind type role user dependencies version versionInfo lastScalingAt lastConfigChangeAt
  resources executorResources resourceLimits cpus mem acceptedResourceRoles placement colocateBy
  scaling autoscaling scheduling backoff upgrade upgradeStrategy killSelection unreachableStrategy residency taskLostBehavior
  restart policy lifecycle ulimits
  container containers docker ucr image linuxInfo seccomp profileName ipcInfo mode volumeMounts mountPath fetch artifacts
  network networks networkName networkNames ipAddress discovery ports portDefinitions portMappings endpoints protocol
  check healthCheck healthChecks readinessChecks http tcp exec endpoint portName scheme ipProtocol`,
  {
    labels,
    volumes,
    configs,
    env: variables,
    environment: variables,
    secrets: dictionary(allow("source")),
    secretVersions: dictionary(kept),
    pullConfig: allow("secret"),
    constraints: allow("fieldName attribute operator value"),
    parameters: dockerParameters,
    command: dictionary(hidden),
    credential: dictionary(hidden),
    executor: (value, hide, parent) => (value === "//cmd" ? value : absolutePath(value, hide, parent)),
    path: absolutePath,
    uri,
    uris: uri,
  },
);
