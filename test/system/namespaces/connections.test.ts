// A developer's container opens more connections to the daemons of a cluster from `tepui setup` than they have files.
// Guards: nothing.
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 90_000, interval: 500 };
const OPEN_FILES = 1_024;
const TOOLS = "/var/lib/tools";
/** In the order in which they are filled. */
const PORTS = [
  { daemon: "master", port: 53, count: 300 },
  { daemon: "master", port: 5052, count: 300 },
  { daemon: "services", port: 2376, count: 1_100 },
  { daemon: "agent", port: 5051, count: 1_100 },
  { daemon: "master", port: 5050, count: 1_100 },
  { daemon: "services", port: 5059, count: 10_050 },
];

let cluster: SetupCluster;

const server = (i: number) => assertDefined(cluster.servers[i], "the server");
const logOf = (daemon: string, i = 0) =>
  cluster.units.get(`${server(i).hostname}/tepui-${daemon}`)?.log() ?? "";
/** The container's connections have the address of this machine too. */
const asAdmin = (script: string) => server(1).run(script, { env: cluster.admin });

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 2 });
  await server(0).run(`for port in 5050 5051 5059; do
    prlimit --nofile=${OPEN_FILES} --pid $(ss -Hltnp sport = :$port | grep -oPm1 'pid=\\K\\d+') || exit; done`);
  // BusyBox has no program that opens many connections.
  await server(1).run(`mkdir ${TOOLS} && cp /bin/bash $(ldd /bin/bash | grep -o '/[^ ]*') ${TOOLS}`);
  await asAdmin(
    `tepui namespace create shop --allow host-mounts=${TOOLS} && tepui agents deactivate ${server(0).hostname}`,
  );
});

afterAll(() => cluster?.destroy());

test("the admin removes a service that has opened 10,050 silent connections", async () => {
  const { address } = server(0);
  const loops = PORTS.map(
    ({ port, count }) =>
      `for ((i = 0; i < ${count}; i++)); do eval "exec $((++fd))<>/dev/tcp/${address}/${port}"; done`,
  );
  const script = [
    "exec >/tools/out 2>&1",
    "set -e",
    "ulimit -n 16000",
    "fd=300",
    ...loops,
    "echo opened",
    "sleep 170",
  ];
  await server(1).write(`${TOOLS}/hold`, script.join("\n"));
  await cluster.workstation.run(
    `tepui service run holder --image busybox --cpus 1 --mem 256 -v ${TOOLS}:/tools --network cluster \
      -- 'trap exit TERM; /tools/ld-linux* --library-path /tools /tools/bash /tools/hold & wait'`,
    { env: await cluster.member("kim", "shop", "developer") },
  );
  await expect.poll(() => server(1).read(`${TOOLS}/out`), POLL).toBe("opened\n");

  const curl = `curl -sSf --max-time 20 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY https://${address}`;
  for (const target of ["5059/metrics/prometheus", "5050/metrics", "5051/metrics"])
    expect(await asAdmin(`${curl}:${target}`)).toMatch(
      /^tepui_connections_closed_total\{reason="share"\} [1-9]/m,
    );
  await asAdmin("tepui service rm /shop/holder");
  expect(await asAdmin("tepui service ls")).not.toContain("holder");

  for (const { daemon, port } of PORTS) {
    expect(logOf(daemon)).toContain(`"source":"${server(1).address}","port":${port},`);
    expect(logOf(daemon)).not.toContain("EMFILE");
  }
});

test("a namespace's idle connections to the master count toward its share", async () => {
  const script = `let left = ${OPEN_FILES / 4};
    const options = { ca: fs.readFileSync(process.env.TEPUI_CA), headers: { Authorization: "Bearer " + process.env.TEPUI_TOKEN } };
    const next = () => left-- > 0 && https.get("https://${server(0).address}:5050/tepui/v1/whoami",
      { ...options, agent: new https.Agent({ keepAlive: true }) }, (response) => response.resume().on("end", next));
    next();`;
  await server(1).run(`${process.execPath} -e '${script}'`, {
    env: await cluster.member("lee", "shop", "developer"),
  });
  await expect.poll(() => logOf("master"), POLL).toContain("Too many connections of namespace shop");
  expect(logOf("master")).not.toContain("Too many connections of principal");
});
