// What the masters derive for the namespaces' limits: their usage, and who holds a published port.
import { expect } from "vitest";
import type { Cluster } from "../cluster.ts";
import { DATABASE_PORT } from "./services.ts";
import type { Workload } from "./workload.ts";

export function limits({ asAdmin, shop, bank }: Cluster): Workload {
  return {
    name: "limits",
    instances: {},
    // What doctor advises after an upgrade.
    deploy: () => asAdmin("for team in shop bank; do tepui namespace update $team --max defaults; done"),
    async check(witnesses) {
      const { used } = JSON.parse(await shop.run("tepui namespace show shop --json"));
      expect(used.tasks).toBe(witnesses.filter(({ name }) => name.startsWith("shop/")).length);
      const claim = `tepui service run rival --dry-run --image busybox -p ${DATABASE_PORT}:80`;
      expect((await bank.shell(claim)).stderr).toContain(`port ${DATABASE_PORT} is already in use`);
    },
  };
}
