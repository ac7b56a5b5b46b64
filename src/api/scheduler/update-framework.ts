// Validates UPDATE_FRAMEWORK as Mesos does and builds its command. `decide` checks that immutable fields are unchanged.
import type { RegexLimits } from "../../allocator/index.ts";
import type { SchedulerCallUpdateFramework } from "../../contract/types.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { UpdateFramework } from "../../state/commands.ts";
import { constraintsFromWire } from "../convert/constraints.ts";
import { frameworkSpec, validateFrameworkInfo, validateSuppressedRoles } from "../convert/frameworks.ts";

/** The error is the body of a 400 response. */
export function updateCommand(
  update: SchedulerCallUpdateFramework,
  frameworkId: FrameworkId,
  limits: RegexLimits,
): Result<UpdateFramework, string> {
  const { framework_info, suppressed_roles = [] } = update;
  const infoError = validateFrameworkInfo(framework_info);
  if (infoError !== null) return err(`'FrameworkInfo' is not valid: ${infoError}`);
  const constraints = constraintsFromWire(update.offer_constraints, limits);
  if (!constraints.ok) return invalidCall(constraints.error);
  const suppressed = validateSuppressedRoles(suppressed_roles, framework_info);
  if (suppressed !== null) return invalidCall(suppressed);
  return ok({
    kind: "update-framework",
    frameworkId,
    spec: frameworkSpec(framework_info),
    suppressedRoles: suppressed_roles.map((role) => asId(role)),
    ...(constraints.value === undefined ? {} : { offerConstraints: constraints.value }),
  });
}

function invalidCall(error: string): Result<never, string> {
  return err(`'UpdateFramework' call is not valid: ${error}`);
}
