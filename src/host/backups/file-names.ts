// The names of scheduled backups: tepui-TIME-MEMBER-GROUP-SEQUENCE.backup. The directory is the schedule's only record.

/** A restore, a recovery and a wiped data directory all start a new Raft group, and therefore a new series. */
export interface Series {
  readonly member: string;
  readonly groupId: string;
}

export interface BackupFile {
  readonly name: string;
  readonly wallMs: number;
  /** Orders a series, which the times do not after a clock step. */
  readonly sequence: number;
}

const NAME = /^tepui-(\d{8}T\d{6}Z)-(.+)-([0-9a-f]+)-(\d+)\.backup(\.[0-9a-f]+\.partial)?$/;

export function backupName({ member, groupId }: Series, wallMs: number, sequence: number): string {
  const time = new Date(wallMs).toISOString().replace(/[-:]|\.\d+/g, "");
  return `tepui-${time}-${encodeURIComponent(member)}-${groupId}-${sequence}.backup`;
}

/** Returns the complete backups of a series, oldest first. */
export function filesOfSeries(names: readonly string[], series: Series): readonly BackupFile[] {
  const files = names.flatMap((name) => {
    const [, time = "", member, groupId, sequence, partial] = NAME.exec(name) ?? [];
    if (member !== encodeURIComponent(series.member) || groupId !== series.groupId || partial) return [];
    const wallMs = Date.parse(time.replace(/(....)(..)(..)T(..)(..)/, "$1-$2-$3T$4:$5:"));
    return Number.isNaN(wallMs) ? [] : { name, wallMs, sequence: Number(sequence) };
  });
  return files.sort((a, b) => a.sequence - b.sequence);
}

/** Whether a crash during one of this master's backups left the file. */
export function isPartialOf(name: string, series: Series): boolean {
  const [, , member, groupId, , partial] = NAME.exec(name) ?? [];
  return partial !== undefined && member === encodeURIComponent(series.member) && groupId === series.groupId;
}
