// The commands that the Docker benchmark times.

export interface Workload {
  readonly title: string;
  /** The highest acceptable ratio of Tepui's time to dockerd's. */
  readonly target: number;
  readonly rounds: number;
  readonly setUp?: string;
  readonly script: string;
  /** Runs after each round, and is not timed. Ends with a semicolon. */
  readonly after?: string;
}

const RUN = "docker run --rm busybox true";
const SERVICES = ["a", "b", "c", "d", "e"].map((name) => [name, { image: "busybox", command: "sleep 999" }]);
const BUILD = "docker build --quiet --tag app app";
/** The first step stands for the installation of dependencies. */
const DOCKERFILE = [
  "FROM busybox",
  "RUN head -c 100000000 /dev/urandom > /packages",
  "COPY main.sh /",
  "RUN sh main.sh > /out",
];
const CREATE = `curl --silent --fail --unix-socket "\${DOCKER_HOST#unix://}" --json '{"Image":"busybox"}'`;

/** In this order, because the last one leaves its containers behind. */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  run: { title: RUN, target: 1, rounds: 7, script: RUN },
  burst: {
    title: "50 docker runs at once",
    target: 1,
    rounds: 1,
    script: `seq 50 | xargs -P 50 -I % ${RUN}`,
  },
  compose: {
    title: "docker compose up of five services",
    target: 1.2,
    rounds: 2,
    setUp: `echo '${JSON.stringify({ services: Object.fromEntries(SERVICES) })}' > compose.yaml`,
    script: "docker compose up --detach",
    after: "docker compose down --timeout 0;",
  },
  rebuild: {
    title: "docker build after one changed line",
    target: 1.5,
    rounds: 5,
    setUp: `mkdir app; echo > app/main.sh; printf '${DOCKERFILE.join("\\n")}' > app/Dockerfile; ${BUILD}`,
    script: `echo "echo $EPOCHREALTIME" > app/main.sh; ${BUILD}`,
  },
  ps: {
    title: "docker ps --all with 1,000 created containers",
    target: 1,
    rounds: 5,
    setUp: `${CREATE} 'http://engine/containers/create?name=c[0001-1000]' > /dev/null
      [ "$(docker ps -aq | wc -l)" = 1000 ]`,
    script: "docker ps --all",
  },
};
