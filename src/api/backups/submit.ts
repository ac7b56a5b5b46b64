// Submits a command that may give the backup scheduler work.
import type { BackupCheckCommand, VolumeBackupCommand } from "../../state/backups/types.ts";
import { type ApiContext, replyToOutcome } from "../context.ts";
import type { PathRequest } from "../endpoints/request.ts";
import type { Reply } from "../http/reply.ts";

/** @param replyOf builds the response to a success from the state after the command */
export async function submit<Command extends VolumeBackupCommand | BackupCheckCommand, Json>(
  context: ApiContext,
  { target }: PathRequest,
  command: Command,
  replyOf: (context: ApiContext, command: Command) => Reply<Json>,
): Promise<Reply<Json>> {
  const outcome = await context.master.submit(command);
  context.volumeBackups.scheduler.scan();
  return await replyToOutcome(context, outcome, replyOf(context, command), target);
}
