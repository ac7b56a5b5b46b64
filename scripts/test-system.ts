// `npm run test:system`: runs the tests in test/system. As root on Debian it first installs the programs that they need, unless
// TEPUI_TEST_NO_INSTALL=1; elsewhere it lists the missing ones. Arguments go to vitest: `npm run test:system -- web-ui`.
import { ensureDocker } from "../test/docker/programs.ts";
import { ensurePrograms, ensureTraefik } from "../test/support/programs.ts";
import { runVitest } from "./vitest.ts";

const PROGRAMS = [
  "containerd",
  "runc",
  "busybox",
  "docker-registry",
  "tinyproxy",
  "redis-server",
  "curl",
  "dig",
  "openssl",
  "ip",
  "nft",
  "conntrack",
  "iptables",
  "/usr/lib/cni/bridge",
  "bzip2",
  "xz",
  "systemd-analyze",
  "prometheus",
  "nginx",
  "pg_ctlcluster",
  "/usr/bin/chromium",
  "/usr/bin/chromium-headless-shell",
  "/usr/lib/python3/dist-packages/marathon",
  "mvn",
  "javac",
] as const;

if (process.env.TEPUI_TEST_NO_INSTALL !== "1") {
  await ensurePrograms(PROGRAMS)
    .then(() => ensureTraefik())
    .then(() => ensureDocker())
    .catch((error: Error) => {
      process.stderr.write(`Cannot run the system tests: ${error.message}\n`);
      process.exit(1);
    });
}
if (process.getuid?.() !== 0)
  process.stderr.write("Warning: not running as root. Tests that need root will fail.\n");
runVitest(["system*"], process.argv.slice(2));
