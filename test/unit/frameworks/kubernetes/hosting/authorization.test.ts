// Who may view and administer a Kubernetes cluster.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { checkAdministration, mayView } from "../../../../../src/frameworks/kubernetes/api/authorization.ts";
import { memberOfShop, only, rightsWith } from "../../support/rights.ts";

const [SHARED, SHOPS] = [
  { name: "shop", role: "*" },
  { name: "k", role: "shop" },
];
const OPEN = { privileged: true, root: "all", plainProcesses: true, hostNetwork: true, hostMounts: ["/"] };

test("a cluster outside namespaces is visible only with the right to view everything", () => {
  const clients = [
    undefined,
    rightsWith(),
    memberOfShop("viewer"),
    rightsWith({ view: only("/"), change: only() }),
  ];
  expect(clients.map((rights) => mayView(SHARED, rights))).toEqual([true, true, false, false]);
  expect(clients.map((rights) => mayView(SHOPS, rights))).toEqual([true, true, true, false]);
});

test.each([
  [SHARED, undefined, undefined, undefined],
  [SHOPS, memberOfShop("developer"), OPEN, undefined],
  [SHARED, memberOfShop("admin"), OPEN, /^403 .*\(change_services \/\)/],
  [SHOPS, memberOfShop("viewer"), OPEN, /^403 .*\(change_services \/shop\/k\)/],
  [SHOPS, rightsWith({}, "root"), OPEN, /^403 not as root/],
  [SHOPS, undefined, undefined, /^422 Namespace 'shop' does not exist/],
  [SHOPS, undefined, { ...OPEN, unixUsers: [{}] }, /^403 .*Unix users, so it does not allow Kubernetes/],
  [
    SHOPS,
    undefined,
    DEFAULT_WORKLOAD_POLICY,
    /^403 The workload policy.* shop --allow privileged --allow root=all --allow plain-processes --allow host-network --allow host-mounts=\/$/,
  ],
])(
  "an administrator needs the path, root and a policy that allows everything: case %#",
  async (cluster, rights, policy, refusal) => {
    const rejection = await checkAdministration(cluster, rights, {
      policies: new Map([["shop", policy]]),
    } as never);
    expect(rejection && `${rejection.status} ${rejection.body.message}`).toEqual(
      refusal && expect.stringMatching(refusal),
    );
  },
);
