// The `--roles` allowlist restricts frameworks, weights and quotas.
import { describe, expect, it } from "vitest";
import { collectRoles } from "../../../../src/api/operator/roles.ts";
import { asId, type RoleName } from "../../../../src/kernel/ids.ts";
import { ReadView } from "../../../../src/state/checkpoint/read-view.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { Cluster, frameworkSpec } from "../support/cluster.ts";

/** Returns the rejection, or null if the command was accepted. */
function rejection(cluster: Cluster, command: Command): string | null {
  const events = cluster.state.eventCount;
  const { decision } = cluster.try(command);
  if (decision.kind !== "rejected") return null;
  expect(cluster.state.eventCount).toBe(events);
  return `${decision.rejection.code}: ${decision.rejection.message}`;
}

function subscribe(cluster: Cluster, roles: readonly string[]): Command {
  const spec = frameworkSpec({ roles: roles.map((role) => asId<RoleName>(role)) });
  return { kind: "subscribe", frameworkId: null, spec, suppressedRoles: [], streamId: cluster.newStream() };
}

function clusterWithRoles(...roles: readonly string[]): Cluster {
  const cluster = new Cluster();
  cluster.setPolicy({ listedRoles: new Set(roles) });
  return cluster;
}

function runToCompletion<Value>(steps: Generator<void, Value>): Value {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

const NO_QUOTA = { guarantees: [], limits: [] };

describe("a list of roles", () => {
  it("admits frameworks in its roles and *, but not in other roles, including ancestors and descendants", () => {
    const cluster = clusterWithRoles("dev", "eng/ads");
    for (const roles of [["dev"], ["*"], ["eng/ads", "dev"]]) {
      expect(rejection(cluster, subscribe(cluster, roles))).toBeNull();
    }
    for (const role of ["ops", "eng", "dev/web"]) {
      expect(rejection(cluster, subscribe(cluster, ["dev", role]))).toBe(
        `subscription-invalid: Roles { ${role} } are not in the masters' --roles`,
      );
    }
  });

  it("prevents updating to an unlisted role and resubscribing in a removed one", () => {
    const cluster = clusterWithRoles("dev", "web");
    const frameworkId = cluster.subscribe({ roles: [asId("dev")] });
    const spec = frameworkSpec({ roles: [asId("ops")] });
    expect(
      rejection(cluster, { kind: "update-framework", frameworkId, spec, suppressedRoles: [] }),
    ).toContain("Roles { ops } are not in the masters' --roles");
    cluster.setPolicy({ listedRoles: new Set(["web"]) });
    expect(cluster.framework(frameworkId).spec.roles).toEqual(["dev"]);
    const again = { ...subscribe(cluster, ["dev"]), frameworkId } as Command;
    expect(rejection(cluster, again)).toContain("Roles { dev }");
  });

  it("rejects weights and quotas for unlisted roles", () => {
    const cluster = clusterWithRoles("dev");
    const weights = (role: string): Command => ({
      kind: "update-weights",
      weights: [{ role: asId(role), weightMillis: 2_000 }],
    });
    const quotas = (role: string): Command => ({
      kind: "update-quotas",
      quotas: [{ role: asId(role), quota: NO_QUOTA }],
      force: true,
    });
    const legacy = (role: string): Command => ({
      kind: "set-quota",
      role: asId(role),
      guarantees: [],
      force: true,
    });
    expect(rejection(cluster, weights("ops"))).toBe("weights-refused: Unknown role 'ops'");
    for (const command of [quotas, legacy]) {
      expect(rejection(cluster, command("ops"))).toBe("quota-refused: Unknown role 'ops'");
    }
    for (const command of [weights, quotas]) expect(rejection(cluster, command("dev"))).toBeNull();
  });

  it("is included in the known roles; without a list, every role is allowed", () => {
    expect(
      runToCompletion(collectRoles(new ReadView(clusterWithRoles("dev", "eng/ads").state))).map(
        ({ name }) => name,
      ),
    ).toEqual(["dev", "eng", "eng/ads"]);
    const cluster = new Cluster();
    expect(rejection(cluster, subscribe(cluster, ["anything"]))).toBeNull();
  });
});
