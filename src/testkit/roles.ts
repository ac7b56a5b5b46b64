// Sets the quotas and weights of the `roles` option.
import { validateRole } from "../contract/role-names.ts";
import { asId, type RoleName } from "../kernel/ids.ts";
import type { Outcome } from "../master/types.ts";
import type { Command } from "../state/commands.ts";
import type { RoleSpec } from "./types.ts";
import type { ClusterWorld } from "./world.ts";

const POLL_INTERVAL_US = 10_000;

/** @throws Error if a role name or an amount is invalid */
export function roleCommands(roles: Readonly<Record<string, RoleSpec>>): readonly Command[] {
  const specs = Object.entries(roles).map(([name, spec]) => ({ ...spec, role: parseRole(name) }));
  const quotas = specs
    .filter(({ guarantees, limits }) => guarantees !== undefined || limits !== undefined)
    .map(({ role, guarantees = {}, limits = {} }) => ({
      role,
      quota: { guarantees: toAmounts(role, guarantees), limits: toAmounts(role, limits) },
    }));
  const weights = specs.flatMap(({ role, weight }) =>
    weight === undefined ? [] : [{ role, weightMillis: toMillis(weight, `the weight of role '${role}'`, 1) }],
  );
  return [
    ...(quotas.length === 0 ? [] : [{ kind: "update-quotas", quotas, force: false } as const]),
    ...(weights.length === 0 ? [] : [{ kind: "update-weights", weights } as const]),
  ];
}

/** @throws Error if the leader rejects a command */
export async function configureRoles(world: ClusterWorld, commands: readonly Command[]): Promise<void> {
  for (const command of commands) {
    const outcome = await submit(world, command);
    if (outcome.kind === "done") continue;
    const reason = outcome.kind === "rejected" ? outcome.rejection.message : outcome.kind;
    throw new Error(`the "roles" option was rejected: ${reason}`);
  }
}

export async function submit(world: ClusterWorld, command: Command): Promise<Outcome> {
  const master = world.leader()?.master;
  if (master == null) throw new Error("the simulated cluster has no leader");
  let outcome: Outcome | undefined;
  void master.submit(command).then((result) => {
    outcome = result;
  });
  while (outcome === undefined) await world.run(world.loop.now + POLL_INTERVAL_US);
  return outcome;
}

function parseRole(name: string): RoleName {
  const problem = validateRole(name);
  if (problem !== null) throw new Error(`the "roles" option has an invalid role: ${problem}`);
  return asId(name);
}

function toAmounts(role: RoleName, amounts: Readonly<Record<string, number>>): (readonly [string, number])[] {
  return Object.entries(amounts).map(([name, amount]) => [
    name,
    toMillis(amount, `'${name}' of role '${role}'`, 0),
  ]);
}

function toMillis(value: number, subject: string, millisMin: number): number {
  const millis = Math.round(value * 1_000);
  if (Number.isSafeInteger(millis) && millis >= millisMin) return millis;
  throw new Error(`${subject} must be a number of at least ${millisMin / 1_000}, not ${value}`);
}
