// Generates /etc/hosts and /etc/resolv.conf for a container with extra hosts or DNS options. Other containers use the
// files of the host or of their network.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { overrideResolvConf, parseResolvConfLines } from "../../../networks/resolv-conf.ts";
import type { ContainerSpec } from "../../../runtime.ts";
import type { Session } from "../session.ts";
import { ensureFilesDir, type OciMount } from "./mounts.ts";

export async function etcFileMounts(
  session: Session,
  { id, linux = {}, joined, resolvConf = "/etc/resolv.conf" }: ContainerSpec,
): Promise<readonly OciMount[]> {
  const { hosts, dns } = linux;
  const texts = new Map<string, string>();
  const inherited = (path: string, onHost = path) =>
    readFile(joined?.files.find(({ target }) => target === path)?.source ?? onHost, "utf8");
  if (hosts !== undefined) {
    const text = await inherited("/etc/hosts").catch(() => "127.0.0.1 localhost\n");
    const lines = text.trimEnd().split("\n");
    // As in Docker, an extra host takes precedence over the container's own entry.
    const own = lines.at(-1)?.endsWith(`\t${joined?.hostname}`) ? lines.splice(-1) : [];
    texts.set("/etc/hosts", [...lines, ...hosts.map((entry) => entry.join("\t")), ...own, ""].join("\n"));
  }
  if (dns !== undefined) {
    const text = await inherited("/etc/resolv.conf", resolvConf).catch(() => "");
    texts.set("/etc/resolv.conf", overrideResolvConf(text, parseResolvConfLines(dns)));
  }
  // Like the files that they replace.
  const access = joined === undefined || linux.hasReadOnlyRoot === true ? "ro" : "rw";
  return await Promise.all(
    [...texts].map(async ([destination, text]) => {
      const source = join(await ensureFilesDir(session, id), destination.replaceAll("/", "-").slice(1));
      await writeFile(source, text, { mode: 0o644 });
      return { destination, type: "bind", source, options: ["rbind", access] };
    }),
  );
}
