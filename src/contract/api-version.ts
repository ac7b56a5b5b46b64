// The Mesos version whose API masters and agents implement; clients use it to enable features. Tepui's own version is
// in `git_tag`.
import type { VersionInfo } from "./types.ts";

export const MESOS_VERSION = "1.11.0";

/** @param tepuiVersion such as `0.13.0+1a2b3c4d` */
export function toVersionInfo(tepuiVersion: string): VersionInfo {
  return { version: MESOS_VERSION, git_tag: `tepui-${tepuiVersion}` };
}
