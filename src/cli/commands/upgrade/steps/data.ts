// The upgrade steps that concern deletions, drains and backups.
import type { BackupRepositoryInfo } from "../../../../contract/backups/views.ts";
import type { ReleaseStep } from "../survey.ts";

export const DATA_STEPS: readonly ReleaseStep[] = [
  {
    since: 17,
    when: "before",
    text: "A drain will wait until jobs and other batch tasks have finished, and with any settings will wait rather than take a service below its minimum. In scripts that need a deadline, pass --wait SECONDS for batch tasks, or --max-grace for all tasks.",
    find: async ({ apps, jobs }) => (await apps()).length + (await jobs()).length > 0,
  },
  {
    since: 17,
    when: "before",
    text: "Add --yes in scripts to tepui namespace rm --purge, kubernetes delete --volumes and volume backups --rm all, and to the commands that delete the volumes of a group of services. They now ask first.",
    find: async ({ namespaces, kubernetes, repository }) =>
      (await namespaces()).length + (await kubernetes()).length > 0 || (await repository()) !== null,
  },
  {
    since: 17,
    when: "after",
    text: "After the finalization, volumes on Ceph or Btrfs that have no backup policy are backed up every hour, and other volumes without a schedule are listed as problems. Check that the repository has room, and run tepui volume backup NAME --every never for a volume that needs no backup, before the finalization and again after it.",
    find: async ({ repository, volumes }) => (await repository()) !== null && (await volumes()).length > 0,
  },
  {
    since: 17,
    when: "after",
    text: "The backup repository gets no backups of the masters, which will be listed as a problem. After the finalization, set it again with tepui volume repository: on S3 it then gets them, unless you pass --no-include-masters.",
    async find({ fromLeader }) {
      const info = await fromLeader<BackupRepositoryInfo>("/tepui/v1/backup-repository");
      return info?.location != null && !info.hasMasters && !info.exemptsMasters;
    },
  },
];
