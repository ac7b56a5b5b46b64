// The definitions that the generator starts from. They have the fields that are valid only together.

const secrets = { a: { source: "a" } };
const docker = { image: "busybox" };
const volume = { name: "a", containerPath: "/a" };
const app = { id: "/web", cmd: "serve", secrets };
const inTeam = { id: "/team/web", role: "team" };
const member = { name: "a", resources: {}, exec: { command: { shell: "serve" } } };
const image = { kind: "DOCKER", id: "busybox" };
const pod = { id: "/web", containers: [member], secrets };
const job = { cmd: "work", secrets };
const size = { cpus: 1, mem: 128 };
const container = {
  imageId: "sha256:1",
  imageReference: "busybox",
  config: { Hostname: "", User: "", Env: [], Cmd: ["serve"], WorkingDir: "", Labels: {} },
  hostConfig: {
    NetworkMode: "default",
    RestartPolicy: { Name: "no", MaximumRetryCount: 0 },
    PortBindings: {},
  },
  mounts: [],
};

const persistent = [{ size: 500 }, { type: "mount", size: 500 }];

export const EXAMPLES = {
  app: [
    app,
    {
      ...app,
      ...inTeam,
      portDefinitions: [{ port: 31_000, name: "a" }, { name: "http-api" }],
      requirePorts: true,
    },
    { id: "/web", secrets, container: { type: "MESOS", docker, volumes: [volume] } },
    { ...app, container: { docker, portMappings: [{ hostPort: 0 }] }, networks: [{ name: "cluster" }] },
    { ...app, container: { docker: { ...docker, network: "BRIDGE" } } },
    ...persistent.map((each) => ({
      ...app,
      ...inTeam,
      container: { type: "MESOS", volumes: [{ containerPath: "a", mode: "RW", persistent: each }] },
    })),
  ],
  pod: [
    pod,
    {
      ...pod,
      ...inTeam,
      containers: [
        { ...member, endpoints: [{ name: "a", hostPort: 0 }] },
        { ...member, name: "b" },
      ],
    },
    {
      ...pod,
      containers: [{ ...member, image, volumes: [volume], endpoints: [{ name: "a", containerPort: 80 }] }],
      networks: [{ name: "cluster" }],
    },
    ...persistent.map((each) => ({
      ...pod,
      ...inTeam,
      containers: [{ ...member, volumeMounts: [{ name: "a", mountPath: "a" }] }],
      volumes: [{ name: "a", persistent: each }],
    })),
  ],
  job: [
    job,
    { ...job, gang: true, instances: 2 },
    { docker, secrets, volumes: [volume] },
    { ...job, docker, gang: true, instances: 3 },
  ],
  container: [
    container,
    { ...container, mounts: [{ Type: "volume", Name: "a", Source: "", Destination: "/a", RW: true }] },
  ],
  task: [
    { ...size, id: "a", command: "work" },
    { ...size, id: "a", command: "work", image: "busybox", network: "bridge", ports: [{ container: 80 }] },
  ],
  custom: [
    { ...size, count: 1 },
    { ...size, count: 2, gang: true },
  ],
};
