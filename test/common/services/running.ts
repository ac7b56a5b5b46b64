// Services for the tests of drains and moves.

import type { User } from "../cluster/user.ts";

export function sleeper(name: string, cpus: number, fields: object = {}) {
  return { id: `/shop/${name}`, cmd: "sleep 9000", cpus, mem: 32, ...fields };
}

export async function runningTasks(user: User, name: string): Promise<{ id: string; host: string }[]> {
  const { tasks } = JSON.parse(await user.get(`/v2/apps/shop/${name}/tasks`));
  return tasks.flatMap(({ id, host, state }: Record<string, string>) =>
    state === "TASK_RUNNING" ? { id, host } : [],
  );
}
