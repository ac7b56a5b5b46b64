// The leader's side of agent connections: registration, pings, in-order submission of reports, and delivery of messages
// to agents. Independent of the transport.

import { Packr } from "msgpackr";
import { sinceField } from "../../access/namespaces.ts";
import {
  PROTOCOL_VERSION,
  type RegisterAgent,
  type ResumeAgent,
  STATUSES_PER_FRAME_MAX,
  TASKS_PER_RUN_MAX,
  type ToAgent,
} from "../../contract/agent-protocol.ts";
import {
  type AgentNetworkStatus,
  DNS_DOMAIN_DEFAULT,
  type NetworkConfig,
} from "../../contract/cluster-network.ts";
import { formatTerm } from "../../contract/election/protocol.ts";
import type { InventoryItem } from "../../contract/inventory.ts";
import { isTableText } from "../../contract/network-table/frames.ts";
import { waitText } from "../../kernel/agents/drain-run.ts";
import { type AgentId, asId, type MemberId } from "../../kernel/ids.ts";
import type { Connection, ConnectionHandler, Timer } from "../../kernel/ports.ts";
import { randomUuid } from "../../kernel/random.ts";
import type { Outcome } from "../../master/types.ts";
import { REGISTERED_FLAGS } from "../../migrations/contract/capability-flags.ts";
import type {
  Command,
  RegisterAgent as RegisterCommand,
  Rejection,
  ResumeAgent as ResumeCommand,
} from "../../state/commands.ts";
import { latestRegistration } from "../../state/decide/agents/resumption.ts";
import type { AgentMessage, ConnectionMessage } from "../../state/effects.ts";
import { ownerOfTask } from "../../state/images/catalog.ts";
import { hasMixedArchitectures } from "../../state/placement/architectures.ts";
import { needsInventory } from "../../state/restore/model.ts";
import { MoveGate } from "../admission/moves.ts";
import { openCephAccess } from "../ceph/access.ts";
import { CephWork } from "../ceph/leader-work.ts";
import type { ApiContext } from "../context.ts";
import { registerCommand, reportCommand } from "../convert/agents.ts";
import { leaveWait } from "../drains/agent.ts";
import type { AgentHealth } from "../health/monitor.ts";
import { imageRefusalsIn, withArchitectures } from "../images/architectures.ts";
import { withImages } from "../images/lookup.ts";
import {
  AGENT_COMMANDS_IN_FLIGHT_MAX,
  AGENT_PINGS_MISSED_MAX,
  AGENT_REGISTER_TIMEOUT_MS,
  AGENT_REGISTERING_PING_MS,
  AGENT_TIMEOUT_GRACE_MS,
  AGENT_UNSENT_BYTES_MAX,
  INVENTORY_KNOWN_IMAGES_MAX,
} from "../limits.ts";
import { forwardingProblem, openCollector } from "../log-forwarding/collector.ts";
import type { AgentLink } from "../network/agent-links.ts";
import { Barriers } from "../network/barriers.ts";
import { scopeOfRun, withScope } from "../network/task-scope.ts";
import { mayHoldSecrets, withResolvedSecrets } from "../task-secrets/resolve.ts";
import { InventoryCollector } from "./inventory.ts";
import { LaunchBatcher } from "./launch-batcher.ts";
import { LivenessProbe } from "./liveness-probe.ts";
import {
  type AgentReport,
  decodeAgentFrame,
  type PlainMessage,
  type RunMessage,
  toAgentMessage,
  toDrainRequest,
} from "./messages.ts";
import { Pinger, type PingerPorts } from "./pinger.ts";
import { PolicyList } from "./policy-list.ts";
import { ReconnectDelays } from "./reconnect-delays.ts";
import { RegistrationQueue } from "./registration-queue.ts";
import { refuseUnsupportedRelease, resumesUnsupportedRelease } from "./unsupported-release.ts";
import { VolumeSender } from "./volume-sender.ts";

interface Session {
  readonly id: string;
  readonly connection: Connection;
  /** The name on the agent's certificate; null if it has none. */
  readonly holder: string | null;
  diskGeneration?: number;
  /**
   * `confirming` lasts from the register frame until the agent responds to a ping. `registering` lasts until the
   * registration is committed.
   */
  phase: "connected" | "confirming" | "registering" | "registered" | "closed";
  /** The pending registration, in the `confirming` phase. */
  registration: RegisterCommand | null;
  /** Set while the agent sends its inventory, which it does before that ping. */
  inventory: { readonly command: RegisterCommand; readonly items: InventoryCollector } | null;
  agentId: AgentId | null;
  timer: Timer | null;
  /** Set in the `registered` phase. */
  pinger: Pinger<Session> | null;
  /** The members that the agent was last told of. */
  masters: string;
  readonly liveness: LivenessProbe;
  /** Identifies the agent's process. */
  instance: string | null;
  /** The id that a reregistering agent claims. */
  claimedId: AgentId | null;
  commandsInFlight: number;
  /** Batches the launches that have not been sent yet. */
  launches: LaunchBatcher | null;
  readonly volumes: VolumeSender;
  /** From the `resume` frame. */
  policiesDigest: string | null;
  takesBackups: boolean;
  /** Null if the agent does not support the cluster network. */
  network: AgentLink | null;
}

export class AgentSessions {
  private readonly context: ApiContext;
  private readonly health: AgentHealth | undefined;
  private readonly moveGate: MoveGate;
  private readonly ceph: CephWork;
  private readonly pingerPorts: PingerPorts<Session>;
  private readonly packr = new Packr({ useRecords: false });
  private readonly pingFrame = Uint8Array.from(this.packr.pack({ kind: "ping" } satisfies ToAgent));
  private readonly reconnectDelays = new ReconnectDelays();
  private readonly policies = new PolicyList();
  private readonly registrations = new RegistrationQueue();
  private readonly byConnection = new Map<string, Session>();
  private readonly byAgent = new Map<AgentId, Session>();
  /** Sessions whose reregistration is not committed yet, by the id that they claim. */
  private readonly registering = new Map<AgentId, Session>();

  constructor(context: ApiContext, health: AgentHealth | undefined) {
    this.health = health;
    this.context = context;
    this.moveGate = new MoveGate(context);
    this.ceph = new CephWork(context, context.secrets);
    this.pingerPorts = {
      clock: context.clock,
      countAgents: () => context.master.state().agents.size,
      ping: (session, silenceMsMax) => this.sendPing(session, silenceMsMax),
      onTimeout: (session) => this.closeWithReason(session, `${AGENT_PINGS_MISSED_MAX} pings without a pong`),
    };
  }

  /**
   * Accepts a connection that is open or opening.
   * @param holder the name on the client certificate
   */
  accept(connection: Connection, holder: string | null = null): ConnectionHandler {
    const session: Session = {
      id: randomUuid(this.context.random),
      connection,
      holder,
      phase: "connected",
      registration: null,
      inventory: null,
      agentId: null,
      timer: null,
      pinger: null,
      masters: "",
      liveness: new LivenessProbe(),
      instance: null,
      claimedId: null,
      commandsInFlight: 0,
      launches: null,
      volumes: new VolumeSender((frame) => this.sendTo(session, frame)),
      policiesDigest: null,
      takesBackups: false,
      network: null,
    };
    this.byConnection.set(session.id, session);
    this.awaitRegistration(session);
    return {
      onFrame: (frame) => this.receive(session, frame),
      onClose: (reason) => this.onClosed(session, reason),
    };
  }

  private awaitRegistration(session: Session): void {
    session.phase = "connected";
    session.timer?.cancel();
    const { clock } = this.context;
    session.timer = clock.after(AGENT_REGISTER_TIMEOUT_MS, () => {
      // Frames that arrived while this master was busy are read first.
      session.timer = clock.after(AGENT_TIMEOUT_GRACE_MS, () =>
        this.closeWithReason(session, "timed out waiting for the register frame"),
      );
    });
  }

  deliverToAgent(agentId: AgentId, message: AgentMessage): void {
    if (message.kind === "rbd-discarded") {
      this.ceph.schedule();
      return;
    }
    const session = this.byAgent.get(agentId);
    if (session === undefined) return;
    if (message.kind === "log-collector") {
      session.liveness.recordPing();
      this.sendTo(session, {
        kind: "ping",
        logCollector: openCollector(this.context.master.state(), this.context.secrets),
      });
      return;
    }
    if (message.kind === "rbd-volumes") {
      const { config, ...list } = message;
      this.ceph.schedule();
      this.sendTo(session, { ...list, access: openCephAccess(config, this.context.secrets) });
      return;
    }
    if (message.kind === "volumes") {
      session.volumes.send(message);
      return;
    }
    if (message.kind === "drain") this.context.imageHolders.schedule();
    if (message.kind === "network-config") this.configureNetwork(session, message.config);
    else if (message.kind !== "run" || !this.addToBatch(session, message))
      this.sendTo(session, this.frameOf(message));
  }

  /** A batch has the tasks as they are stored. Returns false if the launch needs more than that and its scope. */
  private addToBatch({ launches }: Session, message: RunMessage): boolean {
    const state = this.context.master.state();
    if (launches === null || mayHoldSecrets(message) || hasMixedArchitectures(state)) return false;
    const scope = scopeOfRun(message, message.framework, state);
    if (state.images.has(ownerOfTask(scope?.namespace, message.framework.principal) ?? "")) return false;
    launches.add(message, scope);
    return true;
  }

  private configureNetwork(session: Session, ranges: Omit<NetworkConfig, "domain"> | null): void {
    const { network } = session;
    if (network === null) return;
    const { dnsDomain: domain = DNS_DOMAIN_DEFAULT } = this.context.advertised();
    const config = ranges === null ? null : { ...ranges, domain };
    this.sendTo(session, { kind: "network-config", config, takesWatches: true });
    const isJoined = ranges?.subnet != null && network.status.problem === null;
    this.context.agentLinks.setSubscribed(network, isJoined && session.phase === "registered");
  }

  private linkOf(session: Session, status: AgentNetworkStatus, digest: unknown): AgentLink {
    const sendBarrier = (barrier: number) =>
      this.sendTo(session, { kind: "network-changes", changes: [], barrier });
    return {
      status,
      send: (frame) => this.writeFrame(session, frame),
      bufferedBytes: () => session.connection.bufferedBytes(),
      barriers: new Barriers(sendBarrier, this.context.clock),
      table: { digest: isTableText(digest) ? digest : null, isInTransfer: false },
    };
  }

  private frameOf(message: PlainMessage): ToAgent {
    const frame = toAgentMessage(message);
    if (!("framework" in message) || (frame.kind !== "run" && frame.kind !== "run-group")) return frame;
    const { frameworkId, framework } = message;
    const state = this.context.master.state();
    const launch = withArchitectures(withImages(withScope(frame, state), state, framework.principal), state);
    return withResolvedSecrets(launch, { frameworkId, framework, state, box: this.context.secrets });
  }

  deliverToConnection(connectionId: string, message: ConnectionMessage): void {
    const session = this.byConnection.get(connectionId);
    if (session === undefined) {
      if (message.kind === "registered") this.reportDisconnected(message.agentId, connectionId);
      return;
    }
    if (message.kind === "registered") this.bind(session, message);
    else if (message.kind === "shutdown") this.shutDown(session, message.message);
    else this.closeWithReason(session, "the agent opened a new connection");
  }

  deliverRevoked(certificate: string): void {
    for (const session of this.byAgent.values()) this.sendRevoked(session, [certificate]);
  }

  deliverPolicy(namespace: string): void {
    const { policy = null, since } = this.context.master.state().namespaces.get(namespace) ?? {};
    for (const session of this.byAgent.values())
      this.sendTo(session, { kind: "policy", namespace, policy, ...sinceField({ since }) });
  }

  /** Redirects all agents to the new leader after this master loses leadership. */
  redirectAll(leader: MemberId | null): void {
    this.ceph.stop();
    for (const session of [...this.byConnection.values()]) this.redirectTo(session, leader);
  }

  closeAll(): void {
    this.ceph.stop();
    for (const session of [...this.byConnection.values()]) this.drop(session);
  }

  private receive(session: Session, frame: Uint8Array): void {
    if (session.phase === "closed") return;
    if (session.phase === "connected" && !this.context.isLeading()) {
      this.redirectTo(session, this.context.master.status().leader);
      return;
    }
    session.pinger?.onFrame();
    const message = this.tryDecode(session, () => decodeAgentFrame(frame));
    if (message === undefined) return;
    if (message === null)
      this.closeWithReason(session, "received a frame that is not an agent protocol message");
    else if (message.kind === "register") this.register(session, message);
    else if (message.kind === "resume") this.resume(session, message);
    else if (message.kind === "pong") this.onPong(session, message);
    else if (message.kind === "inventory") this.onInventory(session, message.item, frame.length);
    else if (message.kind === "network-applied") session.network?.barriers.confirm(message.barrier);
    else if (
      message.kind === "network-hashes" ||
      message.kind === "network-watch" ||
      message.kind === "network-snapshot-wanted"
    )
      this.context.agentLinks.receive(session.network, message);
    else if (session.phase === "registered" && session.agentId !== null) {
      this.report(session, session.agentId, message);
    } else this.closeWithReason(session, `received a ${message.kind} frame before the agent registered`);
  }

  /**
   * Runs a decoder on data from an agent. An exception closes that agent's connection instead of crashing the master.
   */
  private tryDecode<Decoded>(session: Session, read: () => Decoded): Decoded | undefined {
    try {
      return read();
    } catch (error) {
      const { agentId, id } = session;
      const why = String(error);
      this.context.logger.error("failed to decode agent frame", { agentId, connectionId: id, why });
      this.closeWithReason(session, `failed to decode a frame: ${why}`);
      return undefined;
    }
  }

  private register(session: Session, frame: RegisterAgent): void {
    const unsupported = refuseUnsupportedRelease(this.context.master, frame, session.holder);
    if (session.phase !== "connected") this.closeWithReason(session, "received a second register frame");
    else if (unsupported !== null) this.sendRejection(session, unsupported, {});
    else if (frame.protocolVersion !== PROTOCOL_VERSION) {
      this.sendRejection(session, `protocol version ${frame.protocolVersion} is not supported`, {
        refused: true,
      });
    } else {
      const command = this.tryDecode(session, () => registerCommand(frame, session.id));
      if (command === undefined) return;
      this.setUp(session, frame, frame.tasksPerRunMax);
      const { holder } = session;
      if (command.ok) this.begin(session, { ...command.value, ...(holder === null ? {} : { holder }) });
      else
        this.sendRejection(session, `the agent's resources are invalid: ${command.error}`, { refused: true });
    }
  }

  private setUp(session: Session, frame: RegisterAgent | ResumeAgent, tasksPerRunMax: number): void {
    session.instance = frame.instance;
    session.takesBackups = frame.takesBackups === true;
    session.network =
      frame.clusterNetwork === undefined
        ? null
        : this.linkOf(session, frame.clusterNetwork, frame.networkDigest);
    session.launches = new LaunchBatcher(Math.min(tasksPerRunMax, TASKS_PER_RUN_MAX), (runs) =>
      this.write(session, runs),
    );
  }

  private resume(session: Session, frame: ResumeAgent): void {
    const agentId = asId<AgentId>(frame.agentId);
    if (session.phase !== "connected") this.closeWithReason(session, "received a second register frame");
    else if (this.byAgent.has(agentId) || this.registering.has(agentId)) this.requestRegistration(session);
    else if (resumesUnsupportedRelease(this.context.master, agentId)) this.requestRegistration(session);
    else {
      this.setUp(session, frame, TASKS_PER_RUN_MAX);
      session.policiesDigest = frame.policiesDigest ?? null;
      const { registration, digest, clusterNetwork: network } = frame;
      const { id: connectionId, holder } = session;
      this.submitRegister(session, {
        kind: "resume-agent",
        agentId,
        connectionId,
        registration,
        digest,
        ...(holder !== null && { holder }),
        ...(network !== undefined && { network }),
      });
    }
  }

  private requestRegistration(session: Session): void {
    this.releaseClaim(session);
    this.awaitRegistration(session);
    this.sendTo(session, { kind: "register-request" });
  }

  private begin(session: Session, command: RegisterCommand): void {
    const state = this.context.master.state();
    if (!needsInventory(state, command.agentId)) {
      this.confirm(session, command);
      return;
    }
    session.phase = "confirming";
    session.inventory = { command, items: new InventoryCollector() };
    const digests = [...state.images.values()].flatMap(({ images }) => images.map(({ digest }) => digest));
    this.sendTo(session, {
      kind: "inventory-request",
      knownImages: digests.slice(0, INVENTORY_KNOWN_IMAGES_MAX),
    });
  }

  /** An invalid item must not keep the agent out. It is not adopted, and a task keeps running. */
  private onInventory(session: Session, item: InventoryItem | null, bytes: number): void {
    const { inventory } = session;
    if (inventory === null) return;
    try {
      if (item !== null) inventory.items.add(item, bytes);
    } catch (error) {
      this.context.logger.warn("inventory item ignored", { connectionId: session.id, why: String(error) });
    }
    if (item !== null) return;
    session.inventory = null;
    this.confirm(session, { ...inventory.command, inventory: inventory.items.finish() });
  }

  /**
   * A registration lists all of the agent's tasks, and unlisted tasks are considered lost. A stale registration from an
   * abandoned connection must therefore not be applied after a newer one, so the master first pings the agent.
   */
  private confirm(session: Session, command: RegisterCommand): void {
    session.phase = "confirming";
    session.registration = command;
    this.sendPing(session);
  }

  private sendPing(session: Session, silenceMsMax: number | null = null): void {
    session.liveness.recordPing();
    session.launches?.flush();
    const changes = session.phase === "registered" ? this.changedMasters(session) : undefined;
    if (silenceMsMax === null && changes === undefined) this.writeFrame(session, this.pingFrame);
    else this.write(session, { kind: "ping", ...(silenceMsMax !== null && { silenceMsMax }), ...changes });
  }

  announceMasters(): void {
    const masters = this.context.advertised().masters?.();
    for (const session of this.byConnection.values())
      if (masters && session.phase === "registered" && session.masters !== masters) this.sendPing(session);
  }

  /** The members are also the DNS servers. */
  private changedMasters(session: Session) {
    const advertised = this.context.advertised();
    const masters = advertised.masters?.();
    if (!masters || masters === session.masters) return undefined;
    session.masters = masters;
    return { masters: masters.split(","), ...(advertised.dns && { names: advertised.dns() }) };
  }

  private onPong(
    session: Session,
    {
      disk,
      diskGeneration,
      isDnsBlocked,
      launchProblem,
      shareProblem,
      logProblem,
      gpuProblem,
      usableGpus,
      namespaceUsage,
      volumeUsage,
    }: {
      disk?: unknown;
      diskGeneration?: unknown;
      isDnsBlocked?: unknown;
      launchProblem?: unknown;
      shareProblem?: unknown;
      logProblem?: unknown;
      gpuProblem?: unknown;
      usableGpus?: unknown;
      namespaceUsage?: unknown;
      volumeUsage?: unknown;
    },
  ): void {
    session.liveness.recordPong();
    if (Number.isSafeInteger(diskGeneration)) session.diskGeneration = Number(diskGeneration);
    if (session.agentId !== null) {
      this.health?.reportDisk("agent", session.agentId, disk);
      this.health?.reportDns(session.agentId, isDnsBlocked === true);
      this.health?.reportProblem("cannot-launch", session.agentId, launchProblem);
      this.health?.reportProblem("share-unresponsive", session.agentId, shareProblem);
      this.health?.reportProblem("gpus-withdrawn", session.agentId, gpuProblem, usableGpus);
      const forwarding = forwardingProblem(this.context.master.state(), logProblem);
      this.health?.reportProblem("logs-not-forwarded", session.agentId, forwarding);
      this.context.volumeReports?.report(session.agentId, volumeUsage);
      this.context.namespaceReports?.report(session.agentId, namespaceUsage);
    }
    const { registration } = session;
    if (session.phase !== "confirming" || registration === null) return;
    session.registration = null;
    if (!this.hasDuplicate(session, registration.agentId)) this.submitRegister(session, registration);
  }

  /**
   * Checks for another agent with the same id. The registered agent keeps the id while it is alive. If this returns
   * true, the new agent has already been sent a response.
   */
  private hasDuplicate(session: Session, agentId: AgentId | null): boolean {
    const existing =
      agentId === null ? undefined : (this.byAgent.get(agentId) ?? this.registering.get(agentId));
    if (existing === undefined || (existing.instance !== null && existing.instance === session.instance))
      return false;
    const liveness = existing.liveness.check(this.context.clock.monotonicMs(), () => this.sendPing(existing));
    if (liveness === "timed-out") {
      this.closeWithReason(
        existing,
        "another process registered with this agent's id, and this one does not respond",
      );
      return false;
    }
    if (liveness === "pending") this.redirectTo(session, null);
    else
      this.sendRejection(session, `Agent ${agentId} is already connected from another process`, {
        twin: true,
      });
    return true;
  }

  private submitRegister(session: Session, command: RegisterCommand | ResumeCommand): void {
    session.phase = "registering";
    session.claimedId = command.agentId;
    if (command.agentId !== null) this.registering.set(command.agentId, session);
    session.timer?.cancel();
    this.pingWhileRegistering(session);
    this.registrations.add((done) => {
      if (session.phase === "closed") done();
      else
        this.context.master.submitWithCallback(command, (outcome) => {
          this.afterRegister(session, command, outcome);
          done();
        });
    });
  }

  private pingWhileRegistering(session: Session): void {
    session.timer = this.context.clock.after(AGENT_REGISTERING_PING_MS, () => {
      if (session.phase !== "registering") return;
      this.sendPing(session);
      this.pingWhileRegistering(session);
    });
  }

  /** A successful registration binds the session through its effect. */
  private afterRegister(session: Session, command: Command, outcome: Outcome): void {
    // A resumption is not logged, because a new leader would write a line for every agent.
    if (outcome.kind === "done" && command.kind === "register-agent")
      this.context.logger.info("agent connected", { agentId: session.agentId, connectionId: session.id });
    if (outcome.kind === "done" || session.phase === "closed") return;
    if (outcome.kind === "rejected" && command.kind === "register-agent")
      this.context.refusals?.reportRegistration(command, outcome.rejection);
    if (outcome.kind === "rejected" && command.kind === "resume-agent") this.requestRegistration(session);
    else if (outcome.kind === "rejected") this.handleRejection(session, outcome.rejection);
    else if (outcome.kind === "not-leader") this.redirectTo(session, outcome.leader);
    else this.closeWithReason(session, `the registration failed: ${outcome.kind}`);
  }

  /** Shuts the agent down, which kills its tasks, only if the cluster has removed it permanently. */
  private handleRejection(session: Session, { code, message }: Rejection): void {
    if (code === "agent-gone" || code === "machine-down") this.shutDown(session, message);
    else if (code === "disk-copied") this.sendRejection(session, message, { twin: true });
    else
      this.sendRejection(
        session,
        message,
        code === "agent-not-admitted" || code === "disk-in-doubt" ? {} : { refused: true },
      );
  }

  /**
   * Rejects the agent but lets it keep its tasks.
   * @param flags the flags of the `redirect` message; `twin` means that the agent id is already in use
   */
  private sendRejection(session: Session, reason: string, flags: { refused?: true; twin?: true }): void {
    this.context.logger.warn("agent not admitted", { connectionId: session.id, reason });
    this.sendTo(session, { kind: "redirect", leader: null, reason, ...flags });
    this.closeWithReason(session, reason);
  }

  private bind(
    session: Session,
    { agentId, drain }: Extract<ConnectionMessage, { readonly kind: "registered" }>,
  ): void {
    const older = this.byAgent.get(agentId);
    if (older !== undefined && older !== session)
      this.closeWithReason(older, "the agent opened a new connection");
    session.phase = "registered";
    session.agentId = agentId;
    this.registering.delete(agentId);
    this.byAgent.set(agentId, session);
    if (session.network !== null) this.context.agentLinks.all.set(agentId, session.network);
    const { dns: names } = this.context.advertised();
    const { agents, namespaces } = this.context.master.state();
    const reconnectDelayMs = this.reconnectDelays.next(agents.size);
    session.timer?.cancel();
    session.pinger = new Pinger(this.pingerPorts, session);
    const registration = this.registrationOf(session, agentId);
    const diskGeneration = agents.get(agentId)?.diskGeneration;
    const logCollector = openCollector(this.context.master.state(), this.context.secrets);
    this.sendTo(session, {
      kind: "registered",
      agentId,
      silenceMsMax: session.pinger.silenceMsMax,
      statusesMax: STATUSES_PER_FRAME_MAX,
      term: formatTerm(this.context.master.status()),
      ...(registration !== null && { registration }),
      ...(diskGeneration !== undefined && { diskGeneration }),
      ...(reconnectDelayMs === 0 ? {} : { reconnectDelayMs }),
      ...(drain === undefined ? {} : { drain: toDrainRequest(drain) }),
      ...(names === undefined ? {} : { names: names() }),
      ...REGISTERED_FLAGS,
      ...this.changedMasters(session),
      ...(logCollector !== null && { logCollector }),
      ...this.policies.fieldsFor(namespaces, session.policiesDigest),
    });
    this.sendRevoked(session, [...this.context.master.state().revokedCertificates.keys()]);
    this.ceph.schedule();
    this.context.volumeBackups.agents.connect(agentId, session, (frame) => this.sendTo(session, frame));
    this.context.admission?.connect(agentId, (frame) => this.sendTo(session, frame));
  }

  /** The state includes uncommitted events, so it may already have a later registration from another process. */
  private registrationOf(session: Session, agentId: AgentId): number | null {
    const agent = this.context.master.state().agents.get(agentId);
    const isOwn = agent?.connection.kind === "connected" && agent.connection.connectionId === session.id;
    return isOwn ? latestRegistration(agent) : null;
  }

  private sendRevoked(session: Session, certificates: readonly string[]): void {
    if (certificates.length > 0) this.sendTo(session, { kind: "revoked", certificates });
  }

  /**
   * Submits a report without waiting for its commit. Reports are frequent, and the log preserves the order of
   * submission.
   */
  private report(session: Session, agentId: AgentId, message: AgentReport): void {
    if (message.kind === "network-status" && session.network !== null)
      session.network.status = message.status;
    if (message.kind === "backup-result") this.context.volumeBackups.agents.receive(agentId, message);
    if (message.kind === "images-held" || message.kind === "image-wanted")
      this.context.imageHolders.receive(agentId, message, (frame) => this.sendTo(session, frame));
    if (message.kind === "usage-index" || message.kind === "usage-result")
      this.context.usageAgents.receive(agentId, message, (frame) => this.sendTo(session, frame));
    if (message.kind === "admission-result") this.context.admission?.receive(agentId, message);
    if (message.kind === "rbd-report") this.ceph.onReport(agentId, message.report);
    if (message.kind === "move-report") {
      this.context.moveProgress?.report(this.context.master.state(), agentId, message);
      this.moveGate.pass(agentId, message.moveId, message.report, (report) =>
        this.submitReport(session, agentId, { ...message, report }),
      );
    } else this.submitReport(session, agentId, message);
  }

  private submitReport(session: Session, agentId: AgentId, message: AgentReport): void {
    if (session.phase === "closed") return;
    const now = this.context.clock.wallMs();
    const command = this.tryDecode(session, () => reportCommand(message, agentId, now));
    if (command === undefined || command === null) return;
    if (session.commandsInFlight >= AGENT_COMMANDS_IN_FLIGHT_MAX) {
      this.closeWithReason(session, "too many reports are waiting to be committed");
      return;
    }
    session.commandsInFlight += 1;
    // Before the statuses, so that the offers of the freed resources already list the image.
    if (message.kind === "statuses")
      for (const refusal of imageRefusalsIn(message.reports, agentId, this.context.master.state()))
        void this.context.master.submit(refusal);
    this.context.master.submitWithCallback(command, (outcome) => this.afterReport(session, command, outcome));
  }

  /** The agent retries reports that were not committed. A rejected report concerns an unknown task. */
  private afterReport(session: Session, command: Command, outcome: Outcome): void {
    session.commandsInFlight -= 1;
    if (command.kind === "leave-agent") this.sendLeaveStatus(session, command.agentId);
    if (command.kind === "unregister-agent" && outcome.kind === "done") this.drop(session);
    if (outcome.kind === "rejected") {
      const { message } = outcome.rejection;
      this.context.logger.debug("agent report rejected", {
        agentId: session.agentId,
        report: command.kind,
        message,
      });
    }
  }

  /** An agent that has been marked gone gets a shutdown instead. */
  private sendLeaveStatus(session: Session, agentId: AgentId): void {
    const agent = this.context.master.state().agents.get(agentId);
    if (agent === undefined) return;
    const wait = leaveWait(this.context, agent);
    this.sendTo(session, { kind: "leave-status", ...(wait && { waitsFor: waitText(wait) }) });
  }

  private sendTo(session: Session, message: ToAgent): void {
    session.launches?.flush();
    this.write(session, message);
  }

  private write(session: Session, message: ToAgent): void {
    this.writeFrame(session, this.packr.pack(message));
  }

  private writeFrame(session: Session, frame: Uint8Array): void {
    if (session.phase === "closed") return;
    session.connection.send(frame);
    if (session.connection.bufferedBytes() > AGENT_UNSENT_BYTES_MAX) {
      this.closeWithReason(session, "the agent is not reading from its connection");
    }
  }

  private shutDown(session: Session, message: string): void {
    this.sendTo(session, { kind: "shutdown", message });
    this.closeWithReason(session, `shut down: ${message}`);
  }

  private redirectTo(session: Session, leader: MemberId | null): void {
    const address = leader === null ? null : this.context.memberApiAddress(leader);
    this.sendTo(session, { kind: "redirect", leader: address });
    this.drop(session);
  }

  private closeWithReason(session: Session, reason: string): void {
    if (session.phase === "closed") return;
    session.connection.close();
    this.onClosed(session, reason);
  }

  /** Cleans up a closed connection, and reports the disconnection if the agent was registered on it. */
  private onClosed(session: Session, reason: string): void {
    if (session.phase === "closed") return;
    const { agentId } = session;
    this.context.logger.info("agent connection closed", { agentId, connectionId: session.id, reason });
    this.removeSession(session);
    if (agentId !== null) this.reportDisconnected(agentId, session.id, session.diskGeneration);
  }

  /**
   * Closes the connection without reporting a disconnection, for when the cluster already knows or no longer needs to.
   */
  private drop(session: Session): void {
    session.connection.close();
    this.removeSession(session);
  }

  private removeSession(session: Session): void {
    session.phase = "closed";
    session.timer?.cancel();
    session.pinger?.stop();
    this.byConnection.delete(session.id);
    this.releaseClaim(session);
    if (session.agentId !== null && this.byAgent.get(session.agentId) === session) {
      this.byAgent.delete(session.agentId);
      this.context.agentLinks.remove(session.agentId);
      this.context.imageHolders.disconnect(session.agentId);
      this.context.admission?.disconnect(session.agentId);
      this.context.volumeBackups.agents.disconnect(session.agentId);
      this.context.usageAgents.disconnect(
        session.agentId,
        this.context.master.state().agents.has(session.agentId),
      );
    }
  }

  private releaseClaim(session: Session): void {
    if (session.claimedId !== null && this.registering.get(session.claimedId) === session)
      this.registering.delete(session.claimedId);
  }

  private reportDisconnected(agentId: AgentId, connectionId: string, diskGeneration?: number): void {
    void this.context.master.submit({
      kind: "disconnect-agent",
      agentId,
      connectionId,
      ...(diskGeneration && { diskGeneration }),
    });
  }
}
