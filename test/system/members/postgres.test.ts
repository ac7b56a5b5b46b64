// examples/databases/postgres.yaml, with Debian's Postgres, Patroni and HAProxy, and the etcd of etcd.yaml.
// Guards: nothing.
import { expect } from "vitest";
import { etcdStandIn, haproxyStandIn, patroniStandIn } from "../../images/databases.ts";
import { testDatabase } from "./scenario.ts";

const PASSWORD = "sesame";
const PSQL = `psql -qAt "postgresql://postgres:${PASSWORD}@postgres-primary/postgres?connect_timeout=2"`;

testDatabase({
  name: "postgres",
  images: async () => [await etcdStandIn(), await patroniStandIn(), await haproxyStandIn()],
  async beforeBootstrap(run) {
    await run.shell(`printf ${PASSWORD} | tepui secret set postgres-password`);
    await run.apply("etcd.yaml");
  },
  async afterBootstrap(run) {
    await run.exec("postgres-1", `${PSQL} -c "create table writes (key text)"`);
  },
  writer: {
    image: "example/patroni:19",
    script: `n=0; while n=$((n + 1)); do timeout 5 ${PSQL} -c "insert into writes values ('$MESOS_TASK_ID-$n')" && echo ack $MESOS_TASK_ID-$n; sleep 0.3; done`,
  },
  read: async (run) => (await run.exec("postgres-1", `${PSQL} -c "select key from writes"`)).split("\n"),
  async expectMembers(run, count) {
    const standbys = await run.exec(
      "postgres-1",
      `${PSQL} -c "select sync_state from pg_stat_replication where state = 'streaming' order by 1"`,
    );
    expect(standbys.trim().split("\n")).toEqual([...Array(count - 2).fill("async"), "sync"]);
  },
});
