// The Unix user that run_tasks is checked for.

interface DockerParameter {
  readonly key: string;
  readonly value: string;
}

/**
 * Docker's `user` parameter overrides the command's user on the agent, so it does here too. `0` and `root:staff` are root: a
 * rule that denies root must not depend on its spelling.
 */
export function taskUser(user: string, parameters: readonly DockerParameter[] = []): string {
  const effective = parameters.findLast(({ key }) => key.trim() === "user")?.value ?? user;
  const [name = ""] = effective.trim().split(":");
  return /^\+?0+$/.test(name) ? "root" : name;
}
