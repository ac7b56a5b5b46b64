// Wraps the master so that every submitted command records the principal that requested it.
import type { Principal } from "../../contract/auth/permissions.ts";
import type { Master } from "../../master/types.ts";
import type { Command } from "../../state/commands.ts";

export function withPrincipal(master: Master, principal: Principal | null): Master {
  if (principal === null) return master;
  const submit: Master["submit"] = (command: Command) =>
    master.submit({ ...command, askedBy: principal.name });
  return new Proxy(master, {
    get(target, name) {
      if (name === "submit") return submit;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
