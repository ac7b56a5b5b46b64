// `npm run test:kubernetes`: runs the tests in test/kubernetes, which need root. It first installs the programs that they need,
// from Debian and conda-forge. Arguments go to vitest.
import { ensureKubernetes, ensurePrograms, type Program } from "../test/support/programs.ts";
import { runVitest } from "./vitest.ts";

const PROGRAMS: readonly Program[] = [
  "containerd",
  "runc",
  "busybox",
  "docker-registry",
  "curl",
  "etcd",
  "ip",
  "nft",
  "conntrack",
  "iptables",
  "/usr/lib/cni/bridge",
  "/usr/bin/chromium",
];

await Promise.all([ensurePrograms(PROGRAMS), ensureKubernetes()]).catch((error: Error) => {
  process.stderr.write(`Cannot run the Kubernetes tests: ${error.message}\n`);
  process.exit(1);
});
runVitest(["kubernetes"], process.argv.slice(2));
