// The objects of Traefik, as the controller of the default IngressClass.
import { traefikEnvironment, traefikScript } from "../../shared/traefik-settings.ts";
import type { Manifest } from "../client/types.ts";
import { identityOf, NAMESPACE, READ, serviceOf, workloadOf } from "./workload.ts";

const NAME = "traefik";
/** Traefik's entry points, with their ports in the container. */
const PORTS = { web: 8000, websecure: 8443, ping: 8082 };
const OPTIONS = {
  ...Object.fromEntries(
    Object.entries(PORTS).map(([name, port]) => [`entryPoints.${name}.address`, `:${port}`]),
  ),
  // No Ingress gets a route on the entry point of the probes.
  "entryPoints.web.asDefault": "true",
  "entryPoints.websecure.asDefault": "true",
  "ping.entryPoint": "ping",
  "providers.kubernetesIngress.ingressEndpoint.publishedService": `${NAMESPACE}/${NAME}`,
  // An Ingress can then lead to a Tepui service, which cannot have port 80 itself.
  "providers.kubernetesIngress.allowExternalNameServices": "true",
};

export function traefik(image: string): readonly Manifest[] {
  return [
    ...identityOf(NAME, [
      { apiGroups: [""], resources: ["services", "secrets", "nodes"], verbs: READ },
      { apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"], verbs: READ },
      { apiGroups: ["networking.k8s.io"], resources: ["ingresses", "ingressclasses"], verbs: READ },
      { apiGroups: ["networking.k8s.io"], resources: ["ingresses/status"], verbs: ["update"] },
    ]),
    ...workloadOf(NAME, containerOf(image)),
    serviceOf(NAME, "LoadBalancer", [
      { name: "web", port: 80, targetPort: "web" },
      { name: "websecure", port: 443, targetPort: "websecure" },
    ]),
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "IngressClass",
      metadata: { name: NAME, annotations: { "ingressclass.kubernetes.io/is-default-class": "true" } },
      spec: { controller: "traefik.io/ingress-controller" },
    },
  ];
}

function containerOf(image: string): object {
  const httpGet = { path: "/ping", port: "ping" };
  return {
    image,
    command: ["sh", "-c", traefikScript()],
    env: Object.entries(traefikEnvironment(OPTIONS)).map(([name, value]) => ({ name, value })),
    ports: Object.entries(PORTS).map(([name, containerPort]) => ({ name, containerPort })),
    resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "1Gi" } },
    readinessProbe: { httpGet, periodSeconds: 2, timeoutSeconds: 5 },
    livenessProbe: { httpGet, timeoutSeconds: 5, failureThreshold: 6 },
    // kube-proxy sends new connections until it has learned that the pod is ending.
    lifecycle: { preStop: { sleep: { seconds: 5 } } },
  };
}
