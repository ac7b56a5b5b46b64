// Which Services get their ports, and on which nodes.
import { expect, test } from "vitest";
import {
  hasOutcome,
  isManaged,
  type Service,
  statusPatch,
} from "../../../../../src/frameworks/kubernetes/load-balancers/objects.ts";
import {
  forbiddenPortOf,
  type Host,
  PortOwners,
  place,
} from "../../../../../src/frameworks/kubernetes/load-balancers/plan.ts";
import {
  LOAD_BALANCER_PORTS_DEFAULT,
  PUBLISHED_PORTS_DEFAULT,
  publishablePorts,
  refusalOf,
} from "../../../../../src/frameworks/shared/definitions/published-ports.ts";
import { containsPort } from "../../../../../src/placement/resources/ports.ts";

const HOSTS: readonly Host[] = [
  { name: "a", address: "10.0.0.1", taskPorts: [] },
  { name: "b", address: "10.0.0.2", taskPorts: [{ begin: 443, end: 443 }] },
];

/** Services are as old as their names are early in the alphabet. */
function service(name: string, port: number, spec: Service["spec"] = {}): Service {
  return {
    metadata: { namespace: "default", name, uid: name, resourceVersion: "7" },
    spec: { type: "LoadBalancer", ports: [{ protocol: "TCP", port }], ...spec },
  };
}

const placed = (each: Service, serving: readonly string[] = []) => place(each, HOSTS, () => new Set(serving));
const opened = (each: Service): Service => ({ ...statusPatch(each, placed(each), 0), ...each });

test("an older Service does not take an open port, and TCP and UDP have separate owners", () => {
  const udp = service("c", 80, { ports: [{ protocol: "UDP", port: 80 }] });
  const owners = new PortOwners([udp, opened(service("b", 80)), service("a", 80)]);
  expect(owners.inOrder.map((each) => owners.conflictOf(each))).toEqual([
    "port 80/TCP is already in use by the Service default/b; choose another",
    undefined,
    undefined,
  ]);
});

test.each([
  [22, "TCP", "allows only 80,443,1024-65535"],
  [6000, "TCP", "Tepui itself uses this port"],
  [4789, "UDP", "Tepui itself uses this port"],
  [30_500, "TCP", "NodePort range"],
  [31_500, "TCP", "to their tasks"],
  [80, "SCTP", "only TCP and UDP"],
])("port %i/%s is refused", (port, protocol, message) => {
  const rules = {
    allowed: LOAD_BALANCER_PORTS_DEFAULT,
    own: [6000],
    nodePorts: [{ begin: 30_000, end: 30_999 }],
  };
  expect(forbiddenPortOf(service("a", 0, { ports: [{ protocol, port }] }), rules)).toContain(message);
});

test("the publishable ranges agree with the refusals", () => {
  const ranges = publishablePorts(PUBLISHED_PORTS_DEFAULT, [0, 443, 6000]);
  const differs = (port: number) =>
    containsPort(ranges, port) !== (refusalOf(port, PUBLISHED_PORTS_DEFAULT, [0, 443, 6000]) === null);
  expect(Array.from({ length: 65_536 }, (_, port) => port).filter(differs)).toEqual([]);
});

test("a node is left out if a task has the port, or if the Service asks for other nodes", () => {
  expect(placed(service("a", 80))).toMatchObject({ type: "Normal", addresses: ["10.0.0.1", "10.0.0.2"] });
  expect(placed(service("a", 443))).toMatchObject({ reason: "HostPortInUse", addresses: ["10.0.0.1"] });
  expect(placed(service("a", 80, { externalTrafficPolicy: "Local" }), ["b"]).addresses).toEqual(["10.0.0.2"]);
  expect(placed(service("a", 80, { loadBalancerIP: "10.0.0.2" })).addresses).toEqual(["10.0.0.2"]);
  expect(placed(service("a", 80, { loadBalancerIP: "192.0.2.1" }))).toMatchObject({
    type: "Warning",
    addresses: [],
  });
});

test("a status is written once, and another controller's Services are left alone", () => {
  const own = opened(service("a", 80));
  expect([hasOutcome(own, placed(own)), isManaged(own)]).toEqual([true, true]);
  expect(isManaged(service("a", 80, { loadBalancerClass: "example.com/other" }))).toBe(false);
  expect(isManaged({ ...own, status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } } })).toBe(false);
});
