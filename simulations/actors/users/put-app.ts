// Creates or replaces an app like `PUT /v2/apps/ID`, but with a typed result that the checkers can read.
import { changeIfReplaceable } from "../../../src/frameworks/services/api/guards/replacements.ts";
import { changeApp } from "../../../src/frameworks/services/definitions/index.ts";
import { DEFINITION_SETTINGS } from "../../../src/testkit/built-ins/local-api.ts";
import type { ServicesMachine } from "../../../src/testkit/built-ins/services-machine.ts";

const NO_HISTORY = { spec: () => undefined, desiredState: () => undefined };

/** @throws Error unless the machine's process is the active one */
export async function putApp(
  { services, ports }: ServicesMachine,
  id: string,
  definition: object,
  force: boolean,
) {
  if (services === undefined || ports === undefined) throw new Error("the process is not active");
  const options = { partial: false, create: true, force };
  const settings = { ...DEFINITION_SETTINGS, namespaces: ports.namespaces.current };
  const edit = changeApp(id, definition, options, NO_HISTORY, settings);
  return edit.ok
    ? await changeIfReplaceable({ services, clock: ports.clock }, edit.value.change, options)
    : edit;
}
