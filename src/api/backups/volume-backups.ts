// The parts of the leader that back up and restore volumes.

import { MAINTENANCE_SCHEDULE } from "../../state/backups/model.ts";
import type { BaseContext } from "../base-context.ts";
import type { SecretBox } from "../store/secrets.ts";
import { BackupAgents } from "./agents.ts";
import { BackupCatalog } from "./catalog.ts";
import { BackupScheduler } from "./scheduler.ts";
import { BackupSizes } from "./sizes.ts";

export interface VolumeBackupParts {
  readonly agents: BackupAgents;
  readonly catalog: BackupCatalog;
  readonly scheduler: BackupScheduler;
  readonly sizes: BackupSizes;
}

export function createVolumeBackups(
  context: BaseContext,
  secrets: SecretBox | null,
  schedule = MAINTENANCE_SCHEDULE,
): VolumeBackupParts {
  const agents = new BackupAgents(context);
  const sizes = new BackupSizes({ ...context, agents, secrets });
  const scheduler = new BackupScheduler({ ...context, agents, secrets, sizes, schedule });
  return { agents, catalog: new BackupCatalog(agents, context.random), scheduler, sizes };
}
