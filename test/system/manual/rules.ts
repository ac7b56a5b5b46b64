// Special handling for individual commands in the manual. A command without a rule runs as written, on both clusters,
// and must exit with 0. On the secured cluster it runs as the operator `kim`, who has a token and no certificate.

export type ClusterKind = "up" | "secured";

export interface Rule {
  readonly command: RegExp;
  /** Applies the rule to this cluster only. */
  readonly on?: ClusterKind;
  /** Why the command is not run. */
  readonly skip?: string;
  /** Shell code that creates the example's prerequisites. */
  readonly setup?: string;
  /** A value that readers fill in, and the test's value for it. */
  readonly fill?: readonly [RegExp, string];
  /** Extended regular expression that the output must match. */
  readonly prints?: string;
  /** For a command that does not exit on its own: stops it when its output matches. */
  readonly until?: string;
  /** Runs the block as an admin. */
  readonly admin?: true;
  /** The block removes or reserves a part of the cluster. Such blocks run after all others, in this order. */
  readonly last?: number;
}

const AGENT = "$(tepui agents list --json | grep -o '[0-9a-f-]*-S[0-9]*' | head -1)";
const WEB = "tepui service run --name web --image nginx:1.30 -p 80";
const NO_AUTHENTICATION = "`tepui up` has no authentication";

export const RULES: readonly Rule[] = [
  { command: /^npm ci /, skip: "installs from a registry, and `npm test` would run this test again" },
  {
    command: /^npm run build |^node squares\.ts/,
    skip: "needs the README's file; see tutorial.test.ts",
  },
  {
    command: /^(sudo -E tepui bundle|tepui why shop\/web) .*incident\.tepui/,
    skip: "post-mortem.test.ts runs it",
  },
  {
    command: /^tepui (ingress --http|service run .* --host) /,
    skip: "needs an ACME server; services/https/lifecycle.test.ts runs it with Pebble",
  },
  {
    command: /^tepui (apply shop\.yaml|app) /,
    skip: "needs the guide's file; application/shop.test.ts runs it",
  },
  { command: /^tepui leave /, skip: "stops the machine's agent; docker/leave.test.ts runs it" },
  { command: /^spark-submit /, skip: "downloads Spark; `npm run test:spark` runs it" },
  {
    command: /^tepui kubernetes |^helm |^kubectl /,
    skip: "needs Kubernetes; `npm run test:kubernetes` runs it",
  },
  {
    command: /^tepui docker |^docker |--allow (user-namespaces|docker-socket)/,
    skip: "needs Docker's clients; `npm run test:docker` runs it",
  },
  { command: /^tepui agents (gpus|\w+-gpu) /, skip: "needs GPUs; kubernetes/gpus.test.ts has stand-ins" },
  { command: /^tepui .* --gpus /, skip: "would wait for GPUs; scheduling/gangs.test.ts has stand-ins" },
  { command: /^tepui service run web .*--cpus 0\.1 -p 80$/, skip: "part of the Kubernetes example" },
  { command: /^tepui namespace create |^tepui tokens create .*--namespace/, admin: true, last: 1 },
  // An unused guarantee would keep the later examples from getting offers.
  { command: /^tepui namespace create shop /, fill: [/$/, " && tepui quota remove shop"] },
  { command: /^tepui tokens create (ci |.*--namespace)/, on: "up", skip: NO_AUTHENTICATION },
  { command: /^tepui (master|agent) [^#]*…/, skip: "a fragment of a server's command line" },
  { command: /^tepui rotate /, skip: "needs its files copied between the steps; rotation.test.ts runs it" },
  { command: /^tepui (store reencrypt|upgrade)/, admin: true },
  { command: /record\.json$/, skip: "needs a damaged record; docker/stored-records.test.ts repairs some" },
  // The registry has one tag, and a paused update would block the later examples.
  {
    command: / --canary 1$/,
    fill: [
      /--image .*/,
      "-e CANARY=1 --canary 1 && tepui service rollback web > /dev/null && tepui service update web --canary 0 > /dev/null",
    ],
  },
  // Earlier examples leave batch tasks that never end.
  { command: /^tepui agents drain .*--wait/, fill: [/--wait( 600)?/, "--wait 600 --max-grace 5"] },
  { command: /login --sso/, skip: "needs an identity provider and a browser; sign-in.test.ts has both" },
  { command: /^tepui (login|certificates|agents release) /, on: "up", skip: NO_AUTHENTICATION },
  { command: /^tepui members (add|remove) /, on: "up", skip: "needs a fourth machine" },

  { command: /tepui run -- echo hello/, prints: "^hello" },
  { command: /tepui why site\b/, prints: "Service /site" },
  { command: /tepui why shop(?![\w/])/, setup: "framework shop" },
  {
    command: /^tepui why shop\/(web|search)$/,
    fill: [/shop\/\w+/, "web"],
    setup: WEB,
    prints: "Service /web",
  },
  {
    command: /--upload \. --image python:3/,
    setup: "mkdir -p training; cd training; echo 'mkdir results; echo 42 > results/loss' > train.py",
    fill: [/python:3\.15 -- python/, "busybox -- sh"],
  },
  { command: /^tepui cp \$id:results/, fill: [/$/, " && cat results/loss"], prints: "^42" },
  {
    command: /^tepui whatif /,
    setup:
      "[ -e whatif-start ] || date +%T > whatif-start; for role in batch web eng; do framework in-$role $role; done",
  },
  { command: /NAME-OR-ID/, setup: "framework old", fill: [/NAME-OR-ID/, "'run old' --yes"] },
  { command: /tepui run -it /, fill: [/^/, "in_terminal 'echo $((6 * 7)); exit' "], prints: "42" },
  { command: /\.\/server$/, fill: [/\.\/server/, "'echo ok > health; busybox httpd -f -p 18080 & sleep 1'"] },
  { command: /service logs -f web/, until: "==> web" },
  { command: /tepui ingress --everywhere/, admin: true },
  { command: /ANY-AGENT/, fill: [/ANY-AGENT/, "--retry 20 --retry-all-errors --retry-delay 1 localhost"] },
  { command: /:9080/, on: "secured", fill: [/ localhost/, " 10.0.0.3"] },
  { command: /^curl .*:9080/, prints: "Welcome to nginx" },
  { command: /job logs nightly/, setup: "tepui job run --name nightly -- 'echo saved'", prints: "saved" },
  { command: /^dig /, setup: WEB, prints: "^_?web.*IN\\s+(A|SRV)\\s+[0-9]" },
  { command: /^dig /, on: "up", fill: [/@10\.0\.0\.1/, "@127.0.0.1 -p 5053"] },
  { command: /\?watch/, until: '"kind"' },
  { command: /AGENT-ID/, fill: [/AGENT-ID/, AGENT] },
  { command: /--at \d\d:\d\d/, fill: [/--at \d\d:\d\d/, "--at $(sleep 1; date +%T)"] },
  { command: /--from \d\d:\d\d/, fill: [/--from \d\d:\d\d/, "--from $(cat whatif-start)"] },
  { command: /at=\d{4}-/, fill: [/at=[\dT:-]+Z/, "at='$(date -u +%FT%TZ)'"], prints: "TASK_RUNNING" },
  { command: /^tepui debug .*--ui/, until: "Press Ctrl-C" },
  { command: /^prometheus /, until: "ready to receive web requests" },
  { command: /completion fish/, setup: "mkdir -p ~/.config/fish/completions" },
  { command: /^tepui (tokens|certificates|members) /, admin: true },
  { command: /^tepui log export /, setup: "mkdir -p backup", fill: [/\/backup/, "backup"] },
  {
    command: /^tepui restore /,
    fill: [/\/backup\/\S+ --config \S+/, "backup/tepui-* --data-dir restored --member m1=h:5052,h:5050"],
  },
  {
    command: /^systemctl (stop|start) tepui-|^mv \/var\/lib\/tepui\/master /,
    skip: "replaces the masters; replication/restore.test.ts does that",
  },
  { command: /^tepui agents \S+ host-7/, fill: [/host-7/, '"$(hostname_or_id host-2)"'], last: 1 },
  { command: /^tepui certificates revoke /, last: 2 },
  { command: /^tepui members add m4 /, last: 3 },
];
