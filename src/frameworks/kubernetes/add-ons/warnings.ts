// Admission policies that warn of an Ingress or an autoscaler that nothing will serve. They depend on the cluster's objects and
// not on its add-ons, because users may install controllers of their own.

import { validatingPolicy } from "../client/policies.ts";
import type { Manifest } from "../client/types.ts";
import type { AddOnName } from "../model.ts";

export interface Installed {
  readonly ingressClasses: readonly string[];
  readonly hasMetricsApi: boolean;
}

export function warningPolicies(
  cluster: string,
  { ingressClasses, hasMetricsApi }: Installed,
): readonly Manifest[] {
  const advice = (name: AddOnName) => `run: tepui kubernetes upgrade ${cluster} --add-on ${name}`;
  const classes = ingressClasses.toSorted();
  const ingress =
    classes.length === 0
      ? {
          expression: "false",
          message: `no ingress controller is installed, so nothing serves this Ingress; ${advice("traefik")}`,
        }
      : {
          expression: `!has(object.spec.ingressClassName) || object.spec.ingressClassName in ${JSON.stringify(classes)}`,
          message: `its IngressClass does not exist, so nothing serves this Ingress; use one of: ${classes.join(", ")}`,
        };
  const autoscaler = {
    expression: `${hasMetricsApi} || object.spec.metrics.all(each, !(each.type in ["Resource", "ContainerResource"]))`,
    message: `no metrics server is installed, so this autoscaler cannot measure CPU or memory; ${advice("metrics-server")}`,
  };
  return [
    ...warning("networking.k8s.io", "v1", "ingresses", ingress),
    ...warning("autoscaling", "v2", "horizontalpodautoscalers", autoscaler),
  ];
}

function warning(group: string, version: string, resource: string, validation: object): readonly Manifest[] {
  const rule = {
    apiGroups: [group],
    apiVersions: [version],
    operations: ["CREATE", "UPDATE"],
    resources: [resource],
  };
  const policy = { matchConstraints: { resourceRules: [rule] }, validations: [validation] };
  return validatingPolicy(`tepui-${resource}`, "Warn", policy);
}
