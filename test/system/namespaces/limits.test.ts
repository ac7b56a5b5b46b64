// The team shop exhausts one resource after the other on a secured cluster, while bank serves and deploys.
import { expect, test, vi } from "vitest";
import type { Daemon } from "../../machines/machine.ts";
import { asAdmin, bank, cluster, POLL, refusal, shop, useTwoTeams } from "./two-teams.ts";

useTwoTeams("--max store=2 --max memory=64M");

test("configs fill only the namespace's share of the store", async () => {
  const create =
    "head -c 370000 /dev/urandom | base64 > file; for i in $(seq 9); do docker config create c$i file; done";
  expect(await refusal(`set -e; ${create}`)).toContain("Namespace 'shop' has reached its limit in the store");
  expect(await refusal("printf sesame | tepui secret set shop/password")).toContain("--max store=");
  expect(await shop.run("tepui namespace show shop")).toMatch(/^store +2 MB +2\.\d+ MB$/m);
  await bank.run("echo text | docker config create small -");
  await shop.run("docker config rm $(docker config ls -q); echo text | docker config create small -");
});

test("a container without limits gets those of its namespace, and cannot ask for more", async () => {
  await shop.shell(
    "docker run --name hog --memory-reservation 16m busybox sh -c 'x=$(yes | head -c 200000000)'",
  );
  expect(await shop.run("docker inspect -f '{{.State.OOMKilled}}' hog")).toBe("true\n");
  expect(await refusal("docker run --pids-limit -1 busybox true")).toContain("at most 8192 processes");
  expect(await refusal("docker run --memory-reservation 16m --memory 1g busybox true")).toContain(
    "limit memory",
  );
  await shop.run("docker run -d --init --name large --memory 96m busybox sleep 600");
  expect(await refusal("docker update --memory 1g --memory-swap 1g large")).toContain("limit memory");
  await shop.run("docker rm -f large");
});

test("the streams and sessions of a removed member end, and those of others stay", async () => {
  await shop.run("tepui service run idle --image busybox --mem 16 -- 'trap exit TERM; sleep 600 & wait'");
  const env = await cluster.member("max", "shop", "developer");
  const curl = "curl -sSN --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
  const scripts = [
    "tepui exec idle -- sh -c 'echo open; sleep 600'",
    `${curl} -i -H 'Accept: text/event-stream' https://${cluster.servers[0]?.address}:8080/v2/events`,
    `${curl} -L --location-trusted --json '{"type": "SUBSCRIBE"}' https://${cluster.servers[0]?.address}:5050/api/v1`,
  ];
  const open = (name: string, script: string, variables: typeof env) =>
    cluster.workstation.start(name, ["sh", "-c", `${script}; echo; echo ended`], { env: variables });
  const removed = scripts.map((script, at) => open(`max-${at}`, script, env));
  const kept = scripts.map((script, at) => open(`kim-${at}`, script, shop.env));
  const logs = (sessions: readonly Daemon[]) => sessions.map((each) => each.log());
  const isOpen = expect.stringMatching(/^(?!.*^ended$).*(open|200 OK|SUBSCRIBED)/ms);
  await expect.poll(() => logs([...removed, ...kept]), POLL).toEqual(Array(6).fill(isOpen));
  expect(await asAdmin("tepui tokens list")).toMatch(/ max .* admin$/m);
  await asAdmin("tepui namespace remove-member shop max");
  await expect.poll(() => logs(removed), POLL).toEqual(Array(3).fill(expect.stringMatching(/^ended$/m)));
  expect(logs(kept)).toEqual(Array(3).fill(isOpen));
});

test("tasks that write without end are stopped", async () => {
  const app = {
    id: "/shop/flood",
    cmd: "sleep 3; while :; do cat /dev/zero >> /flood; sleep 0.2; done",
    instances: 3,
    cpus: 0.1,
    mem: 32,
    disk: 5,
    backoffSeconds: 300,
    constraints: [["hostname", "UNIQUE"]],
    container: { docker: { image: "busybox" } },
  };
  await shop.run(`echo '${JSON.stringify(app)}' > app.json; tepui service apply app.json`);
  await expect
    .poll(async () => (await shop.shell("tepui why flood")).stdout, POLL)
    .toMatch(/Evicted|Disk usage exceeds/);
  await shop.run("tepui service rm flood");
});

test("on full disks, the masters use their reserves and accept only deletions", async () => {
  const onServers = (script: string) => Promise.all(cluster.servers.map((server) => server.run(script)));
  const setSecret = "printf sesame | tepui secret set bank/password";
  await onServers("cd /var/lib/tepui; for _ in 1 2; do cat /dev/zero >> filler; sync; done; true");
  await expect.poll(async () => (await bank.shell(setSecret)).stderr, POLL).toContain("only deletions");
  // More than the log has preallocated.
  await asAdmin(`for key in a b c; do
    printf '{"put": {"%s": "%s"}}' $key $(head -c 600000 /dev/urandom | base64 -w0) | curl -sSfL --location-trusted \\
      --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY --json @- 'https://${cluster.servers[0]?.address}:5050/tepui/v1/stores/bulk?reserve'
    done`);
  const reserves = await onServers("stat -c %s /var/lib/tepui/master/reserve");
  for (const bytes of reserves) expect(Number(bytes)).toBeLessThan(64 * 1024 * 1024);
  // A framework learns of it with its next write.
  await shop.run("tepui service scale idle 0");
  expect(await refusal("tepui service scale idle 1")).toContain("only deletions");
  await shop.run("tepui service rm idle");
  const { members } = JSON.parse(await asAdmin("tepui members list --json"));
  expect(members).toMatchObject(Array(3).fill({ answers: true }));

  await onServers("rm /var/lib/tepui/filler");
  await vi.waitFor(
    () => bank.run(`${setSecret}; tepui job run --name probe --image busybox --mem 16 -- true`),
    POLL,
  );
});
