// Warns of a change after which several instances write to one named volume, and asks first on a terminal.
import { instanceCountOf, upgradeStrategyOf } from "../../../frameworks/services/core/run-spec.ts";
import { exclusiveVolumesOf } from "../../../frameworks/services/definitions/mounted-volumes.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import { SHARING_HINT, secondWriterText } from "../../../frameworks/shared/definitions/one-writer.ts";
import { RejectedError } from "../../client/http.ts";
import type { Setting } from "../../flags/settings.ts";
import { promptLine } from "../../output/confirm.ts";
import { printNotice } from "../../output/terminal.ts";

export const yesSetting: Setting = {
  flags: "--yes",
  description: "do not ask before several instances write to one volume",
};

export interface WriterFlags {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

/** A script is only warned, because it cannot respond. @throws RejectedError if the user declines */
export async function confirmWriters(
  before: RunSpec | undefined,
  after: RunSpec,
  { yes, dryRun }: WriterFlags,
): Promise<void> {
  const { id, autoscaling } = after.definition;
  const [volume] = exclusiveVolumesOf(after.definition);
  if (volume === undefined) return;
  const count = instanceCountOf(after);
  if (autoscaling !== undefined && autoscaling.maxInstances > Math.max(1, count))
    printNotice(
      `Warning: ${id} is not scaled up automatically, because it writes to volume ${volume}. ${SHARING_HINT}`,
    );
  const wrote = before !== undefined && exclusiveVolumesOf(before.definition).includes(volume);
  const addsWriters = count > Math.max(1, wrote ? instanceCountOf(before) : 0);
  if (!addsWriters && !(overlaps(after) && !(wrote && overlaps(before)))) return;
  const writers = addsWriters
    ? `${count} instances of ${id}`
    : `with a maximumOverCapacity above 0, the old and the new instance of ${id}`;
  printNotice(`Warning: ${secondWriterText(writers, volume)}`);
  if (yes === true || dryRun === true || !process.stdin.isTTY || !process.stdout.isTTY) return;
  if (!/^y(es)?$/i.test(await promptLine("Continue? [y/N] ")))
    throw new RejectedError(`${id} was not changed`);
}

function overlaps(spec: RunSpec): boolean {
  return upgradeStrategyOf(spec).maximumOverCapacity > 0;
}
